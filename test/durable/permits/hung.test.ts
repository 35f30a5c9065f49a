/** The permits of attempts whose functions never settle. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createActor, SimulatedClock } from 'xstate';
import { systemPorts } from '../../../src/api/config/cluster-ports.ts';
import { entities, memoryStore } from '../../../src/durable/index.ts';
import { RunningAttempts } from '../../../src/durable/machine/running-attempts.ts';
import { limit, type StepOptions, step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { openShop } from '../../cli/shop.ts';
import { hanging } from './hung.fixtures.ts';

const TIMES = { timeoutMs: 2_000, releaseAfterMs: 3_000, retries: 0 };

async function threeJobs(options: StepOptions) {
  const { calls, kind } = hanging(options);
  const sim = createSimulation({ seed: 1, nodes: 1, config: { logger: false } });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const jobs = entities(sim.node('n1').cluster, kind);
  for (const key of 'abc') await sim.settle(jobs.create(key));
  const startedAfter = (ms: number) => sim.advance(ms).then(() => calls.length);
  return { sim, jobs, calls, startedAfter };
}

describe.each([
  ['its concurrency', { concurrency: 1 }],
  ['the limit images', { limit: limit('images', { concurrency: 1 }) }],
])('a hung attempt under %s', (_, limited) => {
  test('loses its permit releaseAfterMs after its timeout, and only once', async () => {
    const { calls, startedAfter } = await threeJobs({ ...limited, ...TIMES });
    expect([await startedAfter(4_500), await startedAfter(1_000)]).toEqual([1, 2]);
    calls[0]?.();
    expect(await startedAfter(1_000)).toBe(2);
  });

  test('also loses its permit after `releaseAfterMs` if its entity is deleted', async () => {
    const { sim, jobs, startedAfter } = await threeJobs({ ...limited, ...TIMES });
    await sim.advance(500);
    await sim.settle(jobs.forget('a'));
    expect([await startedAfter(4_000), await startedAfter(1_000)]).toEqual([1, 2]);
  });

  test('also loses its permit in plain XState, both after a timeout and after its actor stops', async () => {
    const { calls, run } = hanging({});
    const logic = step(run, { ...limited, ...TIMES });
    const clock = new SimulatedClock();
    const actors = [0, 1, 2].map(() => createActor(logic, { clock }).start());
    for (const actor of actors) actor.subscribe({ error() {} });
    const startedAfter = async (ms: number) => {
      clock.increment(ms);
      await new Promise(setImmediate);
      return calls.length;
    };
    expect([await startedAfter(4_999), await startedAfter(1)]).toEqual([1, 2]);
    actors[1]?.stop();
    expect([await startedAfter(4_999), await startedAfter(1)]).toEqual([2, 3]);
  });
});

test('hung permits alone do not fail doctor --strict', async () => {
  // A real timeout would be a finding of its own for a minute.
  const hung = vi.spyOn(RunningAttempts.prototype, 'hungPermits', 'get');
  onTestFinished(() => hung.mockRestore());
  hung.mockReturnValue([{ limit: 'bank', step: 'charge', entity: 'orders/a', count: 2 }]);
  const { cli } = await openShop();
  expect(await cli('doctor', '--strict')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/hold 2 of the permits.*only warnings/s),
  });
});

test('no timer of releaseAfterMs outlives its attempt or its node', async () => {
  const { clock } = systemPorts();
  const [set, clear] = [vi.spyOn(clock, 'setTimeout'), vi.spyOn(clock, 'clearTimeout')];
  onTestFinished(() => void vi.restoreAllMocks());
  const pending = () =>
    set.mock.results.filter(
      ({ value }, at) =>
        set.mock.calls[at]?.[1] === 660_007 && !clear.mock.calls.flat().includes(value),
    ).length;
  const { calls, run, kind } = hanging({ concurrency: 2, releaseAfterMs: 600_007 });
  const { node } = await openShop();
  const jobs = entities(node.cluster, kind, { store: memoryStore() });
  for (const key of 'ab') await jobs.create(key);
  await expect.poll(pending).toBe(2);
  createActor(step(run, { concurrency: 1, releaseAfterMs: 600_007 }), { clock }).start();
  await expect.poll(pending).toBe(3);
  for (const settle of calls.slice(1)) settle();
  await expect.poll(pending).toBe(1);
  await node.cluster.stop();
  expect(pending()).toBe(0);
});

test.each([
  [{ releaseAfterMs: 1 }, 'releaseAfterMs needs limit or concurrency'],
  [{ releaseAfterMs: -1, concurrency: 1 }, 'releaseAfterMs must be a number from 0'],
])('step refuses %o', (options, message) => {
  expect(() => step(async () => {}, options)).toThrow(message);
});
