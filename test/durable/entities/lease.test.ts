/** How the lease of a node affects its running steps. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const HOUR_MS = 3_600_000;

/**
 * Starts one export, which runs on n1 until the test finishes it. n1 has the option `leaseMs`. With
 * `hasRival`, a second node with the default lease also serves the kind.
 */
async function startExport({ leaseMs = 4_000, hasRival = true } = {}) {
  const log: { readonly what: string; readonly atMs: number }[] = [];
  const reports: string[] = [];
  let finish = () => {};
  const note = (what: string) => log.push({ what, atMs: sim.clock.now() });
  const kindOf = (node: string) => {
    const render = step(
      ({ signal }) =>
        new Promise<void>((resolve) => {
          if (log.length === 0 && node !== 'n1') return resolve();
          note(`${node} starts`);
          const abort = () => note(`${node} aborts`);
          signal.addEventListener('abort', abort);
          finish = () => {
            signal.removeEventListener('abort', abort);
            resolve();
          };
        }),
      { timeoutMs: HOUR_MS },
    );
    const machine = setup({ actors: { render } }).createMachine({
      initial: 'working',
      states: { working: { invoke: { src: 'render', onDone: 'done' } }, done: {} },
    });
    return defineKind({ name: 'exports', machine });
  };
  const sim = createSimulation({
    config: { clusterSecret: 'the secret of a simulated service' },
    nodes: [{ name: 'n1', config: { leaseMs } }, ...(hasRival ? [{ name: 'n2' }] : [])],
    onLife: ({ name, cluster }) => {
      entities(cluster, kindOf(name));
      cluster.events$.subscribe((event) => {
        if (event.type.startsWith('store.')) reports.push(`${name} ${event.type}`);
        if (event.type === 'entity.troubled')
          reports.push(`${name} ${event.entity}: ${event.error}`);
        if (event.type === 'warning') reports.push(`${name} ${event.code}: ${event.message}`);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(2_000);
  const exports = entities<ReturnType<typeof kindOf>>(sim.node('n1').cluster, { name: 'exports' });
  // Exports finish immediately on n2. Keep creating them until a key is assigned to n1.
  let key = '';
  while (log.length === 0 && key.length < 20) {
    key += 'a';
    await sim.settle(exports.create(key));
    await sim.advance(100);
  }
  const events = () => log.map(({ what }) => what);
  expect(events()).toEqual(['n1 starts']);
  return {
    sim,
    key,
    reports,
    events,
    finish: () => finish(),
    state: async () => (await sim.settle(exports.get(key).snapshot()))?.value,
    /** Runs the simulation until `what` is logged, and returns how many seconds that took. */
    async secondsUntil(what: string) {
      const sinceMs = sim.clock.now();
      await sim.until(() => events().includes(what), { withinMs: 120_000 });
      return ((log.find((each) => each.what === what)?.atMs ?? 0) - sinceMs) / 1_000;
    },
  };
}

const between = (least: number, most: number) =>
  expect.toSatisfy((value: number) => value >= least && value <= most, `${least} to ${most}`);

describe("other nodes respect the `leaseMs` of a shard's owner", () => {
  test.each([
    [2_000, 1.5, 3.1],
    [4_000, 3, 5.1],
    [20_000, 19, 21.1],
  ])(
    'a node with a lease of %i ms that loses power is taken over after %d to %d s',
    async (leaseMs, least, most) => {
      const { sim, secondsUntil } = await startExport({ leaseMs });
      sim.kill('n1', { power: false });
      expect(await secondsUntil('n2 starts')).toEqual(between(least, most));
    },
  );

  test('a killed process is taken over at once, however long its lease', {
    tags: 'slow',
  }, async () => {
    const { sim, secondsUntil } = await startExport({ leaseMs: 60_000 });
    sim.kill('n1');
    expect(await secondsUntil('n2 starts')).toBeLessThan(1);
  });

  test('a node that freezes for less than its lease keeps running its step, although its links time out', {
    tags: 'slow',
  }, async () => {
    const { sim, events, finish, state } = await startExport({ leaseMs: 40_000 });
    sim.freeze('n1');
    await sim.advance(25_000);
    sim.thaw();
    await sim.advance(5_000);
    finish();
    await sim.advance(100);
    expect([events(), await state()]).toEqual([['n1 starts'], 'done']);
  });

  test("a node that often freezes for two seconds still notices that another node's long lease has expired", async () => {
    const { sim, events } = await startExport({ leaseMs: 12_000 });
    sim.kill('n1', { power: false });
    for (let round = 0; round < 6; round += 1) {
      sim.freeze('n2');
      await sim.advance(2_000);
      sim.thaw('n2');
      await sim.advance(1_000);
    }
    expect(events()).toEqual(['n1 starts', 'n2 starts']);
  });
});

describe('a node that cannot reach the store', () => {
  test.each([
    [2_000, 1.25, 1.75],
    [4_000, 2.5, 3.5],
    [20_000, 16.5, 17.5],
  ])(
    'with a lease of %i ms aborts its step after %d to %d s, before another node starts it',
    { tags: 'slow' },
    async (leaseMs, least, most) => {
      const { sim, events, secondsUntil } = await startExport({ leaseMs });
      sim.store.cut('n1');
      expect(await secondsUntil('n1 aborts')).toEqual(between(least, most));
      await secondsUntil('n2 starts');
      expect(events()).toEqual(['n1 starts', 'n1 aborts', 'n2 starts']);
    },
  );

  test('reports the failure long before a long lease ends', async () => {
    const { sim, events, reports } = await startExport({ leaseMs: 60_000, hasRival: false });
    // By then the node is idle, so renewals are its only statements.
    await sim.advance(20_000);
    sim.store.cut();
    await sim.advance(5_500);
    expect(reports).toEqual(['n1 store.failed']);
    sim.store.heal();
    await sim.advance(3_000);
    expect([events(), reports]).toEqual([['n1 starts'], ['n1 store.failed', 'n1 store.recovered']]);
  });

  // Each outage begins 200 ms later in the interval between two renewals of the lease.
  test('keeps its step running if the store is silent for 1.9 s at a time', {
    tags: 'slow',
  }, async () => {
    const { sim, events } = await startExport();
    for (let round = 0; round < 5; round += 1) {
      sim.store.cut();
      await sim.advance(1_900);
      sim.store.heal();
      await sim.advance(2_300);
    }
    expect(events()).toEqual(['n1 starts']);
  });

  test('keeps its step running if the store restarts for 2.2 s at a time', {
    tags: 'slow',
  }, async () => {
    const { sim, events } = await startExport();
    for (let round = 0; round < 10; round += 1) {
      sim.store.restart({ downMs: 2_200 });
      await sim.advance(3_500 + round * 100);
    }
    expect(events()).toEqual(['n1 starts']);
  });
});

describe('after a node has been frozen for longer than its lease', () => {
  async function stalled(hasRival: boolean) {
    const started = await startExport({ hasRival });
    started.sim.freeze('n1');
    await started.sim.advance(6_000);
    return started;
  }

  test('the step goes on if nobody has taken the lease', async () => {
    const { sim, events, finish, state } = await stalled(false);
    sim.thaw();
    await sim.advance(2_000);
    finish();
    await sim.advance(100);
    expect([events(), await state()]).toEqual([['n1 starts'], 'done']);
  });

  test('the step is aborted at once if another node has taken over', async () => {
    const { sim, events, secondsUntil } = await stalled(true);
    sim.thaw();
    expect(await secondsUntil('n1 aborts')).toBeLessThan(0.01);
    expect(events()).toEqual(['n1 starts', 'n2 starts', 'n1 aborts']);
  });

  test('the step is aborted after 500 ms if the store does not answer', async () => {
    const { sim, secondsUntil } = await stalled(false);
    sim.store.cut();
    sim.thaw();
    expect(await secondsUntil('n1 aborts')).toEqual(between(0.499, 0.502));
  });

  test('further stalls do not postpone the abort while the store fails', async () => {
    const { sim, events } = await stalled(false);
    sim.store.restart({ downMs: 10_000 });
    for (let round = 0; round < 2; round += 1) {
      sim.thaw();
      await sim.advance(100);
      sim.freeze('n1');
      await sim.advance(1_000);
    }
    sim.thaw();
    expect(events()).toEqual(['n1 starts', 'n1 aborts']);
  });
});

describe('a blocked event loop', () => {
  async function reportsAfter(blockMs: number, { leaseMs = 4_000, hasStep = true } = {}) {
    const { sim, key, reports, finish } = await startExport({ leaseMs, hasRival: false });
    if (!hasStep) finish();
    await sim.advance(1_000);
    sim.freeze('n1');
    await sim.advance(blockMs);
    sim.thaw();
    await sim.advance(2_000);
    return reports.map((line) => line.replace(`/${key}:`, '/KEY:'));
  }

  test('is reported once, with the entity, the step and the duration', async () => {
    expect(await reportsAfter(6_250)).toEqual([
      expect.stringMatching(
        /^n1 exports\/KEY: EventLoopBlockedError: The event loop was blocked, or the process paused, for 6\.\d s while the step render was running\. .* 4000 ms \(leaseMs\)/,
      ),
    ]);
  });

  test('is not reported if it is much shorter than the lease', async () => {
    expect(await reportsAfter(6_250, { leaseMs: 20_000 })).toEqual([]);
  });

  test('gives a warning if no step was running', async () => {
    expect(await reportsAfter(6_250, { hasStep: false })).toEqual([
      expect.stringMatching(/^n1 CHARTMESH_BLOCKED: .* for 6\.\d s while no step was running/),
    ]);
  });
});

describe('while the cluster has a node of an earlier release, which does not store its lease time', () => {
  async function besideOlder(leaseMs: number) {
    const started = await startExport({ leaseMs, hasRival: false });
    const { sim } = started;
    const older = await sim.store.open('default', sim.clock);
    await sim.settle(older.join(7, 'old@10.0.0.9:4369', [{ kind: 'other', version: 1 }], 256));
    await sim.advance(2_100);
    return { ...started, leave: () => sim.settle(older.end(7, null)) };
  }

  test('a longer `leaseMs` is ignored in favour of 4 s, with one warning', async () => {
    const { sim, reports, secondsUntil } = await besideOlder(20_000);
    expect(reports).toEqual([
      'n1 CHARTMESH_FIXED_LEASE: leaseMs is 20000, but old@10.0.0.9:4369 runs an earlier release of ' +
        'chartmesh, which takes over from any node after 4000 ms without a renewal. leaseMs applies ' +
        'once all nodes of the store are upgraded',
    ]);
    sim.store.cut('n1');
    expect(await secondsUntil('n1 aborts')).toEqual(between(2.5, 3.5));
  });

  test('leaseMs applies again when that node has left', async () => {
    const { sim, leave, secondsUntil } = await besideOlder(20_000);
    await leave();
    await sim.advance(1_100);
    sim.store.cut('n1');
    expect(await secondsUntil('n1 aborts')).toEqual(between(16.5, 17.5));
  });

  test('the default lease needs no warning', async () => {
    expect((await besideOlder(4_000)).reports).toEqual([]);
  });
});
