/** A new process is slow to answer its first requests, because its code is still being compiled. */
import { expect, test } from 'vitest';
import { assign, setup } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { Service } from './service.ts';

const KEYS = Array.from({ length: 60 }, (_, index) => `o${index}`);
/** The process is paused after each of its first replies. */
const STALLS_MS = [200, 100, 50, 25];

async function delayedAnswers(seed: number) {
  let stalls: number[] = [];
  const machineOn = (name: string) =>
    setup({
      types: {} as { context: { readonly count: number }; events: { readonly type: 'add' } },
      actions: { count: assign({ count: ({ context }) => context.count + 1 }) },
    }).createMachine({
      context: { count: 0 },
      on: {
        add: {
          actions: [
            'count',
            reply(({ context }) => {
              if (name === 'n3') stall(stalls.shift());
              return context.count;
            }),
          ],
        },
      },
    });
  const service: Service = await Service.start({
    seed,
    kinds: ({ name }) => [{ name: 'counters', machine: machineOn(name) }],
  });
  const { simulation } = service;
  const { clock } = simulation;
  const stall = (ms: number | undefined) => {
    if (ms === undefined) return;
    clock.setTimeout(() => simulation.freeze('n3'), 0);
    clock.setTimeout(() => simulation.thaw('n3'), ms);
  };
  const waits: number[] = [];
  const counters = service.of<ReturnType<typeof machineOn>>('counters');
  const ask = async (key: string) => {
    const askedAt = clock.now();
    await counters.get(key).ask({ type: 'add' });
    waits.push(clock.now() - askedAt);
  };
  await simulation.settle(simulation.node('n3').cluster.stop());
  stalls = [...STALLS_MS];
  simulation.start('n3');
  const asks: Promise<void>[] = [];
  for (let round = 0; round < 6; round += 1) {
    for (const key of KEYS) {
      asks.push(ask(key));
      await simulation.advance(5);
    }
  }
  await simulation.settle(Promise.all(asks));
  expect(stalls).toEqual([]);
  expect(waits).toHaveLength(360);
  return waits.filter((ms) => ms > 50).length;
}

test('a new process that is slow at first delays few answers', async () => {
  // The count depends on the timing of the join, so the median of several seeds decides.
  const counts = [];
  for (let seed = 1; seed <= 21; seed += 1) counts.push(await delayedAnswers(seed));
  expect(counts.sort((a, b) => a - b)[10]).toBeLessThan(8);
});
