/**
 * `backfill` on simulated nodes. test/processes/entities/backfill.test.ts tests it with real
 * databases.
 */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { type AnyKind, defineKind, entities } from '../../../src/durable/index.ts';
import {
  MemoryStore,
  type MemoryStoreOptions,
} from '../../../src/durable/store/memory/memory-store.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import {
  type CartEntry,
  type CartKind,
  cartKind,
  cartOptions,
  keysUpTo,
  SNAPSHOT,
} from './carts.ts';

const WITH_FEED = cartKind(['report']);

/** The carts are created while the kind has no feed. `deploy` restarts nodes with another kind. */
async function shop(
  keys: readonly string[],
  { nodes = 1, fate = undefined as MemoryStoreOptions['fate'] } = {},
) {
  const store = new MemoryStore(fate ? { fate } : {});
  const program = { kind: cartKind([]) as AnyKind, consumes: false };
  const seen: CartEntry[] = [];
  const troubled: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes,
    onLife: ({ cluster }) => {
      const served = entities(cluster, program.kind as CartKind, { store });
      if (program.consumes) served.feed('report', (all) => void seen.push(...all), { batch: 500 });
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.troubled') troubled.push(event.entity);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const carts = (node = 'n1') => entities<CartKind>(sim.node(node).cluster, { name: 'carts' });
  /** Resolves to the value or the error of a call, once the feed has caught up. */
  const run = async (call: Promise<unknown>) => {
    const outcome = await sim.settle(
      call.catch((error) => error),
      { withinMs: 120_000 },
    );
    await sim.advance(2_000);
    return outcome;
  };
  const deploy = async (kind: AnyKind, { consumes = true, on = ['n1'] } = {}) => {
    Object.assign(program, { kind, consumes });
    for (const node of on) {
      sim.kill(node, { power: false });
      sim.start(node);
    }
    await sim.advance(5_000);
  };
  await run(Promise.all(keys.map((key) => carts().create(key))));
  const snapshots = () => seen.filter(({ event }) => event.type === SNAPSHOT).map(({ key }) => key);
  /** Aborts a backfill after its first page. */
  const interrupt = () => {
    const abort = new AbortController();
    const options = { signal: abort.signal, onProgress: () => abort.abort() };
    return run(carts().backfill('report', options));
  };
  const session = await store.open('default', sim.clock);
  return { sim, carts, run, deploy, seen, snapshots, troubled, interrupt, session };
}

test('`backfill` writes one entry with the state of each stored entity, and none for a deleted one', async () => {
  const { sim, carts, run, deploy, seen } = await shop(['a', 'b', 'c']);
  await run(carts().get('a').ask({ type: 'add' }));
  await run(carts().get('b').ask({ type: 'close' }));
  await run(carts().forget('c'));
  await deploy(WITH_FEED);
  const [a, b] = await sim.settle(carts().list());
  expect(await run(carts().backfill('report'))).toEqual({
    entries: 2,
    unreadable: 0,
    failures: [],
  });
  const fixed = { seq: 0, by: null, event: { type: SNAPSHOT }, version: 1, emitted: [] };
  expect(seen.sort((x, y) => x.key.localeCompare(y.key))).toEqual([
    { ...fixed, key: 'a', at: a?.since, from: 'open', to: 'open', context: { n: 1 } },
    { ...fixed, key: 'b', at: b?.since, from: 'closed', to: 'closed', context: { n: 0 } },
  ]);
});

test('`backfill` changes neither the history, nor the age, nor the timers of an entity', async () => {
  const { sim, carts, run, deploy, seen } = await shop(['a']);
  await deploy(
    defineKind({ ...cartOptions(), feeds: ['report'], history: { keepMs: 86_400_000 } }),
  );
  await run(carts().get('a').ask({ type: 'add' }));
  const read = () => sim.settle(Promise.all([carts().list(), carts().get('a').history()]));
  const before = await read();
  await run(carts().backfill('report'));
  expect(await read()).toEqual(before);
  await run(carts().get('a').ask({ type: 'add' }));
  expect(seen.map(({ seq, event }) => `${seq} ${event.type}`)).toEqual([
    '1 add',
    `1 ${SNAPSHOT}`,
    '2 add',
  ]);
});

test('`backfill` migrates an old record, and reports one whose migration throws', async () => {
  const { carts, run, deploy, seen, troubled } = await shop(['a', 'b']);
  await run(carts().get('b').ask({ type: 'add' }));
  const machine = createMachine({
    context: { items: 0 },
    initial: 'filling',
    states: { filling: {} },
  });
  const context = ({ n }: { n: number }) => {
    if (n > 0) throw new Error('no such item');
    return { items: n };
  };
  const migrate = {
    1: { states: { open: 'filling' }, delays: { 3600000: null }, context },
  } as const;
  await deploy(defineKind({ name: 'carts', machine, version: 2, migrate, feeds: ['report'] }));
  expect(await run(carts().backfill('report'))).toEqual({
    entries: 1,
    unreadable: 1,
    failures: [{ key: 'b', error: expect.stringContaining('no such item') }],
  });
  expect(seen).toMatchObject([{ key: 'a', version: 2, to: 'filling', context: { items: 0 } }]);
  expect(troubled).toEqual(['carts/b']);
});

test('`backfill` refuses invalid arguments immediately', async () => {
  const { carts, run, deploy } = await shop([]);
  await deploy(WITH_FEED);
  const messageOf = async (feed: string, options?: object) =>
    String(await run(carts().backfill(feed, options)));
  expect(await messageOf('reprot')).toContain(`the \`feeds\` of 'carts' ("report"), got "reprot"`);
  expect(await messageOf('report', { restart: 'yes' })).toContain('restart must be true or false');
  expect(await messageOf('report', { onProgress: 1 })).toContain('onProgress must be a function');
  expect(await messageOf('report', { resume: true })).toContain('resume');
});

test('`backfill` waits until every node declares the feed', { tags: 'slow' }, async () => {
  const { carts, run, deploy, snapshots } = await shop(['a'], { nodes: 2 });
  await deploy(WITH_FEED);
  expect(await run(carts().backfill('report', { timeoutMs: 2_000 }))).toMatchObject({
    code: 'FEED_FAILED',
    reason: 'deploying',
    message: expect.stringContaining('(n2@'),
  });
  expect(snapshots()).toEqual([]);
  const waiting = carts().backfill('report');
  await deploy(WITH_FEED, { on: ['n2'] });
  expect(await run(waiting)).toMatchObject({ entries: 1 });
});

test('without a consumer, `backfill` stops at a backlog of 2,000 entries, and a later call continues from there', {
  tags: 'slow',
}, async () => {
  const keys = keysUpTo(2_100);
  const { sim, carts, run, deploy, snapshots, session } = await shop(keys);
  await deploy(WITH_FEED, { consumes: false });
  const totals: number[] = [];
  const onProgress = ({ entries }: { entries: number }) => void totals.push(entries);
  expect(await run(carts().backfill('report', { timeoutMs: 500, onProgress }))).toMatchObject({
    reason: 'backlog',
  });
  expect(totals).toEqual([250, 500, 750, 1_000, 1_250, 1_500, 1_750, 2_000]);
  expect(await sim.settle(session.feedLag())).toMatchObject([{ waiting: 2_000 }]);
  await deploy(WITH_FEED);
  expect(await run(carts().backfill('report'))).toMatchObject({ entries: 2_100 });
  expect(snapshots().sort()).toEqual(keys.sort());
});

test('`backfill` starts over with `restart: true`, or when the previous backfill has completed', {
  tags: 'slow',
}, async () => {
  const { carts, run, deploy, snapshots, interrupt } = await shop(keysUpTo(260));
  await deploy(WITH_FEED);
  expect(await interrupt()).toMatchObject({ reason: 'cancelled' });
  expect(snapshots()).toHaveLength(250);
  await run(carts().backfill('report', { restart: true }));
  expect(snapshots()).toHaveLength(510);
  await run(carts().backfill('report'));
  expect(snapshots()).toHaveLength(770);
});

test('a feed that was dropped and added again is filled from the start', {
  tags: 'slow',
}, async () => {
  const { carts, run, deploy, snapshots, interrupt } = await shop(keysUpTo(260));
  await deploy(WITH_FEED, { consumes: false });
  await interrupt();
  await deploy(cartKind([]), { consumes: false });
  expect(await run(carts().dropFeed('report'))).toBe(250);
  await deploy(WITH_FEED);
  await run(carts().backfill('report'));
  expect(snapshots()).toHaveLength(260);
});

test('`backfill` writes no entry twice, despite lost replies and concurrent calls', {
  tags: 'slow',
}, async () => {
  const keys = keysUpTo(600);
  let losses = 0;
  const fate = (name: string) =>
    name === 'backfill' && losses-- > 0 ? ({ lost: 'reply' } as const) : null;
  const { carts, run, deploy, seen, snapshots } = await shop(keys, { nodes: 2, fate });
  await deploy(WITH_FEED, { on: ['n1', 'n2'] });
  const both = Promise.all(['n1', 'n2'].map((node) => carts(node).backfill('report')));
  expect(await run(both)).toMatchObject([{ entries: 600 }, { entries: 600 }]);
  expect(snapshots().sort()).toEqual(keys.sort());

  seen.length = 0;
  losses = 4;
  expect(await run(carts().backfill('report', { restart: true }))).toMatchObject({ entries: 600 });
  expect(snapshots().sort()).toEqual(keys);
});
