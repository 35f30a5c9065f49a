/** A change of the lease's duration must not let a node work on after its lease has ended. */
import { expect, onTestFinished, test } from 'vitest';
import { Ownership } from '../../../src/durable/ownership/ownership.ts';
import type { StoreSession } from '../../../src/durable/store/entity-store.ts';
import { createSimulation } from '../../../src/testing/index.ts';

/** A node whose writes of its lease row are counted, and can be made to fail. */
async function startHolder() {
  const sim = createSimulation({ nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  const session = await sim.store.open('leases', sim.clock);
  const faults = { joins: 0, refusesJoins: false, isSilent: false };
  const changed: Pick<StoreSession, 'join' | 'renew'> = {
    join: (...args) => {
      faults.joins += 1;
      return faults.refusesJoins ? Promise.reject(new Error('locked')) : session.join(...args);
    },
    renew: (lease) => (faults.isSilent ? new Promise(() => {}) : session.renew(lease)),
  };
  const store = new Proxy(session, {
    get: (target, name) => Reflect.get(changed, name) ?? Reflect.get(target, name)?.bind(target),
  });
  const ignore = () => {};
  const holder = new Ownership({
    node: 'holder',
    store,
    storeName: 'memory',
    clock: sim.clock,
    random: sim.node('n1').random,
    mesh: { send: ignore, probe: async () => false },
    host: {
      gained: ignore,
      lost: ignore,
      kept: ignore,
      moved: ignore,
      reached: ignore,
      isQuiet: () => true,
      isAwake: () => false,
      finish: async () => {},
    },
    shards: 1,
  });
  holder.serve('sheets', 1);
  await sim.settle(holder.start());
  return { sim, session, holder, faults };
}

test.for([
  [false, 'reachable'],
  [true, 'away'],
] as const)(
  'a node relies on a longer lease time only once it has stored it (write refused: %s)',
  async ([isRefused, state]) => {
    const { sim, session, holder, faults } = await startHolder();
    faults.refusesJoins = isRefused;
    const serves = [
      { kind: 'other', version: 1, keepHistoryMs: null, leaseMs: 30_000, neededLeaseMs: 30_000 },
    ];
    await sim.settle(session.join(7, 'blocked', serves, 1));
    await sim.advance(3_000);
    faults.isSilent = true;
    await sim.advance(4_000);
    expect(holder.reach.state).toBe(state);
  },
);

test('a node whose lease is overdue does not rewrite its lease row, because that could revive the lease', async () => {
  const { sim, holder, faults } = await startHolder();
  faults.isSilent = true;
  await sim.advance(5_000);
  holder.serve('videos', 1);
  await sim.advance(1_000);
  expect(faults.joins).toBe(1);
});
