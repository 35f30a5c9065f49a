// @module-tag slow
/** The time that an event spends in the inbox counts for the place of its step in a queue. */
import { expect, onTestFinished, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { Deferred } from '../../../src/durable/support/deferred.ts';
import { step } from '../../../src/machine.ts';
import { telemetry } from '../../../src/telemetry/index.ts';
import { Collected } from '../../support/telemetry.ts';
import { KindSite, machineWith } from './kind-site.ts';
import { upTo } from './site.ts';

/** One step runs at a time, and none ends before `release`. */
async function start(initial: 'printing' | 'paused') {
  const ran: unknown[] = [];
  const gate = new Deferred<void>();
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
  const site = await KindSite.start([kind]);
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

test('jobs that were stored during downtime run oldest first, after the one that found no queue', async () => {
  const { release, addInDowntime } = await start('printing');
  await addInDowntime(12);
  const [first, ...queued] = await release();
  expect(queued).toEqual(upTo(12).filter((n) => n !== first));
});

test('the metric of the wait leaves out the inbox, also for an entity that was unloaded', async () => {
  const collected = new Collected();
  const { site, release, addInDowntime } = await start('printing');
  await addInDowntime(2);
  onTestFinished(telemetry(site.sim.node('n1').cluster));
  await release();
  const [point] = (await site.sim.settle(collected.metrics())).get('chartmesh.step.wait') ?? [];
  expect(point?.value).toMatchObject({ count: 1, sum: expect.closeTo(23, -1) });
});

test('a deferred post keeps its time', async () => {
  const { site, kind, release } = await start('paused');
  for (const key of 'abc') {
    await site.create(kind, key, key);
    await site.run(site.of(kind).get(key).post({ type: 'print' }));
  }
  for (const key of 'cba') await site.ask(kind, key, 'resume');
  expect(await release()).toEqual(['c', 'a', 'b']);
});
