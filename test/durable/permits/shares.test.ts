/**
 * A node reuses its share of a limit's permits for further attempts. It renews that share by
 * reading the ledger (the limit's shared row in the store), without writing it.
 */
import { describe, expect, test } from 'vitest';
import { Ticket } from '../../../src/durable/machine/permits.ts';
import {
  EMPTY_LEDGER,
  type Ledger,
  type Member,
} from '../../../src/durable/permits/ledger-state.ts';
import { SharedPermits } from '../../../src/durable/permits/shared-permits.ts';
import { decodeLedger, encodeLedger } from '../../../src/durable/permits/stored-ledger.ts';
import { turnOf } from '../../../src/durable/permits/turns.ts';
import type { LimitSwap } from '../../../src/durable/store/limit-session.ts';
import { type LimitOptions, limit } from '../../../src/machine.ts';
import { createSimulation, seededRandom } from '../../../src/testing/index.ts';
import { upTo } from '../entities/entity-nodes.ts';

/**
 * Simulates nodes without entities that share one ledger row. Notifications between them are
 * recorded, but not delivered.
 */
function aroundRow(options: LimitOptions) {
  const sim = createSimulation({ seed: 1, nodes: 1 });
  const { clock } = sim;
  const sleep = (ms: number) => new Promise<void>((done) => clock.setTimeout(done, ms));
  let row: { tag: number | null; body: Uint8Array | null } = { tag: null, body: null };
  const store = {
    swaps: 0,
    replyMs: 1,
    failsSwaps: false,
    async readLimit() {
      const seen = { ...row, now: Math.floor(clock.now()) };
      await sleep(store.replyMs);
      return seen;
    },
    async swapLimit({ was, tag, body }: LimitSwap) {
      store.swaps += 1;
      if (store.failsSwaps) throw new Error('no reply');
      if (was === row.tag) row = { tag, body };
      return store.readLimit();
    },
  };
  const random = seededRandom(1);
  const notified: string[] = [];
  const join = (node = 'n') => {
    const permits = new SharedPermits('api', {
      ...{ store, clock, random, node, allowsTurns: () => true },
      notify: (other) => void notified.push(other),
      ...{ requestPause() {}, full() {}, freed() {}, paused() {}, troubled() {} },
    });
    const starts: number[] = [];
    const running = new Set<Ticket>();
    const add = (count: number, ms: number, group = '', priority = 0) => {
      permits.use(limit('api', options), !options.perGroup && !options.groupRate);
      for (const queuedAt of upTo(count)) {
        const granted = async () => {
          if (!permits.start(ticket)) return ticket.release();
          starts.push(clock.now());
          running.add(ticket);
          await sleep(ms);
          running.delete(ticket);
          ticket.release();
        };
        const ticket: Ticket = new Ticket(permits, { group, priority, queuedAt }, { granted });
        permits.enter(ticket);
      }
    };
    return { permits, starts, running, add };
  };
  const change = (fields: Partial<Ledger>) => {
    row = {
      tag: 1,
      body: encodeLedger({ ...(row.body ? decodeLedger(row.body) : EMPTY_LEDGER), ...fields }),
    };
  };
  return { sim, store, join, change, notified };
}

describe('a node with a backlog', () => {
  test.each([
    [{ concurrency: 1 }, ['']],
    [{ perNode: 1 }, ['a', 'b', 'c']],
  ])('writes the ledger only for its heartbeats under %j', async (options, groups) => {
    const { sim, store, join } = aroundRow(options);
    const node = join();
    for (const group of groups) node.add(50, 310, group);
    await sim.advance(5_500);
    expect([node.starts.length, store.swaps]).toEqual([18, 6]);
  });

  test('gets as many permits as nodes with much longer attempts', async () => {
    const { sim, join } = aroundRow({ concurrency: 6 });
    const nodes = [1_400, 170, 130].map((ms) => {
      const node = join();
      node.add(600, ms);
      return node;
    });
    await sim.advance(20_000);
    expect(nodes.map(({ running }) => running.size)).toEqual([2, 2, 2]);
  });

  test("gives its permit to a new node while another node's long attempts hold all the others", async () => {
    const { sim, join } = aroundRow({ concurrency: 3 });
    const [long, busy, late] = [join(), join(), join()];
    long.add(2, 60_000);
    await sim.advance(100);
    busy.add(100, 400);
    await sim.advance(1_000);
    late.add(1, 10);
    await sim.advance(2_500);
    expect(late.starts).toHaveLength(1);
  });

  test.each([2, 3])(
    'gives up a permit to a node with waiting steps whose own %i of the 4 permits are tied up in long attempts',
    async (count) => {
      const { sim, join } = aroundRow({ concurrency: 4 });
      const [stalled, busy] = [join(), join()];
      stalled.add(count, 600_000);
      await sim.advance(100);
      busy.add(200, 400);
      await sim.advance(1_000);
      stalled.add(5, 300);
      await sim.advance(19_000);
      expect(stalled.starts).toHaveLength(count + 5);
    },
  );

  test('leaves its surplus permit to a new node, and is notified when that node has finished', async () => {
    const { sim, join, notified } = aroundRow({ concurrency: 2 });
    const [busy, late] = [join('busy'), join('late')];
    busy.add(1, 400);
    busy.add(5, 60_000);
    await sim.advance(100);
    late.add(1, 10);
    await sim.advance(400);
    expect([busy.running.size, notified]).toEqual([1, ['late']]);
    late.permits.refresh();
    await sim.advance(50);
    expect([late.starts.length, notified]).toEqual([1, ['late', 'busy']]);
  });

  test('starts no attempt more than 250 ms after the limit is paused, even if a slow read has missed the pause', async () => {
    const { sim, store, join, change } = aroundRow({ concurrency: 1 });
    const node = join();
    node.add(100, 10);
    await sim.advance(200);
    store.replyMs = 200;
    await sim.advance(70);
    change({ pausedUntil: 1e15 });
    const before = node.starts.length;
    await sim.advance(250);
    expect(node.starts.splice(0).length).toBeGreaterThan(before);
    await sim.advance(2_000);
    expect(node.starts).toEqual([]);
  });

  test('reuses no permit while a failed ledger write may still turn out to have returned it', async () => {
    const { sim, store, join } = aroundRow({ concurrency: 1 });
    const node = join();
    node.add(1, 50);
    await sim.advance(20);
    store.failsSwaps = true;
    await sim.advance(50);
    node.add(1, 50);
    await sim.advance(2_000);
    expect(node.starts).toHaveLength(1);
    store.failsSwaps = false;
    await sim.advance(10_000);
    expect(node.starts).toHaveLength(2);
  });

  test('reuses no permit while a ledger write that returns a permit is in flight', async () => {
    const { sim, store, join } = aroundRow({ concurrency: 3 });
    const [node, other] = [join(), join()];
    for (const ms of [20, 60, 70]) node.add(1, ms);
    await sim.advance(10);
    store.replyMs = 150;
    await sim.advance(20);
    store.replyMs = 1;
    node.add(5, 5_000);
    other.add(1, 5_000);
    await sim.advance(100);
    expect([node.running.size, other.running.size]).toEqual([0, 1]);
    await sim.advance(200);
    expect([node.running.size, other.running.size]).toEqual([2, 1]);
  });
});

test.each([
  ['its share after a read', [5, 4, 4], 0, 4],
  ['its surplus after a grant', [5, 4, 4], 1, 5],
  ['no more than its entry has', [2, 4, 4], 0, 2],
  ['nothing beside a member without permits', [4, 9, 0], 0, 0],
  ['only a new grant beside such a member', [4, 9, 0], 1, 1],
  ['its share if a permit is free for that member', [4, 8, 0], 0, 4],
  ['one more than a member below its share', [4, 8, 1], 0, 2],
  ['nothing while the limit is exceeded', [4, 5, 5], 0, undefined],
])(
  'under a concurrency of 13, `turnOf` lets a node reuse this many permits: %s',
  (_, counts, granted, kept) => {
    const members = counts.map(
      (count, id): Member => ({
        ...{ id, node: `n${id}`, rules: [{ concurrency: 13, graceMs: 6_000 }], takesTurns: true },
        ...{ held: [['', count]], wants: [['', 1]], reserved: 0, starts: 0, silentMs: 0 },
      }),
    );
    const sight = {
      ledger: { ...EMPTY_LEDGER, members },
      time: { earliest: 0, latest: 2 },
      sentAt: 0,
    };
    expect(turnOf(0, sight, granted)?.permits).toBe(kept);
  },
);

test.each([
  ['gives up its share to a member that holds its own and waits', 41, true, { queued: 5 }, true],
  ['keeps its share if it has no backlog', 40, true, { queued: 5 }, false],
  ['keeps its share if its queue is not draining', 41, false, { queued: 5 }, false],
  ["keeps its share if the other member's steps exceed the limit", 41, true, { queued: 6 }, false],
  ['keeps its share if the other holds two thirds', 41, true, { held: [['', 7]] }, false],
  ['keeps its share if the other member wants no more', 41, true, { wants: [] }, false],
  ['keeps its share if the other member is below its own', 41, true, { held: [['', 4]] }, false],
  ['keeps its share if the other member is silent', 41, true, { silentMs: 2_500 }, false],
] as const)(
  'under a concurrency of 10, a node in the ledger %s',
  (_, queued, isDraining, other, yields) => {
    const member: Member = {
      ...{ id: 0, node: 'n', rules: [{ concurrency: 10, graceMs: 6_000 }], takesTurns: true },
      ...{ held: [['', 5]], wants: [['', 1]], reserved: 0, starts: 0, silentMs: 0, queued: 1 },
    };
    const members = [
      { ...member, queued, held: [['', 3]] as const },
      { ...member, id: 1, ...other },
    ];
    const ledger = { ...EMPTY_LEDGER, members };
    const turn = turnOf(0, { ledger, time: { earliest: 0, latest: 2 }, sentAt: 0 }, 0, isDraining);
    expect(turn?.yieldsShare).toBe(yields);
  },
);

test.each([{ perGroup: 1 }, { groupRate: { count: 1, perMs: 10_000 } }])(
  "steps that %j holds back do not count as a node's backlog, and do not reduce its free slots",
  async (options) => {
    const { sim, join } = aroundRow({ perNode: 1, ...options });
    const [full, idle] = [join(), join()];
    for (const node of [full, idle]) {
      node.add(3, 60_000, 'big');
      await sim.advance(200);
    }
    expect([full.permits.hasBacklog, idle.permits.room]).toEqual([false, 1]);
    for (const node of [full, idle]) node.add(1, 10, 'small');
    expect([...full.permits.backlog].map(({ group }) => group)).toEqual(['small']);
    expect(idle.permits.room).toBe(0);
  },
);

test("the waiting steps of one group reduce a node's free slots by at most what `perGroup` allows, whatever their priorities", async () => {
  const { sim, join } = aroundRow({ perNode: 5, perGroup: 2 });
  const node = join();
  node.add(1, 60_000, 'big');
  await sim.advance(100);
  for (const priority of [0, 1]) node.add(3, 10, 'big', priority);
  expect(node.permits.room).toBe(3);
});
