/**
 * A step's position in the queue of a limit depends on when its event was stored in the inbox, not
 * on when the event ran.
 */
import { expect, onTestFinished, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { telemetry } from '../../../src/telemetry/index.ts';
import { Collected } from '../../support/telemetry.ts';
import { upTo } from './entity-nodes.ts';
import { KindNode, machineWith } from './kind-node.ts';

/** One step runs at a time, and none ends before `release`. */
async function start(initial: 'printing' | 'paused') {
  const ran: unknown[] = [];
  const gate = Promise.withResolvers<void>();
  const print = step(({ input }) => gate.promise.then(() => ran.push(input)), {
    concurrency: 1,
    timeoutMs: 600_000,
  });
  const machine = machineWith(
    { print },
    {
      context: ({ input }) => ({ input }),
      initial,
      states: {
        paused: { meta: { defer: ['print'] }, on: { resume: 'ready' } },
        ready: { on: { print: 'printing' } },
        printing: {
          invoke: {
            id: 'print',
            src: 'print',
            input: ({ context }) => context.input,
            onDone: 'done',
          },
        },
        done: { type: 'final' },
      },
    },
  );
  const kind = defineKind({ name: 'prints', machine, idleMs: 1_000 });
  const site = await KindNode.start([kind]);
  const release = async () => {
    gate.resolve();
    await site.sim.advance(1_000);
    return ran;
  };
  const addInDowntime = async (count: number) => {
    site.kinds = [];
    await site.crash();
    for (const n of upTo(count)) await site.create(kind, `p${n}`, n, { wait: false });
    site.kinds = [kind];
    await site.crash(120_000);
    await site.sim.advance(20_000);
  };
  return { site, kind, release, addInDowntime };
}

test('jobs that were stored during downtime run oldest first, except for the one that got the free permit', async () => {
  const { release, addInDowntime } = await start('printing');
  await addInDowntime(12);
  const [first, ...queued] = await release();
  expect(queued).toEqual(upTo(12).filter((n) => n !== first));
});

test('`chartmesh.step.wait` excludes the time in the inbox, also for an entity that was unloaded while it waited', async () => {
  const collected = new Collected();
  const { site, release, addInDowntime } = await start('printing');
  await addInDowntime(2);
  onTestFinished(telemetry(site.sim.node('n1').cluster));
  await release();
  const [point] = (await site.sim.settle(collected.metrics())).get('chartmesh.step.wait') ?? [];
  expect(point?.value).toMatchObject({ count: 1, sum: expect.closeTo(23, -1) });
});

test('a step that a deferred post starts is queued by the time of the post, not by the end of the deferral', async () => {
  const { site, kind, release } = await start('paused');
  for (const key of 'abc') {
    await site.create(kind, key, key);
    await site.run(site.of(kind).get(key).post({ type: 'print' }));
  }
  for (const key of 'cba') await site.ask(kind, key, 'resume');
  expect(await release()).toEqual(['c', 'a', 'b']);
});
