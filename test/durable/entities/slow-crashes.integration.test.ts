/**
 * A step may crash its process so long after starting that crash-loop isolation does not notice.
 * The interrupted steps then get random backoffs, so that the one at fault eventually runs alone.
 */
import { expect, onTestFinished, test } from 'vitest';
import type { AnyStateMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const kindOf = (machine: AnyStateMachine) => defineKind({ name: 'videos', machine });

interface Attempt {
  readonly id: number;
  readonly attempt: number;
  readonly node: string;
  readonly wait: (ms: number) => Promise<void>;
  readonly save: () => void;
}

async function startJobs(
  count: number,
  work: (attempt: Attempt) => Promise<unknown>,
  { nodes = 1, options = {} } = {},
) {
  const seen = { crashes: 0, done: 0, halted: [] as string[] };
  const pauses: { readonly attempt: number; readonly ms: number }[] = [];
  const sim = createSimulation({
    config: { clusterSecret: 'the secret of a simulated service' },
    nodes,
    onStart: ({ name: node, cluster, clock }) => {
      const wait = (ms: number) => new Promise<void>((resolve) => clock.setTimeout(resolve, ms));
      const machine = sequence<{ id: number }>()
        .step(
          'convert',
          async ({ input: { id }, attempt, report, progress }) => {
            const save = () => report(Number(progress ?? 0) + 1);
            await work({ id, attempt, node, wait, save });
            seen.done += 1;
          },
          { timeoutMs: DAY_MS, ...options },
        )
        .done();
      entities(cluster, kindOf(machine));
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.halted') seen.halted.push(event.entity);
        if (event.type === 'step.failed' && /interrupted/.test(`${event.error}`) && event.retryAt)
          pauses.push({ attempt: event.attempt, ms: event.retryAt - clock.wallNow() });
      });
    },
  });
  onTestFinished(() => {
    // The kill ends the timers of unfinished jobs.
    sim.kill('n1');
    return sim.dispose();
  });
  sim.start();
  await sim.advance(3_000);
  const videos = () =>
    entities<ReturnType<typeof kindOf>>(sim.node('n1').cluster, { name: 'videos' });
  const create = (_: unknown, id: number) => videos().create(`v${id}`, { id });
  await sim.settle(Promise.all(Array.from({ length: count }, create)));
  /** Never resolves, since the process is gone. A supervisor restarts it. */
  const crash = (node = 'n1') => {
    seen.crashes += 1;
    sim.kill(node);
    sim.clock.setTimeout(() => sim.start(node), 1_000);
    return new Promise(() => {});
  };
  return {
    sim,
    seen,
    pauses,
    videos,
    crash,
    async crashRepeatedly(times: number, gapMs = 15_000) {
      await sim.advance(15_000);
      for (let round = 0; round < times; round += 1) {
        void crash();
        await sim.advance(gapMs);
      }
    },
    finished: () => sim.until(() => seen.done + seen.halted.length >= count, { withinMs: DAY_MS }),
  };
}

type Jobs = Awaited<ReturnType<typeof startJobs>>;
const endless = ({ wait }: Attempt) => wait(DAY_MS);

test.for([
  [1, {}, true],
  [1, { concurrency: 8 }, false],
  [3, {}, true],
] as const)(
  'of 30 jobs, only the one that crashes its process after 8 s halts (%i nodes, options %j)',
  async ([nodes, options, hasRemedy]) => {
    const work = ({ id, node, wait }: Attempt) =>
      id === 3 ? wait(8_000).then(() => jobs.crash(node)) : wait(45_000);
    const jobs: Jobs = await startJobs(30, work, { nodes, options });
    await jobs.finished();
    expect(jobs.seen).toEqual({ crashes: 11, done: 29, halted: ['videos/v3'] });
    await jobs.sim.advance(10_000);
    const halt = JSON.stringify(await jobs.sim.settle(jobs.videos().list({ status: 'halted' })));
    expect(halt).toContain('The process died, or lost its lease, while the step ran');
    expect(halt.includes('bound its concurrency with `limit(name, { perNode })`')).toBe(hasRemedy);
  },
);

test('all jobs of a burst finish, although running them together crashes the process', async () => {
  let running = 0;
  const jobs: Jobs = await startJobs(40, async ({ wait }) => {
    running += 1;
    await wait(10_000);
    const isFull = running > 10;
    running = isFull ? 0 : running - 1;
    if (isFull) await jobs.crash();
  });
  await jobs.finished();
  expect(jobs.seen).toMatchObject({ done: 40, halted: [] });
});

test('from the third crash, the maximum backoff of interrupted steps doubles from one minute up to fifteen', async () => {
  const { crashRepeatedly, pauses } = await startJobs(60, endless);
  await crashRepeatedly(8, 16 * MINUTE_MS);
  const longest = (number: number) =>
    Math.max(0, ...pauses.filter(({ attempt }) => attempt === number).map(({ ms }) => ms));
  const minutes = [1, 2, 3, 4, 5, 6, 7, 8].map((each) => Math.ceil(longest(each) / MINUTE_MS));
  expect(minutes).toEqual([0, 0, 1, 2, 4, 8, 15, 15]);
});

test('the snapshot of an entity in its backoff after crashes shows the step as paused, without the count of crashes', async () => {
  const { sim, crashRepeatedly, pauses, videos } = await startJobs(2, endless);
  await crashRepeatedly(3, 6_000);
  const shown = JSON.stringify(await sim.settle(videos().get('v0').snapshot()));
  expect(pauses).toHaveLength(2);
  expect(shown).toContain('"status":"paused"');
  expect(shown).not.toContain('crashes');
});

test('an interrupted step gets no backoff if no other step was running on its node', async () => {
  const { crashRepeatedly, pauses } = await startJobs(1, endless);
  await crashRepeatedly(6);
  expect(pauses).toEqual([]);
});

test('crashes that come early enough for crash-loop isolation cause no backoff', async () => {
  const jobs: Jobs = await startJobs(4, ({ id, wait }) =>
    id === 3 ? wait(500).then(() => jobs.crash()) : wait(2_000),
  );
  await jobs.finished();
  expect([jobs.seen.halted, jobs.pauses]).toEqual([['videos/v3'], []]);
});

test.for(['an error', 'a checkpoint'])('%s resets the count of crashes', async (cause) => {
  const { crashRepeatedly, pauses } = await startJobs(2, async ({ attempt, save, wait }) => {
    if (attempt === 3 && cause === 'an error') throw new Error('busy');
    if (attempt === 3) save();
    await wait(DAY_MS);
  });
  await crashRepeatedly(cause === 'an error' ? 5 : 6);
  expect(pauses.map(({ attempt }) => attempt)).toEqual([6, 6]);
});
