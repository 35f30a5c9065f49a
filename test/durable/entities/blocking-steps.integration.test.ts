/** A step that blocks the event loop lengthens the leases of all nodes. */
import { expect, onTestFinished, test } from 'vitest';
import type { AnyStateMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const MINUTE_MS = 60_000;
const kindOf = (machine: AnyStateMachine) => defineKind({ name: 'sheets', machine });

/** Each node has its entry of `leases` as the option `leaseMs`. */
async function startWorkers(count: number, leases: readonly (number | undefined)[] = []) {
  const names = Array.from({ length: count }, (_, at) => `n${at + 1}`);
  const busyMs = new Map<string, number>();
  const warnings: string[] = [];
  const adoptions: string[] = [];
  const job = { forMs: 0, isBusy: true, runs: [] as string[], end: '', count: 0 };
  /** Freezes a node. With `isBusy`, the freeze counts as busy time, like a blocked event loop. */
  const stall = (name: string, forMs: number, isBusy = true) => {
    if (isBusy) busyMs.set(name, (busyMs.get(name) ?? 0) + forMs);
    sim.freeze(name);
    sim.clock.setTimeout(() => sim.thaw(name), forMs);
  };
  const sim = createSimulation({
    config: { clusterSecret: 'the secret of a simulated service' },
    nodes: names.map((name, at) => ({ name, config: { leaseMs: leases[at] } })),
    onStart: ({ name, cluster, clock }) => {
      Object.assign(clock, { busyMs: () => busyMs.get(name) ?? 0 });
      const render = () =>
        new Promise<void>((resolve) => {
          job.runs.push(name);
          clock.setTimeout(() => stall(name, job.forMs, job.isBusy), 50);
          clock.setTimeout(resolve, job.forMs + 100);
        });
      const machine = sequence()
        .step('render', render, { timeoutMs: 60 * MINUTE_MS })
        .step('finish', async () => void Object.assign(job, { end: 'done' }))
        .done();
      entities(cluster, kindOf(machine));
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.halted') job.end = 'halted';
        if (event.type === 'warning' && event.code === 'CHARTMESH_LONG_LEASE')
          (event.message.includes('another node') ? adoptions : warnings).push(event.message);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(5_000);
  const session = await sim.store.open('default', sim.clock);
  const rows = async () => (await sim.settle(session.renew(1))).lives;
  return {
    sim,
    stall,
    warnings,
    adoptions,
    async run(forMs: number, isBusy = true) {
      Object.assign(job, { forMs, isBusy, runs: [], end: '', count: job.count + 1 });
      const sheets = entities<ReturnType<typeof kindOf>>(sim.node('n1').cluster, {
        name: 'sheets',
      });
      await sim.settle(sheets.create(`s${job.count}`, {}));
      await sim.until(() => job.end !== '', { withinMs: 30 * MINUTE_MS });
      await sim.advance(MINUTE_MS);
      return [job.end, job.runs.length];
    },
    storedSeconds: async () =>
      [...(await rows())]
        .sort((a, b) => a.name.localeCompare(b.name))
        .map(({ serves }) => (serves[0]?.leaseMs ?? 0) / 1_000),
    /** Cuts the node's power, and counts the seconds until its lease has ended. */
    async takeoverSeconds(name: string) {
      sim.kill(name, { power: false });
      let seconds = 0;
      for (; seconds < 100 && (await rows()).length === count; seconds += 1)
        await sim.advance(1_000);
      return seconds;
    },
  };
}

test.for([
  [3, 6, 2, 30],
  [3, 60, 3, 120],
  [6, 6, 2, 30],
  [6, 60, 6, 120],
  // This takes five or six runs, depending on the random numbers of the simulated network.
  [10, 20, 5, 40],
  [2, 400, 2, 600],
] as const)(
  'on %i nodes, a step that blocks the event loop for %i s needs %i runs; the next job then runs once, with leases of %i s',
  async ([count, seconds, runs, lease]) => {
    const { run, storedSeconds } = await startWorkers(count);
    expect(await run(seconds * 1_000)).toEqual(['done', runs]);
    expect(await storedSeconds()).toEqual(Array(count).fill(lease));
    expect(await run(seconds * 1_000)).toEqual(['done', 1]);
  },
);

test('on ten nodes, the first job that blocks the event loop for a minute halts, and the next such job runs once', async () => {
  const { run } = await startWorkers(10);
  expect(await run(MINUTE_MS)).toEqual(['halted', 7]);
  expect(await run(MINUTE_MS)).toEqual(['done', 1]);
});

test('the warning about a lengthened lease names the blocking step, the new duration and the remedies', async () => {
  const { run, warnings, adoptions, takeoverSeconds } = await startWorkers(3);
  await run(6_000);
  expect(adoptions).toContainEqual(expect.stringContaining('leases last 30 s'));
  expect(warnings).toEqual([
    expect.stringMatching(/"sheets\/render" ran\. Leases last 30 s .*thread.*leaseMs.*graceMs/),
  ]);
  expect(await takeoverSeconds('n2')).toBeOneOf([30, 31, 32]);
});

test('leases return to their default length an hour after the last blocked event loop that needed a longer one', async () => {
  const { sim, run, storedSeconds, takeoverSeconds } = await startWorkers(2);
  await run(20_000);
  await sim.advance(55 * MINUTE_MS);
  await run(6_000);
  expect(await storedSeconds()).toEqual([40, 40]);
  await sim.advance(55 * MINUTE_MS);
  await run(2_600);
  expect(await storedSeconds()).toEqual([30, 30]);
  await sim.advance(4 * MINUTE_MS);
  expect(await storedSeconds()).toEqual([4, 4]);
  expect(await takeoverSeconds('n2')).toBeLessThanOrEqual(6);
});

test('an explicit leaseMs never changes, even if it equals the default', async () => {
  const { run, storedSeconds, warnings } = await startWorkers(3, [4_000, 4_000, 4_000]);
  expect(await run(6_000)).toEqual(['halted', 7]);
  expect([await storedSeconds(), warnings]).toEqual([[4, 4, 4], []]);
});

test('a node with an explicit `leaseMs` is taken over promptly, even while the leases of other nodes are lengthened', async () => {
  const workers = await startWorkers(3, [undefined, undefined, 4_000]);
  await workers.run(6_000);
  expect(await workers.storedSeconds()).toEqual([30, 30, 4]);
  expect(await workers.takeoverSeconds('n3')).toBeLessThanOrEqual(6);
});

test('a process that is paused, rather than busy, does not lengthen the leases', async () => {
  const { run, storedSeconds } = await startWorkers(2);
  await run(6_000, false);
  expect(await storedSeconds()).toEqual([4, 4]);
});

test('an event loop that is blocked while no step runs does not lengthen the leases', async () => {
  const { sim, stall, storedSeconds } = await startWorkers(2);
  stall('n1', 8_000);
  await sim.advance(20_000);
  expect(await storedSeconds()).toEqual([4, 4]);
});

test.for([
  [1, 20_000],
  [2, 2_600],
] as const)(
  'a blocking step that did not cost the lease does not lengthen it when a later pause does (%i nodes, %i ms)',
  async ([count, forMs]) => {
    const { sim, run, stall, storedSeconds } = await startWorkers(count);
    expect(await run(forMs)).toEqual(['done', 1]);
    for (let at = 1; at <= count; at += 1) {
      stall(`n${at}`, 8_000, false);
      await sim.advance(20_000);
    }
    expect(await storedSeconds()).toEqual(Array(count).fill(4));
  },
);
