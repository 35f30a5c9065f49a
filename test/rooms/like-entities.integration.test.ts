/** What a program may rely on when it changes `rooms` to `entities`. */
import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import {
  type AnyEventObject,
  assign,
  createMachine,
  fromPromise,
  raise,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { now, reply } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { add, counter, fail, follow, type Kind, type Open, site } from './site.ts';

const durably: Open = (cluster, kind) =>
  Reflect.apply(entities, null, [
    cluster,
    kind.machine ? Reflect.apply(defineKind, null, [kind]) : kind,
  ]);
const throwing = assign(() => fail('bad bid'));
const same = ({ event }: { event: AnyEventObject }) => event;

describe.each([
  ['rooms', rooms],
  ['entities', durably],
])('behavior that rooms and entities share: %s', (_, open) => {
  const serve = (kind: Kind) => site(kind, {}, open);
  async function created(...args: Parameters<typeof counter>) {
    const all = await serve({ machine: counter(...args) });
    expect(await all.create()).toBe('created');
    return all;
  }

  test('exist from create until forget, and keep their final state through a deploy', async () => {
    const { lots, create, ask, context, outcome, deploy } = await serve({ machine: counter() });
    expect([await ask('add'), await context()]).toEqual(['not_found, no', undefined]);
    expect([await create({ n: 5 }), await ask('add')]).toEqual(['created', 6]);
    expect(await ask('close')).toBeUndefined();
    await deploy();
    expect([await create({ n: 5 }), await create({ n: 6 })]).toEqual(['created', 'exists, no']);
    expect(await ask('add')).toBe('finished, no');
    expect(
      await outcome(
        lots
          .get('vase')
          .snapshot()
          .then((state) => state?.matches('sold')),
      ),
    ).toBe(true);
    for (const key of ['vase', 'unknown']) expect(await outcome(lots.forget(key))).toBeUndefined();
    expect([await create(), await ask('add')]).toEqual(['created', 1]);
  });

  test('refuse an event that throws, has no transition or is reserved, and run none of its effects', async () => {
    const effects: string[] = [];
    const before = [...add, () => effects.push('action'), raise({ type: 'add' }, { delay: 10 })];
    const on = {
      assign: { actions: [...before, throwing] },
      guard: { guard: () => fail('bad bid'), actions: before },
      reply: { actions: [before[0], reply(() => fail('bad bid'))] },
      child: { actions: [...before, spawnChild('broken', { id: 'broken' })] },
    };
    const broken = createMachine({ context: () => fail('bad input') });
    const { sim, ask, context } = await created({ on }, { broken });
    for (const type of Object.keys(on)) expect(await ask(type), type).toBe('threw, no');
    expect(await ask('other')).toBe('no_transition, no');
    expect(await ask('xstate.stop')).toBe('not_an_event, no');
    expect(await ask('add', { replyTo: 1 })).toBe('not_an_event, no');
    await sim.advance(100);
    expect([await context(), effects]).toEqual([{ n: 0 }, []]);
  });

  test('roll back the changes that a refused event has made to the `systemId`s of children', async () => {
    const spawn = (id: string) => spawnChild('child', { id, systemId: id });
    const on = {
      swap: { actions: [stopChild('old'), spawn('new'), throwing] },
      spawn: { actions: spawn('new') },
      tell: { actions: sendTo(({ system }) => system.get('old') ?? fail('gone'), same) },
    };
    const child = createMachine({ on: { tell: { actions: reply(() => 'heard') } } });
    const { ask } = await created({ entry: spawn('old'), on }, { child });
    expect([await ask('swap'), await ask('tell'), await ask('spawn')]).toEqual([
      'threw, no',
      'heard',
      undefined,
    ]);
  });

  test('are not created with a first state that throws or holds a function', async () => {
    const context = ({ input }: { input: string }) => (input === 'throw' ? fail('no') : { fail });
    const { create, keys } = await serve({ machine: counter({ context }) });
    expect([await create('throw'), await create('')]).toEqual(['threw, no', 'not_storable, no']);
    expect(await keys()).toEqual([]);
  });

  test('with `input` are created by the first event that they accept', async () => {
    const machine = counter({ on: { bad: { actions: throwing } } });
    const { lots, ask, create, keys, outcome } = await serve({
      machine,
      input: (key) => ({ n: key.length }),
    });
    expect([await ask('other'), await ask('bad'), await keys()]).toEqual([
      'no_transition, no',
      'threw, no',
      [],
    ]);
    expect([await ask('add'), await create({ n: 4 }), await create()]).toEqual([
      5,
      'created',
      'exists, no',
    ]);
    expect(await outcome(lots.create('vase'))).toMatchObject({ kind: 'lots', key: 'vase' });
  });

  test('receive the event as their schema has transformed it, including values such as Map and Date', async () => {
    const value = v.pipe(
      v.number(),
      v.transform((ms) => new Map([[1n, new Date(ms)]])),
    );
    const { create, ask } = await serve({
      machine: counter({ on: { echo: { actions: reply((args) => same(args).value) } } }),
      schema: v.strictObject({ type: v.literal('echo'), value }),
    });
    await create();
    expect(await ask('echo', { value: 'x' })).toBe('invalid, no');
    expect(await ask('echo', { value: 7 })).toEqual(new Map([[1n, new Date(7)]]));
  });

  test('answer an ask whose `replyTo` they store with a later reply, with undefined if they drop it, or with their output if they finish', async () => {
    const on = {
      wait: { actions: assign({ waiting: ({ event }) => [event.replyTo] }) },
      wake: {
        actions: reply(
          ({ context }) => Object(context).waiting[0],
          () => 'woken',
        ),
      },
      drop: { actions: assign({ waiting: [] }) },
    };
    const { sim, lots, ask, outcome } = await created({ on, output: 'output' });
    const replies = [];
    for (const type of ['wake', 'drop', 'close']) {
      const waiting = lots.get('vase').ask({ type: 'wait' });
      await sim.advance(500);
      await ask(type);
      replies.push(await outcome(waiting));
    }
    expect(replies).toEqual(['woken', undefined, 'output']);
  });

  test('each get their own copy of a context that is an object literal, and so do their children', async () => {
    const push = [
      assign({ lines: ({ context }) => context.lines.push('line') && context.lines }),
      reply(({ context }) => Object(context).lines.length),
    ];
    const child = counter({ context: { lines: [] }, on: { inner: { actions: push } } });
    const on = { outer: { actions: push }, inner: { actions: sendTo('child', same) } };
    const { lots, create, outcome } = await created(
      { context: { lines: [] }, invoke: { id: 'child', src: 'child' }, on },
      { child },
    );
    await create({}, 'bowl');
    const asks = ['vase', 'bowl'].flatMap((key) =>
      ['outer', 'inner'].map((type) => lots.get(key).ask({ type })),
    );
    expect(await outcome(Promise.all(asks))).toEqual([1, 1, 1, 1]);
  });

  test('get the simulated time from `now()` in the initial context, after a promise and in a delay of a child', async () => {
    const times: number[] = [];
    const note = () => ({ n: times.push(now()) });
    const child = createMachine({ after: { 100: { actions: assign(note) } } });
    const invoke = [
      { id: 'child', src: 'child' },
      { id: 'work', src: 'work', onDone: { actions: assign(note) } },
    ];
    const { sim } = await created(
      { context: note, invoke },
      { child, work: fromPromise(async () => {}) },
    );
    await sim.advance(1_000);
    expect(times.map((time) => Math.round((sim.clock.wallNow() - time) / 10_000))).toEqual([
      0, 0, 0,
    ]);
  });

  test('emit on `snapshots$` from their creation, across a deploy, until they finish or are forgotten, also to subscribers from before the creation', async () => {
    const { sim, lots, create, ask, deploy, outcome } = await serve({ machine: counter() });
    const [vase, bowl] = [follow(lots.get('vase')), follow(lots.get('bowl'))];
    const steps = [
      create,
      () => create({ n: 7 }, 'bowl'),
      () => ask('add'),
      deploy,
      () => ask('add'),
    ];
    for (const step of steps) await step().then(() => sim.advance(3_000));
    const late = follow(lots.get('vase'));
    await sim.advance(1_000);
    await ask('close');
    await outcome(lots.forget('bowl'));
    await sim.advance(1_000);
    expect([vase, late, bowl]).toEqual([
      [0, 1, 2, 2, 'complete'],
      [2, 2, 'complete'],
      [7, 'complete'],
    ]);
  });

  test('are listed by state, in pages', async () => {
    const { sim, lots, create, ask, keys, join } = await created();
    await join('b');
    for (const key of 'gfedcba') await create({}, key);
    await ask('close');
    expect(await keys({ limit: 2 })).toEqual(['a', 'b']);
    expect(await keys({ in: 'open', after: 'e' })).toEqual(['f', 'g']);
    expect(await keys({ in: ['open', 'sold'], after: 'f' })).toEqual(['g', 'vase']);
    expect(await sim.settle(lots.list({ in: 'sold' }))).toMatchObject([
      { key: 'vase', status: 'done', value: 'sold', context: { n: 0 } },
    ]);
    await expect(keys({ in: 'opne' })).rejects.toThrow('opne');
    await expect(keys({ limit: 1_001 })).rejects.toThrow(
      'limit must be a whole number from 1 to 1000',
    );
  });

  test('refuse invalid arguments', async () => {
    const { sim, lots, keys, outcome } = await created();
    const code = 'INVALID_ENTITY_OPTION';
    expect(() => lots.get('')).toThrow(expect.objectContaining({ code }));
    for (const query of [{ in: 5 }, { after: 5 }, { limt: 5 }])
      await expect(keys(query)).rejects.toMatchObject({ code });
    const vase = lots.get('vase');
    await expect(sim.settle(vase.ask({ type: 'add', fail }))).rejects.toMatchObject({
      code: 'NOT_SERIALIZABLE',
      path: 'fail',
    });
    expect(await outcome(vase.ask({ type: 'add' }, { signal: AbortSignal.abort() }))).toBe(
      'cancelled, no',
    );
  });
});
