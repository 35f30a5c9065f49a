import { describe, expect, onTestFinished, test } from 'vitest';
import { createMachine, emit, fromTransition, sendParent, setup } from 'xstate';
import {
  entities,
  InvalidEntityOptionError,
  memoryStore,
  migrateAll,
} from '../../../src/durable/index.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { createGuest } from '../../../src/index.ts';
import { entity } from '../../../src/machine.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { LocalNode } from '../../support/local-node.ts';
import {
  type AnyKind,
  DAY_MS,
  lines,
  numbers,
  orders,
  provider,
  start,
} from './history.fixtures.ts';

const upTo = (count: number) => Array.from({ length: count }, (_, n) => n + 1);

describe('a history', () => {
  test('omits refused and duplicate events in a batch', async () => {
    const site = await start();
    await site.create();
    const types = ['add', 'bad', 'add', 'unknown', 'unstorable', 'add'];
    const asks = types.map((type, n) => site.all.get('o').ask({ type }, { by: `u${n}` }));
    for (const _ of [1, 2]) asks.push(site.all.get('o').ask({ type: 'look' }, { once: 'x' }));
    await site.run(Promise.allSettled(asks));
    expect(lines(await site.history()).slice(1)).toEqual([
      '2 add open>open u0',
      '3 add open>open u2',
      '4 add open>open u5',
      '5 look open>open null',
    ]);
  });

  test('records the events that child actors send to their parent, and the transitions of logic without states', async () => {
    const child = createMachine({
      entry: [emit({ type: 'inner' }), sendParent({ type: 'hello' })],
    });
    const parent = setup({ actors: { child } }).createMachine({
      entry: emit({ type: 'begun' }),
      initial: 'a',
      states: { a: { invoke: { src: 'child' }, on: { hello: 'b' } }, b: {} },
    });
    const site = await start(orders({ machine: parent }));
    await site.create('o', undefined, 'ada');
    const entries = await site.history();
    expect(lines(entries)).toEqual(['1 xstate.init null>a ada', '2 hello a>b null']);
    expect(entries.map(({ emitted }) => emitted)).toEqual([[{ type: 'begun' }], []]);

    const counter = fromTransition((count: number, _event, { emit }) => {
      emit({ type: 'counted' });
      return count + 1;
    }, 0);
    await site.deploy(orders({ machine: counter }));
    await site.create('c');
    await site.run(site.all.get('c').ask({ type: 'up' }));
    const [, step] = await site.history('c');
    expect(step).toMatchObject({ from: 'active', to: 'active', emitted: [{ type: 'counted' }] });
  });

  test('keeps its numbering through lost replies, late writes and node crashes', async () => {
    const site = await start(orders({ feeds: ['sales'] }));
    await site.create();
    const latencyMs = { min: 1, max: 20 };
    site.sim.store.degrade({ latencyMs, lostRequests: 0.1, lateRequests: 0.1, lostReplies: 0.2 });
    for (const n of upTo(20)) {
      const node = n === 7 ? 'n1' : 'n2';
      const add = () =>
        site.all.get('o').ask({ type: 'add', n }, { once: `${n}`, timeoutMs: 50_000 });
      const added = add();
      await site.sim.advance(3);
      if (n % 7 === 0) site.sim.kill(node, { power: true });
      if (n % 7 === 0) site.sim.start(node);
      await site.run(added);
      await site.run(add());
    }
    site.sim.store.degrade({});
    const expected = upTo(20).map((n) => ({ seq: n + 1, event: { n } }));
    expect((await site.history()).slice(1)).toMatchObject(expected);
    expect((await site.fed('sales')).slice(1)).toMatchObject(expected);
  });

  test('keeps its numbering through migrations, with the transitions that their new work causes', async () => {
    const child = createMachine({ entry: sendParent({ type: 'hello' }) });
    const machine = setup({ actors: { child } }).createMachine({
      context: { count: 0, kept: null },
      initial: 'unpaid',
      states: { unpaid: { invoke: { src: 'child' }, on: { hello: {}, pay: 'paid' } }, paid: {} },
    });
    const migrate = { 1: { states: { open: 'unpaid' }, start: { actors: ['child'] } } };
    const next = orders({ machine, version: 2, migrate });
    const site = await start(orders({ feeds: ['sales'] }));
    for (const key of ['o', 'p']) await site.create(key);
    await site.deploy(next);
    await site.ask({ type: 'pay' });
    expect(await site.run(migrateAll(next, { store: site.sim.store }))).toMatchObject({ ok: true });
    await site.run(site.all.get('p').ask({ type: 'pay' }));
    for (const key of ['o', 'p']) {
      for (const entries of [await site.history(key), await site.fed('sales', key)]) {
        expect(entries.map(({ version }) => version)).toEqual([1, 2, 2]);
        expect(lines(entries).slice(1)).toEqual([
          '2 hello unpaid>unpaid null',
          '3 pay unpaid>paid null',
        ]);
      }
    }
  });

  test('is read by a guest, and wakes no entity', async () => {
    const store = memoryStore();
    const first = await LocalNode.start({ nodeName: 'first', store });
    await entities(first.cluster, orders()).create('o');
    await first.cluster.stop();
    const node = await LocalNode.start({ nodeName: 'second', store });
    await entities(node.cluster, orders()).started;
    const guest = await createGuest({ seeds: node.id });
    onTestFinished(() => guest.stop());
    const entries = await entities<AnyKind>(guest, { name: 'orders' }).get('o').history();
    expect(lines(entries)).toEqual(['1 xstate.init null>open null']);
    const { machines } = await new InventoryReader(guest).counts();
    expect(machines.find(({ machine }) => machine === 'entity:orders')?.running).toBe(0);
  });

  test('has no length limit, and is paginated by entries and by bytes', async () => {
    const site = await start();
    await site.create();
    await site.run(Promise.all(upTo(2_100).map(() => site.all.get('o').ask({ type: 'add' }))));
    expect(numbers(await site.history())).toEqual(upTo(100));
    expect(numbers(await site.history('o', { after: 2_098, limit: 2 }))).toEqual([2_099, 2_100]);
    expect(await site.history('o', { after: 2_101 })).toEqual([]);
    for (const _ of upTo(12)) await site.ask({ type: 'add', text: 'x'.repeat(60_000) });
    expect(await site.history('o', { after: 2_101 })).toHaveLength(8);
    expect(await site.history('o', { after: 2_109 })).toHaveLength(4);
  });

  test('redacts secrets before the write, also in errors, maps and emitted events', async () => {
    const site = await start();
    const failure = Object.assign(new Error('declined'), { headers: { Authorization: 'S3' } });
    provider.result = { failure, jar: new Map([['cookie', 'S4']]) };
    await site.create('o', { password: 'S1', nickname: 'S2', name: 'Ada' });
    await site.ask({ type: 'shout', events: [{ type: 'mail', email: 'S5' }] });
    await site.ask({ type: 'pay' });
    const [init, shout, , done] = await site.history();
    const hidden = '[hidden]';
    expect(init?.event).toMatchObject({
      input: { password: hidden, nickname: hidden, name: 'Ada' },
    });
    expect(shout?.emitted).toEqual([{ type: 'mail', email: hidden }]);
    expect(done?.event).toMatchObject({
      output: {
        failure: { name: 'Error', message: 'declined', headers: { Authorization: hidden } },
        jar: new Map([['cookie', hidden]]),
      },
    });
    const page = { kind: 'orders', key: 'o', after: 0, since: 0, limit: 9, maxBytes: 99_999 };
    const rows = await site.run(site.store.history(page));
    expect(Buffer.concat(rows.map(({ body }) => body)).toString('latin1')).not.toMatch(/S[1-5]/);
  });

  test('omits huge and non-data values, says so, and does not halt the entity', async () => {
    const site = await start(orders({ feeds: ['sales'] }));
    await site.create();
    await site.ask({ type: 'add', text: 'x'.repeat(70_000) });
    await site.ask({ type: 'shout', events: upTo(9_000).map((n) => ({ type: 'tick', n })) });
    provider.result = Object.defineProperty({ type: 'odd' }, 'field', {
      enumerable: true,
      get: () => JSON.parse('{'),
    });
    await site.ask({ type: 'shout' });
    const cycle: Record<string, unknown> = {
      id: 7,
      run: () => {},
      url: new URL('http://localhost'),
    };
    provider.result = Object.assign(cycle, { cycle });
    await site.ask({ type: 'pay' });
    const [, large, many, throwing, , odd] = await site.history();
    expect(large?.event).toEqual({ type: 'add' });
    expect(large?.omitted).toBe('the fields of the event: an entry holds 65536 bytes');
    expect(many?.emitted).toHaveLength(50);
    expect(many?.omitted).toContain('the fields of 9000 emitted events, and all but 50 of these');
    expect(throwing).toMatchObject({
      emitted: [{ type: 'odd' }],
      omitted: expect.stringContaining('JSON'),
    });
    const output = { id: 7, run: '[no data]', url: '[no data]', cycle: '[no data]' };
    expect(odd).toMatchObject({ event: { output }, omitted: 'values that are not plain data' });
    const fed = await site.fed('sales');
    expect(fed[1]?.event).toEqual({ type: 'add', text: 'x'.repeat(70_000) });
    expect(fed[2]?.emitted).toHaveLength(9_000);
    expect(fed[5]?.event).toMatchObject({ output });
    expect(site.told).toEqual([
      expect.stringMatching(/orders\/o.*The feeds get the entry for "shout" without the fields/),
      expect.stringMatching(/orders\/o.*without values that are not plain data/),
    ]);
  });

  test('is erased by forget, and the next generation begins at 1', async () => {
    const site = await start();
    await site.create('o', 'first');
    await site.ask({ type: 'add' });
    await site.run(site.all.forget('o'));
    expect(await site.history()).toEqual([]);
    await site.create('o', 'second');
    expect(await site.history()).toMatchObject([{ seq: 1, event: { input: 'second' } }]);
  });

  test('drops old transitions, also after keepMs is shortened and after it is turned off', async () => {
    const site = await start();
    await site.create();
    await site.sim.advance(50_000);
    await site.deploy(orders({ history: { keepMs: 100_000 } }));
    // A shortened retention takes effect after a grace period, which here is about the age of the
    // first entry.
    await site.sim.advance(55_000);
    await site.ask({ type: 'add' });
    expect(numbers(await site.history())).toEqual([2]);
    await site.deploy(orders({ history: undefined }));
    await site.sim.advance(61_000);
    expect(numbers(await site.stored())).toEqual([2]);
    await site.sim.advance(61_000);
    expect(await site.stored()).toEqual([]);
  });

  test('is off by default, and shows the transitions that it has missed as a gap', async () => {
    const site = await start(orders({ history: undefined }));
    await site.create();
    const error = await site.outcome(site.all.get('o').history());
    expect(error).toBeInstanceOf(InvalidEntityOptionError);
    expect(String(error)).toContain('set history: { keepMs } in defineKind');
    expect(await site.stored()).toEqual([]);
    for (const history of [{ keepMs: DAY_MS }, undefined, { keepMs: Number.POSITIVE_INFINITY }]) {
      await site.deploy(orders({ history }));
      await site.ask({ type: 'add' });
    }
    expect(lines(await site.history())).toEqual(['1 add open>open null', '3 add open>open null']);
  });
});

describe('the stored entries of a feed', () => {
  test('contain each transition unredacted with its context, and a last entry for `forget`', async () => {
    const site = await start(orders({ history: undefined, feeds: ['sales', 'search'] }));
    await site.create('o', { password: 'S1' });
    await site.ask({ type: 'keep', value: { card: 'S2', other: entity('orders', 'p') } }, 'ada');
    await site.run(site.all.forget('o'));
    await site.run(site.all.forget('o'));
    const fed = await site.fed('sales');
    expect(lines(fed)).toEqual([
      '1 xstate.init null>open null',
      '2 keep open>open ada',
      '3 chartmesh.forget open>open null',
    ]);
    const kept = { card: 'S2', other: { id: 'orders/p', kind: 'orders', key: 'p' } };
    expect(fed).toMatchObject([
      { event: { input: { password: 'S1' } }, context: { kept: null } },
      { event: { value: kept }, context: { kept } },
      { event: { isExpired: false }, emitted: [], context: { kept } },
    ]);
    expect(await site.fed('search')).toEqual(fed);
    await site.sim.advance(40_000);
    expect(site.told).toEqual([]);
    expect(await site.fed('sales')).toEqual(fed);
  });

  test('make an event fail as `not_storable` if they exceed the size limit of a write, and the error says so', async () => {
    const site = await start(orders({ feeds: upTo(16).map(String) }));
    await site.create();
    const error = await site.ask({ type: 'grow', bytes: 9_000_000 });
    expect(error).toMatchObject({ reason: 'not_storable' });
    expect(String(fieldsOf(error).cause)).toContain(
      'bytes in history and feeds, and the limit is 134217728',
    );
    await site.ask({ type: 'add' });
    expect(lines(await site.fed('16')).slice(1)).toEqual(['2 add open>open null']);
  });

  test('begin when the feed is deployed, and existing entities keep writing them after a deploy that removes the feed', async () => {
    const site = await start();
    await site.create();
    await site.deploy(orders({ feeds: ['sales'] }));
    await site.ask({ type: 'add' });
    await site.deploy(orders({ history: undefined }));
    await site.ask({ type: 'add' });
    await site.run(site.all.forget('o'));
    await site.create();
    expect(numbers(await site.fed('sales'))).toEqual([2, 3, 4]);
  });
});
