/** A starting node refuses a machine that would break stored entities, and `check` agrees. */
import { describe, expect, test } from 'vitest';
import { type AnyStateMachine, assign } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { definitionOf } from '../../../src/durable/kind.ts';
import type { Evidence } from '../../../src/durable/versions/evidence.ts';
import { compareFields } from '../../../src/durable/versions/gained-fields.ts';
import { outlineOf } from '../../../src/durable/versions/outline.ts';
import { Deployment } from '../../../src/durable/versions/refusals.ts';
import { sequence, step } from '../../../src/machine.ts';
import type { LooseKind } from './deploy.ts';
import { orders, rollout } from './rollout.ts';

type Amount = { amount: number };

const done = { type: 'final' };
const waitingIn = (state: string, options = {}) =>
  orders({ [state]: { on: { pay: 'paid' } }, paid: done }, options);
const GONE =
  /^the machine of 'orders' would break the entity "a", because .*'open'.*: .*states: \{ 'open': 'NEW_PATH' \}/;

const hangs = step(() => new Promise(() => {}), { timeoutMs: 86_400_000 });
const actors = { charge: hangs, ship: hangs };
const calling = (id: string, onDone: string, more = {}) => ({
  invoke: { id, src: id, onDone },
  ...more,
});

describe('a lost name', () => {
  test('of a state with a running entity is refused, also at the second try, and fails `check`', async () => {
    const cluster = await rollout(waitingIn('open'));
    await cluster.add('a');
    expect((await cluster.check(waitingIn('unpaid'))).ok).toBe(false);
    expect(await cluster.start('n2', waitingIn('unpaid'))).toMatch(GONE);
    expect(await cluster.start('n2', waitingIn('unpaid'))).toMatch(GONE);
  });

  test('starts with a migration, and is refused again if a later deploy drops that too early', async () => {
    const cluster = await rollout(waitingIn('open'));
    await cluster.add('a');
    const migrate = { 1: { states: { open: 'unpaid' } } };
    const migrating = waitingIn('unpaid', { version: 2, migrate });
    const without = waitingIn('unpaid', { version: 2 });
    expect(await cluster.deploy(migrating)).toBe('starts');
    expect(await cluster.start('n2', without)).toMatch(/entity "a", because .*migrat/);
    await cluster.migrate(migrating);
    expect(await cluster.start('n2', without)).toBe('starts');
  });

  test('of a delay is refused only while an entity waits for it', async () => {
    const expiring = (name: string) =>
      orders({ open: { after: { [name]: 'held' } }, held: {} }, { delays: { [name]: 60_000 } });
    const cluster = await rollout(expiring('payWithin'));
    await cluster.add('a');
    expect(await cluster.start('n2', expiring('patience'))).toMatch(/because .*'payWithin'/);
    await cluster.sim.advance(60_000);
    expect(await cluster.start('n2', expiring('patience'))).toBe('starts');
  });

  test('is refused for one entity behind more than a search of others', async () => {
    const chart = (last: string, options = {}) =>
      orders({ new: { on: { go: last } }, [last]: {} }, options);
    const cluster = await rollout(chart('open'));
    const keys = Array.from({ length: 600 }, (_, at) => `crowd-${at}`);
    await cluster.wait(Promise.all(keys.map((key) => cluster.on().create(key, {}))));
    await cluster.add('a', 'go');
    const next = chart('unpaid', { version: 2, migrate: { 1: { context: (old: Amount) => old } } });
    expect(await cluster.start('n2', next)).toMatch(GONE);
  });

  test('starts if an entity waits for a delay that a rollback has already removed from its state', async () => {
    const after = { remindIn: 'over' };
    const chart = (open: object, options = {}) =>
      orders({ open, paid: { after }, over: done }, { delays: { remindIn: 600_000 }, ...options });
    const cluster = await rollout(chart({}));
    await cluster.deploy(chart({ after }));
    await cluster.add('a');
    await cluster.deploy(chart({}));
    const migrate = { 1: { context: (old: Amount) => old } };
    expect(await cluster.start('n2', chart({}, { version: 2, migrate }))).toBe('starts');
  });

  test('is sought for only 15 s in a slow store', async () => {
    const store = { latencyMs: { min: 200, max: 200 } };
    const cluster = await rollout(waitingIn('open'), { store });
    const keys = Array.from({ length: 4_000 }, (_, at) => `crowd-${at}`);
    await cluster.wait(Promise.all(keys.map((key) => cluster.on().create(key, {}))));
    await cluster.stop('n1');
    const migrate = { 1: { states: { open: 'unpaid' } } };
    const began = cluster.sim.clock.now();
    expect(await cluster.start('n2', waitingIn('unpaid', { version: 2, migrate }))).toBe('starts');
    expect(cluster.sim.clock.now() - began).toBeLessThan(25_000);
  });

  test('starts if its entities have finished', async () => {
    const cluster = await rollout(waitingIn('open'));
    await cluster.add('a', 'pay');
    expect(await cluster.start('n2', orders({ unpaid: {}, closed: done }))).toBe('starts');
  });

  test("is logged, and the kind is served, with ifIncompatible: 'serve'", async () => {
    const cluster = await rollout(waitingIn('open'));
    await cluster.add('a');
    expect(await cluster.deploy(waitingIn('unpaid'), { ifIncompatible: 'serve' })).toBe('starts');
    expect(cluster.troubles).toEqual([expect.stringMatching(/"a".*serves the kind anyway$/)]);
  });

  test('starts in a hot reload', async () => {
    const cluster = await rollout(waitingIn('open'));
    await cluster.add('a');
    const { cluster: node } = cluster.sim.node('n1');
    await cluster.wait(entities(node, waitingIn('unpaid'), { ifServed: 'replace' }).started);
    expect(cluster.troubles).toEqual([]);
  });
});

describe('two steps that have changed places', () => {
  const chargeFirst = {
    charging: calling('charge', 'shipping'),
    shipping: calling('ship', 'over'),
    over: done,
  };
  const shipFirst = {
    shipping: calling('ship', 'charging'),
    charging: calling('charge', 'over'),
    over: done,
  };
  const TEXT = `the machine of 'orders' would break the entity "a", because the steps in 'charging' and 'shipping' have changed places, so it would skip or repeat one`;
  const REMEDY =
    'put the new order into new states, and keep the old states until no entity is in them';

  test('are refused by `check` and by a node in the same words', async () => {
    const cluster = await rollout(orders(chargeFirst, { actors }));
    await cluster.add('a');
    expect(await cluster.check(orders(shipFirst, { actors }))).toMatchObject({
      ok: false,
      findings: [{ reason: 'refused', name: 'a', text: TEXT, remedy: REMEDY, count: 0 }],
    });
    expect(await cluster.start('n2', orders(shipFirst, { actors }))).toBe(`${TEXT}: ${REMEDY}`);
  });

  test('pass both if the only entity in them has halted', async () => {
    const failing = {
      ...actors,
      charge: step(() => Promise.reject(new Error('no')), { retries: 0 }),
    };
    const cluster = await rollout(orders(chargeFirst, { actors: failing }));
    await cluster.add('a');
    expect((await cluster.check(orders(shipFirst, { actors }))).findings).toEqual([]);
    expect(await cluster.start('n2', orders(shipFirst, { actors }))).toBe('starts');
  });

  test('start if only a version that was rolled back, and has no entity, had the other order', async () => {
    const second = { actors, version: 2, migrate: { 1: {} } };
    const cluster = await rollout(orders(chargeFirst, { actors }));
    await cluster.deploy(orders(shipFirst, second));
    await cluster.deploy(orders(chargeFirst, { actors, migrate: { 2: {} } }));
    await cluster.add('a');
    expect(await cluster.start('n2', orders(chargeFirst, second))).toBe('starts');
  });

  test('are refused in a child machine, unless a migration moves the child into them', async () => {
    const parent = (states: object, options = {}) => {
      const worker = orders(states, { actors }).machine;
      return orders({ working: { invoke: { src: 'worker' } } }, { actors: { worker }, ...options });
    };
    const newOrder = { ship2: calling('ship', 'charge2'), charge2: calling('charge', 'over') };
    const cluster = await rollout(parent({ ...newOrder, ...chargeFirst }));
    await cluster.add('a');
    const states = { ship2: 'shipping', charge2: 'charging' };
    const migrate = { 1: { children: { worker: { states } } } };
    expect(await cluster.deploy(parent(shipFirst, { version: 2, migrate }))).toBe('starts');
    await cluster.add('b');
    const swapped = parent(chargeFirst, { version: 2, migrate });
    expect(await cluster.start('n2', swapped)).toContain('have changed places');
  });

  test('start if they lie on a loop, which has no order', async () => {
    const loop = { charging: calling('charge', 'shipping'), shipping: calling('ship', 'charging') };
    const cluster = await rollout(orders(loop, { actors }));
    await cluster.add('a');
    const reversed = { shipping: loop.shipping, charging: loop.charging, spare: {} };
    expect(await cluster.start('n2', orders(reversed, { actors }))).toBe('starts');
  });
});

test('a migration that strands an entity in a state whose work never starts is refused', async () => {
  const before = {
    charging: calling('charge', 'shipping'),
    shipping: calling('ship', 'over'),
    over: done,
  };
  const cluster = await rollout(orders(before, { actors }));
  await cluster.add('a');
  const migration = { states: { charging: 'shipping' }, actors: { charge: null } };
  const after = (more = {}) =>
    orders(
      { shipping: before.shipping, over: done },
      { actors: { ship: hangs }, version: 2, migrate: { 1: { ...migration, ...more } } },
    );
  expect(await cluster.start('n2', after())).toMatch(/entity "a", because .*start/);
  expect(await cluster.start('n2', after({ start: { actors: ['ship'] } }))).toBe('starts');
});

describe('an emergency deploy', () => {
  const plain = (more = {}) => orders({ open: { on: { pay: 'paid' } }, paid: done, ...more });
  const reviewing = orders({ open: { on: { pay: 'review' } }, review: {}, paid: done });

  test('starts if it is a rollback, although an entity is in a state that it lacks', async () => {
    const cluster = await rollout(plain());
    await cluster.deploy(reviewing);
    await cluster.add('a', 'pay');
    expect(await cluster.deploy(plain())).toBe('starts');
  });

  test('starts as a new machine beside a canary, but is refused once only that canary runs', async () => {
    const cluster = await rollout(plain());
    await cluster.start('n2', reviewing);
    await cluster.stop('n1');
    await cluster.wait(
      cluster
        .on('n2')
        .create('a', {})
        .then((each) => each.ask({ type: 'pay' })),
    );
    expect(await cluster.start('n3', plain({ fixed: {} }))).toMatch(/'review'/);
    await cluster.start('n1', plain());
    expect(await cluster.start('n3', plain({ fixed: {} }))).toBe('starts');
  });
});

describe('a version that was rolled back', () => {
  const context = { amount: 50 };
  const second = (convert: (old: Amount) => Amount) =>
    waitingIn('open', { config: { context }, version: 2, migrate: { 1: { context: convert } } });
  const first = waitingIn('open', { config: { context }, migrate: { 2: {} } });
  const unchanged = second((old: Amount) => ({ amount: old.amount }));
  const inCents = second((old: Amount) => ({ amount: old.amount * 100 }));
  async function rolledBack() {
    const cluster = await rollout(waitingIn('open', { config: { context } }));
    await cluster.deploy(unchanged);
    await cluster.add('a');
    await cluster.deploy(first);
    return cluster;
  }

  test('returns with the same migration, even if its variables have other names', async () => {
    const cluster = await rolledBack();
    expect(
      await cluster.start(
        'n2',
        second((o: Amount) => ({ amount: o.amount })),
      ),
    ).toBe('starts');
  });

  const REFUSED = expect.stringContaining('was rolled back');
  test.for([
    ['e=>({amount:Math.min(e.amount,t,9)})', 'e=>({amount:Math.min(e.amount,n,9)})', 'starts'],
    ['e=>{let t={...e};return t.amount++,t}', 'n=>{let r={...n};return r.amount++,r}', 'starts'],
    ['e=>({...e,a:!1,b:void 0})', '(old) => ({ ...old, a: false, b: undefined })', 'starts'],
    ['({amount:e})=>({amount:e})', '({ amount }) => ({ amount })', 'starts'],
    ['(old) => ({ ...old, vip: true })', '(old) => ({ ...old, vip: false })', REFUSED],
  ] as const)('compares the builds %s and %s', async ([one, other, verdict]) => {
    const built = (code: string) => second(new Function('t', 'n', `return ${code}`)(1, 1));
    const cluster = await rollout(waitingIn('open', { config: { context } }));
    await cluster.deploy(built(one));
    await cluster.add('a');
    await cluster.deploy(first);
    expect(await cluster.start('n2', built(other))).toEqual(verdict);
  });

  test('may delete its migration, if an old node was merely the last to start', async () => {
    const cluster = await rollout(inCents);
    await cluster.add('a');
    await cluster.start('n2', waitingIn('open', { config: { context } }));
    await cluster.stop('n2');
    const without = waitingIn('open', { config: { context }, version: 2 });
    expect(await cluster.deploy(without)).toBe('starts');
  });

  test('is refused with another migration, by `check` too, until `migrate` has rewritten its entities', async () => {
    const cluster = await rolledBack();
    const text =
      "version 2 of 'orders' was rolled back, and the entities that still have it would skip the changed migrate[1]";
    expect((await cluster.check(inCents)).findings).toMatchObject([{ reason: 'refused', text }]);
    expect(await cluster.start('n2', inCents)).toContain(
      `${text}: first run \`chartmesh migrate\``,
    );
    await cluster.migrate(first);
    expect((await cluster.check(inCents)).ok).toBe(true);
    expect(await cluster.start('n2', inCents)).toBe('starts');
  });

  test('returns with another migration once its entities are deleted', async () => {
    const cluster = await rolledBack();
    await cluster.wait(cluster.on().forget('a'));
    expect(await cluster.start('n2', inCents)).toBe('starts');
  });
});

describe('a new field', () => {
  const cards = (context: object, ifMissing?: object) =>
    waitingIn('open', { config: { context, meta: { ifMissing } } });

  test('inside an object is refused until `ifMissing` names its path', async () => {
    const cluster = await rollout(cards({ limits: { single: 100 } }));
    await cluster.add('a');
    const context = { limits: { single: 100, daily: 1 } };
    expect(await cluster.start('n2', cards(context))).toContain(
      'ifMissing: { "limits.daily": VALUE }',
    );
    expect(await cluster.deploy(cards(context, { 'limits.daily': 500 }))).toBe('starts');
    const snapshot = await cluster.wait(cluster.on().get('a').snapshot());
    expect(snapshot).toHaveProperty('context', { limits: { single: 100, daily: 500 } });
  });

  test('inside an object is filled in, also if `ifMissing` lists that object after it', async () => {
    const cluster = await rollout(cards({ plan: 'pro' }));
    await cluster.add('a');
    const context = { plan: 'pro', limits: { single: 1, daily: 1 } };
    await cluster.deploy(cards(context, { 'limits.daily': 500, limits: { single: 100 } }));
    const snapshot = await cluster.wait(cluster.on().get('a').snapshot());
    expect(snapshot).toHaveProperty('context', {
      plan: 'pro',
      limits: { single: 100, daily: 500 },
    });
  });

  test('inside an object is not watched if the running machine is unknown, as that of 2.0.0 is', () => {
    const before = definitionOf(cards({ limits: { single: 1 } }));
    const after = definitionOf(cards({ limits: { single: 1, daily: 1 } }));
    const { names } = compareFields(before, {}, []);
    const { gained } = compareFields(after, names, [outlineOf(before)]);
    expect(gained).toMatchObject([{ name: 'limits.daily' }]);
    expect(compareFields(after, names, []).gained).toEqual([]);
  });

  test.for([
    ['was empty', {}, { ann: 1 }],
    ['has a key that is not an identifier', { '2027-01': 1 }, { '2027-01': 1, later: 2 }],
  ] as const)('is not refused inside an object that %s', async ([, before, after]) => {
    const cluster = await rollout(cards({ seen: before }));
    await cluster.add('a');
    expect(await cluster.start('n2', cards({ seen: after }))).toBe('starts');
  });

  test('that returns in a new machine after a rollback is refused if an entity lacks it', async () => {
    const cluster = await rollout(cards({ plan: 'pro' }));
    await cluster.deploy(cards({ plan: 'pro', limit: 1 }));
    await cluster.deploy(cards({ plan: 'pro' }));
    await cluster.add('a');
    const third = orders(
      { open: {}, paid: done, spare: {} },
      { config: { context: { plan: 'pro', limit: 1 } } },
    );
    expect(await cluster.start('n2', third)).toContain("the new field 'limit'");
  });
});

describe('a new part of a sequence', () => {
  const charging = sequence().step('charge', () => {});
  const jobs = (parts: { done(): AnyStateMachine }, minorVersion?: number) =>
    defineKind({ name: 'orders', machine: parts.done(), minorVersion }) as LooseKind;
  const mailing = charging.step('mail', () => {});
  const TEXT = "running nodes would finish new jobs of 'orders' without the new part 'mail'";

  test('needs a higher `minorVersion` beside a running node without it, says `check` too', async () => {
    const cluster = await rollout(jobs(charging));
    expect((await cluster.check(jobs(mailing))).findings).toMatchObject([{ text: TEXT }]);
    expect(await cluster.start('n2', jobs(mailing))).toBe(`${TEXT}: give the kind minorVersion: 1`);
    expect(await cluster.start('n2', jobs(mailing, 1))).toBe('starts');
  });

  test('with `ifPassed` is refused if it moves behind a sleeping job that has run it', async () => {
    const mail = ['mail', () => {}, { ifPassed: undefined }] as const;
    const cluster = await rollout(jobs(charging.step(...mail).sleep('rest', 600_000)));
    await cluster.add('a');
    const moved = jobs(charging.sleep('rest', 600_000).step(...mail), 1);
    expect(await cluster.start('n2', moved)).toContain('running `mail` a second time');
  });

  test('starts beside a node of 2.0.0, whose parts are unknown, without reading the store', async () => {
    const lease = { life: 1, beat: 1, hasEnded: false, serves: [{ kind: 'orders', version: 1 }] };
    const deployment = new Deployment(definitionOf(jobs(mailing)), null, [lease]);
    expect(await deployment.refusals({} as Evidence)).toEqual([]);
  });

  test('is refused if it returns without the `minorVersion` of its rolled-back canary', async () => {
    const cluster = await rollout(jobs(charging));
    await cluster.start('n2', jobs(mailing, 1));
    await cluster.stop('n2');
    expect(await cluster.start('n2', jobs(mailing))).toContain(TEXT);
  });

  test('starts beside the lease of a killed node', async () => {
    const cluster = await rollout(jobs(charging));
    cluster.sim.kill('n1');
    expect((await cluster.check(jobs(mailing))).ok).toBe(true);
    expect(await cluster.start('n2', jobs(mailing))).toBe('starts');
  });
});

describe('a new feed', () => {
  const selling = (feeds: string[]) =>
    orders({ open: { on: { pay: 'paid' } }, paid: {} }, { feeds, idleMs: 600_000 });

  test.for([1, 200])(
    'gets each transition after `started`, also from entities that an old node has loaded (latency: %i ms)',
    async (ms) => {
      const latency = { latencyMs: { min: ms, max: ms } };
      const cluster = await rollout(selling([]), { network: latency, store: latency });
      const keys = Array.from({ length: 16 }, (_, at) => `o-${at}`);
      await cluster.wait(Promise.all(keys.map((key) => cluster.on().create(key, {}))));
      await cluster.start('n2', selling(['sales']));
      const paid = new Set<string>();
      cluster.on('n2').feed('sales' as never, async ({ key, event }) => {
        if (event.type === 'pay') paid.add(key);
      });
      await cluster.wait(
        Promise.all(keys.map((key) => cluster.on().get(key).ask({ type: 'pay' }))),
      );
      await cluster.stop('n1');
      await cluster.sim.advance(30_000);
      expect([paid.size, cluster.troubles]).toEqual([16, []]);
    },
  );

  test('gets no more entries if it is dropped as soon as the last node that declares it has stopped', async () => {
    const actions = assign({ count: ({ context }) => context.count + 1 });
    const counting = (options: object) =>
      orders(
        { open: { on: { add: { actions } } } },
        { config: { context: { count: 0 } }, ...options },
      );
    const cluster = await rollout(counting({ feeds: ['sales'] }));
    const keys = [...'abcdefghijkl'];
    for (const key of keys) await cluster.add(key);
    for (const name of ['n2', 'n3']) {
      await cluster.start(name, counting({ minorVersion: 1 }));
      await cluster.sim.advance(600);
    }
    await cluster.sim.advance(8_000);
    await cluster.stop('n1');
    const drop = () => cluster.wait(cluster.on('n2').dropFeed('sales'));
    await drop();
    await cluster.wait(
      Promise.all(keys.map((key) => cluster.on('n2').get(key).ask({ type: 'add' }))),
    );
    expect(await drop()).toBe(0);
  });

  test('does not keep a node from starting beside a paused one', async () => {
    const cluster = await rollout(selling([]));
    cluster.sim.freeze('n1');
    expect(await cluster.start('n2', selling(['sales']))).toBe('starts');
    cluster.sim.thaw('n1');
  });
});
