/** Whatever the store has accepted can be read, although it exceeds the limits of a message. */
import { firstValueFrom } from 'rxjs';
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { reply } from '../../../src/machine.ts';
import { createSimulation, type SimulationOptions } from '../../../src/testing/index.ts';

const machine = createMachine({
  types: {} as { context: { data: ArrayLike<unknown> } },
  context: { data: '' },
  initial: 'open',
  on: {
    text: { actions: assign({ data: ({ event }) => 'x'.repeat(event.size) }) },
    bytes: { actions: assign({ data: ({ event }) => Buffer.alloc(event.size, 1) }) },
    objects: {
      actions: assign({ data: ({ event }) => Array.from({ length: event.size }, () => ({})) }),
    },
    get: { actions: reply(({ context }) => context.data) },
    end: '.done',
  },
  states: { open: {}, done: { type: 'final' } },
  output: ({ context }) => context.data,
});
const kind = defineKind({ name: 'reports', machine, feeds: ['all'] });

async function start(caller: string, config: SimulationOptions['config'] = {}) {
  const sim = createSimulation({ seed: 1, nodes: 2, store: {}, config });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const served = entities(sim.node('n2').cluster, kind, { store: sim.store });
  const reports = entities<typeof kind>(sim.node(caller).cluster, { name: 'reports' });
  return { sim, served, reports, report: await sim.settle(reports.create('a')) };
}

test.each([
  ['n1', 'text', 1_500_000],
  ['n2', 'text', 1_500_000],
  ['n1', 'bytes', 1_500_000],
  ['n1', 'objects', 100_000],
])('a caller on %s reads a state of %s with the size %i in every way', async (node, type, size) => {
  const { sim, served, reports, report } = await start(node);
  let fed: unknown;
  served.feed('all', ({ context }) => {
    fed = context.data;
  });
  await sim.settle(report.ask({ type, size }));
  const read = async () => [
    await report.ask({ type: 'get' }),
    (await report.snapshot())?.context.data,
    (await firstValueFrom(report.snapshots$)).context.data,
    (await reports.list())[0]?.context?.data,
    await report.ask({ type: 'end' }).then(() => report.result()),
  ];
  const values = await sim.settle(read());
  await sim.advance(5_000);
  const shapes = [...values, fed].map((each) => [Object(each).length, Buffer.isBuffer(each)]);
  expect(shapes).toEqual(new Array(6).fill([size, type === 'bytes']));
});

test('a state that is larger than the send queue arrives, and small calls overtake it', async () => {
  const limits = { maxDataQueueBytes: 262_144, maxMessageBytes: 131_072 };
  const { sim, reports, report } = await start('n1', { limits });
  const small = await sim.settle(reports.create('b'));
  await sim.settle(report.ask({ type: 'text', size: 2_000_000 }));
  const lengths: unknown[] = [];
  const read = async (ref: typeof report) =>
    lengths.push((await ref.snapshot())?.context.data.length);
  await sim.settle(Promise.all([read(report), read(small)]));
  expect(lengths).toEqual([0, 2_000_000]);
});

test('all replies arrive if more of them wait than the owner keeps', async () => {
  const { sim, report } = await start('n1');
  await sim.settle(report.ask({ type: 'text', size: 10_000_000 }));
  const reads = Array.from({ length: 6 }, () => report.snapshot({ timeoutMs: 60_000 }));
  const states = await sim.settle(Promise.all(reads));
  expect(states.map((state) => state?.context.data.length)).toEqual(new Array(6).fill(10_000_000));
});

test('a large reply that finds the send queue full arrives once the queue has room', async () => {
  const limits = { maxDataQueueBytes: 262_144, maxMessageBytes: 131_072 };
  const { sim, reports, report } = await start('n1', { limits });
  const medium = await sim.settle(reports.create('b'));
  await sim.settle(medium.ask({ type: 'text', size: 100_000 }));
  await sim.settle(report.ask({ type: 'text', size: 200_000 }));
  const reads = [...new Array(8).fill(medium), report].map((ref) => ref.snapshot());
  const states = await sim.settle(Promise.all(reads));
  expect(states.at(-1).context.data.length).toBe(200_000);
});
