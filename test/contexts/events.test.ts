/** The code of one event shares an `AsyncLocalStorage` context, and no other event sees it. */
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { assign, createMachine, fromCallback, setup } from 'xstate';
import { consoleHandler } from '../../src/console/index.ts';
import { EffectQueue } from '../../src/durable/executor/effect-queue.ts';
import type { Effect } from '../../src/durable/executor/logic/effects.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { limit, step } from '../../src/machine.ts';
import { expose, web } from '../../src/web/index.ts';
import { CALLERS, LONG, worlds } from './world.ts';

const startWorld = worlds();

type Event = { type: string; user?: string | undefined };

test.each(['schema', 'guard', 'assign', 'action'])(
  'the store that the %s of an entity enters reaches the last action of that event only',
  async (part) => {
    const world = await startWorld(false);
    const { there, users, seen } = world;
    const enter = (name: string, { user }: Event) => {
      if (name === part && user) users.enterWith(user);
      return true;
    };
    const validate = (value: unknown) => enter('schema', value as Event) && { value };
    const machine = createMachine({
      types: { events: {} as Event },
      on: {
        go: {
          guard: ({ event }) => enter('guard', event),
          actions: [
            assign(({ event }) => ({ isEntered: enter('assign', event) })),
            ({ event }) => enter('action', event),
            () => seen.push(users.getStore() ?? 'none'),
          ],
        },
      },
    });
    const schema = { '~standard': { version: 1, vendor: 'test', validate } } as never;
    const thing = await entities(there, defineKind({ name: 'things', machine, schema })).create(
      'k',
    );
    const senders = [undefined, 'ann', undefined, 'bob', undefined];
    await Promise.all(senders.map((user) => thing.ask({ type: 'go', user }, LONG)));
    await world.stores(5);
    expect(seen).toEqual(['none', 'ann', 'none', 'bob', 'none']);
  },
);

test('the store that an event enters reaches its step, the result of that step, and the next step', async () => {
  const world = await startWorld(false);
  const note = () => void world.seen.push(world.users.getStore() ?? 'none');
  const machine = setup({
    types: { events: {} as Event },
    actors: { work: step(async () => note()) },
  }).createMachine({
    initial: 'idle',
    states: {
      idle: {
        on: {
          go: { target: 'one', actions: ({ event }) => world.users.enterWith(`${event.user}`) },
        },
      },
      one: { invoke: { id: 'one', src: 'work', onDone: { target: 'two', actions: note } } },
      two: { invoke: { id: 'two', src: 'work' } },
    },
  });
  const things = entities(world.there, defineKind({ name: 'things', machine }));
  await Promise.all(
    CALLERS.map(async (user) => (await things.create(user)).ask({ type: 'go', user }, LONG)),
  );
  expect((await world.stores(9)).join(' ')).toBe('ann ann ann bob bob bob cid cid cid');
});

test('after a restore, only the pending actions of one transition share a store', async () => {
  const world = await startWorld(false);
  const queue = new EffectQueue(() => {});
  const effects = [1, 1, 2, null, null].map(
    (transition) => ({ transition, kind: 'other', run: world.see, store: () => null }) as never,
  );
  world.users.run('ann', () => {
    queue.repeat(effects satisfies Effect[]);
    queue.take();
    queue.run();
  });
  expect(world.seen).toEqual(['none', 'leaked', 'none', 'none', 'none']);
});

test('the subscribers of one message of a topic share a store', async () => {
  const world = await startWorld(false);
  const topic = world.there.topic('news');
  topic.messages$.subscribe(world.see);
  topic.messages$.subscribe(world.see);
  await world.asEach((name) => topic.publish(name));
  await world.stores(6);
  expect(world.seen).toEqual(['none', 'leaked', 'none', 'leaked', 'none', 'leaked']);
});

test('a subscriber of `status$` sees the store of the code that stops the node', async () => {
  const world = await startWorld(false);
  world.there.status$.subscribe((status) => status === 'stopping' && world.see());
  await world.users.run('ann', () => world.there.stop());
  expect(world.seen).toEqual(['ann']);
});

test('the actions and steps of a callback’s event share a store, but not that of the code that emits it', async () => {
  const world = await startWorld(false);
  const listeners: (() => void)[] = [];
  const machine = setup({
    actors: {
      bus: fromCallback(({ sendBack }) => void listeners.push(() => sendBack({ type: 'go' }))),
      work: step(async () => world.see()),
    },
  }).createMachine({
    invoke: { id: 'bus', src: 'bus' },
    initial: 'idle',
    states: {
      idle: { on: { go: { target: 'busy', actions: world.see } } },
      busy: { invoke: { id: 'work', src: 'work' } },
    },
  });
  await entities(world.there, defineKind({ name: 'things', machine })).create('k');
  await expect.poll(() => listeners).toHaveLength(1);
  world.users.run('ann', () => listeners[0]?.());
  await world.stores(2);
  expect(world.seen).toEqual(['none', 'leaked']);
});

test('a store that `caller` or `user` enters does not stay with the server’s connection', async () => {
  const world = await startWorld(false);
  const nobody = () => void world.see();
  const things = entities(world.there, defineKind({ name: 'things', machine: createMachine({}) }));
  const kinds = { things: expose(things, { read: () => true, view: () => ({}) }) };
  const api = web({ caller: nobody, kinds });
  const ops = consoleHandler(world.there, { basePath: '/ops', user: nobody });
  const headers = { 'content-type': 'application/json' };
  const request = (path: string) =>
    new Request(`http://127.0.0.1${path}`, { method: 'POST', headers, body: '{}' });
  const replies = world.users.run('connection', () => [
    api(request('/watch')),
    api.read(request('/'), 'things', 'k'),
    ops(request('/ops')),
    api(request('/watch')),
  ]);
  await Promise.all(replies);
  expect(world.seen).toEqual(Array(4).fill('connection'));
});

test('after a restart, the `group` of a queued job does not see the store of another job', async () => {
  const world = await startWorld(false);
  const group = () => String(world.see());
  const run = ({ signal }: { signal: AbortSignal }) => once(signal, 'abort');
  const work = step(run, { timeoutMs: 100, limit: limit('one', { perNode: 1 }), group });
  const machine = setup({ actors: { work } }).createMachine({ invoke: { id: 'w', src: 'work' } });
  const kind = defineKind({ name: 'jobs', machine });
  const jobs = entities(world.there, kind);
  await Promise.all(Array.from({ length: 40 }, (_, key) => jobs.create(`${key}`)));
  await world.there.stop();
  world.seen.length = 0;
  entities(await world.node('next'), kind);
  expect(new Set(await world.stores(20))).toEqual(new Set(['none']));
});
