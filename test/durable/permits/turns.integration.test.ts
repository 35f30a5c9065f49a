import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { setup } from 'xstate';
import { limits } from '../../../src/durable/index.ts';
import { StorePermits } from '../../../src/durable/permits/store-permits.ts';
import { limit, type StepOptions, step } from '../../../src/machine.ts';
import { keysOf, startProvider, tenantOf } from './provider.ts';

const api = limit('api', { concurrency: 1 });

/**
 * Queues 100 short jobs while the limit is paused, resumes it, and returns when the first job has
 * started.
 */
async function draining(...[optionsOf, setting]: Parameters<typeof startProvider>) {
  const provider = await startProvider(optionsOf, {
    callMs: 10,
    kind: { idleMs: 60_000 },
    ...setting,
  });
  const { sim } = provider;
  const operator = limits(sim.node('n1').cluster);
  await sim.settle(operator.pause('api'));
  await provider.send('go', keysOf('a', 100));
  await sim.advance(100);
  await sim.settle(operator.resume('api'));
  await provider.untilCalled(1);
  return { ...provider, operator };
}

/** The writes of the ledger while 60 jobs start. */
async function writesOf(...given: Parameters<typeof startProvider>): Promise<number> {
  const provider = await draining(...given);
  const operations = provider.watchStore();
  await provider.untilCalled(provider.calls.length + 60);
  expect(provider.mostAtOnce()).toBe(1);
  return operations.filter((name) => name === 'swapLimit').length;
}

/** A second kind, whose step has these options. */
function otherKind(options: StepOptions, run = async () => {}) {
  const machine = setup({ actors: { call: step(run, options) } }).createMachine({
    initial: 'idle',
    states: { idle: { on: { go: 'calling' } }, calling: { invoke: { src: 'call' } } },
  });
  return [{ name: 'others', machine }];
}

function loseNotifications() {
  const lost = vi.spyOn(StorePermits.prototype, 'notified').mockImplementation(() => {});
  onTestFinished(() => lost.mockRestore());
}

describe('short jobs under a limit', () => {
  test('reuse their permits, so that 60 jobs need fewer than ten ledger writes', async () => {
    const others = () => otherKind({ limit: limit('other', { concurrency: 1 }), priority: 9 });
    expect(await writesOf(() => ({ limit: api }), { others })).toBeLessThan(10);
  });

  test.each<[string, StepOptions<string>]>([
    ['a group', { limit: api, group: tenantOf }],
    ['a priority', { limit: api, priority: () => 0 }],
    ['pauseOnRetryAfter', { limit: limit('api', { concurrency: 1, pauseOnRetryAfter: true }) }],
  ])('need a ledger write for each job if they have %s', async (_, options) => {
    expect(await writesOf(() => options)).toBeGreaterThanOrEqual(60);
  });

  test.each([
    ['has', api],
    ['could choose', () => api],
  ])(
    'need a ledger write for each job if an idle step with a priority %s their limit',
    async (_, limit) => {
      const others = () => otherKind({ limit, priority: 9 });
      expect(await writesOf(() => ({ limit: api }), { others })).toBeGreaterThanOrEqual(60);
    },
  );

  test('respect a rate, although a reused permit would allow more of them', async () => {
    const rated = limit('api', { concurrency: 1, rate: { count: 2, perMs: 1_000 } });
    const { untilCalled, mostWithin } = await draining(() => ({ limit: rated }), { callMs: 60 });
    await untilCalled(6);
    expect(mostWithin(1_000)).toBe(2);
  });

  test('alternate between all nodes, and run one at a time', async () => {
    const { sim, calls, untilCalled, mostAtOnce } = await draining(() => ({ limit: api }), {
      nodes: 3,
    });
    await sim.advance(650);
    expect(new Set(calls.map(({ node }) => node)).size).toBe(3);
    await untilCalled(100);
    expect([calls.length, mostAtOnce()]).toEqual([100, 1]);
  });

  test.each([
    ['notifications are lost', api, false],
    ['it chooses its limit', () => api, false],
    ['it has no link', api, true],
  ])('let the urgent step of another node go next, although %s', async (_, limit, isCut) => {
    let startedBefore = Number.POSITIVE_INFINITY;
    const urgent = otherKind({ limit, priority: 9 }, async () => {
      startedBefore = calls.length;
    });
    const { sim, site, calls, send, untilCalled } = await startProvider(() => ({ limit: api }), {
      callMs: 10,
      nodes: 2,
      workers: ['n1'],
      others: (node) => (node === 'n2' ? urgent : []),
    });
    loseNotifications();
    if (isCut) sim.cut('n1', 'n2');
    await sim.advance(30_000);
    await send('go', keysOf('a', 100));
    await untilCalled(1);
    await sim.settle(site.get('others', 'x', 'n2').ask({ type: 'go' }));
    const before = calls.length;
    await sim.advance(2_000);
    expect(startedBefore - before).toBeLessThanOrEqual(2);
  });

  test('do not start from the moment `pause` resolves until the pause ends, even if no node is notified', async () => {
    const { sim, calls, operator, untilCalled } = await draining(() => ({ limit: api }));
    loseNotifications();
    await sim.settle(operator.pause('api', { ms: 1_000 }));
    const before = calls.length;
    await sim.advance(950);
    expect(calls).toHaveLength(before);
    await untilCalled(100);
  });
});
