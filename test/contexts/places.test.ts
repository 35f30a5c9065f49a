/**
 * Each place where chartmesh calls the application's code, and the `AsyncLocalStorage` context in
 * which it does. The code always enters a context of its own, which no other call may see. Add a
 * row for each new place.
 */
import { lastValueFrom } from 'rxjs';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  type AnyActorLogic,
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  fromCallback,
  fromPromise,
  setup,
  spawnChild,
} from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind, defineQueue, entities, queue } from '../../src/durable/index.ts';
import { validated } from '../../src/index.ts';
import { reply, step, trackPresence } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { Client, keyHandler, meshTransport, Node } from '../../src/sharding/index.ts';
import type { ServerHandler } from '../../src/sharding/requests/transport.ts';
import { expose, type Handler, web } from '../../src/web/index.ts';
import { CALLERS, LONG, type World, worlds } from './world.ts';

type Place = (world: World) => Promise<unknown>;

const startWorld = worlds();
const GO = { type: 'go' };
const NONE = ['none', 'none', 'none'];

const schemaOf = (see: () => unknown) => ({
  '~standard': {
    version: 1 as const,
    vendor: 'test',
    validate: (value: unknown) => see() && { value },
  },
});
const onGo = (go: object) => createMachine({ on: { go } });
const counter = createMachine({
  context: { count: 0, online: [] },
  on: {
    presence: { actions: trackPresence() },
    go: { actions: [assign({ count: ({ context }) => context.count + 1 }), reply(() => 1)] },
  },
});
const invoking = (work: AnyActorLogic, invoke = {}) =>
  setup({ actors: { work } }).createMachine({
    initial: 'idle',
    states: {
      idle: { on: { go: 'busy' } },
      busy: { invoke: { id: 'work', src: 'work', ...invoke }, on: { go: 'idle' } },
    },
  });
const delayed = (actions: () => unknown) =>
  createMachine({
    initial: 'idle',
    states: { idle: { on: { go: 'soon' } }, soon: { after: { 5: { actions } } } },
  });
const oneAtATime = (see: () => unknown) =>
  step(async () => see() && new Promise((resolve) => setTimeout(resolve, 5)), {
    concurrency: 1,
  });

function spawn({ here, there }: World, behavior: unknown) {
  const name = `behavior ${there.actors.behaviors.getNames().length}`;
  there.actors.behaviors.register(name, behavior as never);
  return here.actors.spawn(name, { on: there.getLocalNodeId(), ...LONG });
}

async function callMethod(world: World, method: (input: never, call: never) => unknown) {
  await world.there.actors.serve('shop', { method });
  const shop = world.here.actors.service<{ method(input: 1): unknown }>('shop');
  await shop.waitFor('method');
  await world.asEach(() => shop.ask('method', 1, LONG));
}

async function streamFrom(world: World, method: () => unknown) {
  await world.there.actors.serve('shop', { method });
  const shop = world.here.actors.service('shop');
  await shop.waitFor('method');
  await world.asEach(async () => {
    for await (const _ of shop.stream('method', 1, LONG)) break;
  });
}

async function requestKeys(world: World, handler: ServerHandler) {
  const node = new Node({ transport: meshTransport(world.there), numShards: 2, handler });
  node.run().catch(() => {});
  await node.started;
  const client = new Client({ transport: meshTransport(world.here), numShards: 2 });
  await world.asEach((name) => client.requestKey(name, 'go', '', LONG));
}

interface Keyed {
  create(key: string): Promise<Sendable>;
}
interface Sendable {
  ask(event: object, options: object): Promise<unknown>;
  readonly snapshots$: { subscribe(observer: object): { unsubscribe(): void } };
}
type Engine = (world: World, machine: AnyStateMachine, options?: object) => Keyed;

const entitiesOf: Engine = ({ here, there, store }, machine, options) => {
  const kind = defineKind({ name: 'things', machine, ...options });
  const served = entities(there, kind);
  return (here === there ? served : entities(here, { name: 'things' }, { store })) as never;
};
const roomsOf: Engine = ({ here, there }, machine, options) => {
  const kind = { name: 'things', machine, ...options };
  const served = rooms(there, kind);
  return (here === there ? served : rooms(here, { name: 'things' })) as never;
};
const ENGINES = { 'an entity': entitiesOf, 'a room': roomsOf };

/** Each caller sends `go`: to the same key, or else to the key of its own name. */
async function sendGo(world: World, things: Keyed, key?: string) {
  const refs = new Map<string, Sendable>();
  for (const name of CALLERS) refs.set(name, await things.create(key ?? name));
  await world.asEach((name) =>
    refs
      .get(name)
      ?.ask(GO, LONG)
      .catch(() => {}),
  );
}

/** Sends `go` to a machine for each caller. */
async function sendToMachines(world: World, machine: AnyStateMachine, times = 1) {
  const refs = await Promise.all(CALLERS.map(() => spawn(world, machine)));
  for (let sent = 0; sent < times; sent += 1) {
    await world.asEach((name) => refs[CALLERS.indexOf(name)]?.send(GO as never));
  }
}

const server = (functions: object) => ({
  init: () => 0,
  handleCall: () => [0, 0],
  handleCast: () => 0,
  ...functions,
});
const asked = async (world: World, behavior: unknown) => {
  const ref = await spawn(world, behavior);
  await world.asEach(() => ref.ask(GO as never, LONG));
};
const sent = async (world: World, behavior: unknown) => {
  const ref = await spawn(world, behavior);
  await world.asEach(() => ref.send(GO as never));
};

const WITHOUT_CONTEXT: Record<string, Place> = {
  'a method': (w) => callMethod(w, w.see),
  'the schema of a method': (w) =>
    callMethod(
      w,
      validated(schemaOf(w.see) as never, () => 1),
    ),
  'a method that streams': (w) =>
    streamFrom(w, async function* () {
      yield w.see();
    }),
  'the cleanup of a method whose reader has left': (w) =>
    streamFrom(w, async function* () {
      try {
        for (let count = 0; count < 10_000; count += 1) yield count;
      } finally {
        w.see();
      }
    }),
  'a function that is asked': (w) => asked(w, w.see),
  'a function that is sent a message': (w) => sent(w, w.see),
  '`handleCall`': (w) => asked(w, server({ handleCall: async () => [w.see(), 0] })),
  '`handleCast`': (w) => sent(w, server({ handleCast: w.see })),
  '`init`': (w) => w.asEach(() => spawn(w, server({ init: w.see }))),
  'the start of a machine': (w) => w.asEach(() => spawn(w, createMachine({ entry: w.see }))),
  'an action of an actor': (w) => sent(w, onGo({ actions: w.see })),
  'a promise of an actor': (w) => sendToMachines(w, invoking(fromPromise(async () => w.see()))),
  'a delay of an actor': (w) => sendToMachines(w, delayed(w.see)),
  'a step of an actor that waits for another': (w) =>
    sendToMachines(w, invoking(oneAtATime(w.see))),
  'the start of a singleton': (w) =>
    w.asEach((name) => {
      w.there.actors.behaviors.register(name, createMachine({ entry: w.see }));
      return void w.there.actors.singleton(name, { handOver: false });
    }),
  'a subscriber of an actor': async (w) => {
    const refs = await Promise.all(CALLERS.map(() => spawn(w, counter)));
    await w.asEach((name) => refs[CALLERS.indexOf(name)]?.snapshots$.subscribe(w.see));
  },
  'a monitor of an actor that stops': async (w) => {
    const ref = await spawn(w, w.see);
    await w.asEach(() => w.here.actors.monitor(ref, w.see));
    await ref.stop();
  },
  'a subscriber of a topic': async (w) => {
    w.there.topic('news').messages$.subscribe(w.see);
    await w.asEach((name) => w.here.topic('news').publish(name));
  },
  'a subscriber of a group': async (w) => {
    const ref = await spawn(w, w.see);
    for (const name of CALLERS) {
      w.here.actors.group(name).members$.subscribe((members) => members.length > 0 && w.see());
    }
    await w.asEach((name) => w.here.actors.group(name).join(ref));
  },
  'a keyed handler': (w) => requestKeys(w, () => String(w.see())),
  'the creation of a key': (w) =>
    requestKeys(
      w,
      keyHandler(() => w.see() && (() => '')),
    ),
  'a deferred event of an entity': async (w) => {
    const machine = createMachine({
      initial: 'closed',
      states: {
        closed: { meta: { defer: ['go'] }, on: { open: 'open' } },
        open: { on: { go: { actions: assign(() => ({ seen: w.see() })) } } },
      },
    });
    const thing = await entitiesOf(w, machine).create('k');
    await Promise.all([w.asEach(() => thing.ask(GO, LONG)), thing.ask({ type: 'open' }, LONG)]);
  },
  'the items of one key of a queue': (w) => {
    const served = queue(w.there, defineQueue({ name: 'items', run: w.see }));
    const items =
      w.here === w.there ? served : queue(w.here, { name: 'items' }, { store: w.store });
    return w.asEach((name) => items.add(name, { key: 'a' }));
  },
  'the schema of a queue': (w) => {
    const items = queue(
      w.there,
      defineQueue({ name: 'items', schema: schemaOf(w.see) as never, run() {} }),
    );
    return w.asEach((name) => items.add(name, { key: 'a' }));
  },
  'the steps of one entity': (w) => {
    const actors = { work: step(async () => w.see()) };
    const machine = setup({ actors }).createMachine({
      on: { go: { actions: spawnChild('work') } },
    });
    return sendGo(w, entitiesOf(w, machine), 'k');
  },
  'the delays of one entity': (w) => {
    const actions = assign(() => ({ seen: w.see() }));
    const machine = createMachine({ after: { 1: { actions }, 2: { actions }, 3: { actions } } });
    return entitiesOf(w, machine).create('k');
  },
  'an index of a kind': async (w) => {
    const thing = await entitiesOf(w, counter, { index: { isSeen: w.see } }).create('k');
    await w.asEach(() => thing.ask(GO, LONG));
    await thing.ask(GO, LONG);
  },
  'the handler of a feed': async (w) => {
    const things = entitiesOf(w, counter, { feeds: ['all'] });
    const kind = defineKind({ name: 'things', machine: counter, feeds: ['all'] });
    const served = w.here === w.there ? things : entities(w.there, kind);
    Object(served).feed('all', w.see);
    await sendGo(w, things);
  },
};

for (const [name, engine] of Object.entries(ENGINES)) {
  const send = (w: World, machine: AnyStateMachine, key?: string, options?: object) =>
    sendGo(w, engine(w, machine, options), key);
  Object.assign(WITHOUT_CONTEXT, {
    [`the schema of ${name}`]: (w) => send(w, counter, 'k', { schema: schemaOf(w.see) }),
    [`a guard of ${name}`]: (w) =>
      send(w, onGo({ guard: w.see, actions: assign({ isSeen: true }) }), 'k'),
    [`an \`assign\` of ${name}`]: (w) => send(w, onGo({ actions: assign({ is: w.see }) }), 'k'),
    [`an action of ${name}`]: (w) => send(w, onGo({ actions: [w.see, reply(() => 1)] }), 'k'),
    [`the start of ${name}`]: (w) => {
      const things = engine(w, createMachine({ entry: w.see }));
      return w.asEach((key) => things.create(key));
    },
    [`a callback of ${name}`]: (w) => send(w, invoking(fromCallback(() => void w.see()))),
    [`a delay of ${name}`]: (w) => send(w, delayed(w.see)),
    [`a step of ${name} that waits for another`]: (w) => send(w, invoking(oneAtATime(w.see))),
  } satisfies Record<string, Place>);
}

/** Opens a page for each caller in its own context, and changes the state once all are shown. */
async function watchPages(w: World, engine: Engine, rules: object, machine = counter) {
  // `expose` needs the machine, which only the handle of a serving node has.
  const things = engine({ ...w, here: w.there } as World, machine);
  const thing = await things.create('k');
  const all = { read: () => true, view: Object, events: { go: null }, send: () => true, ...rules };
  const api = web({
    caller: ({ headers }) => ({ id: headers.get('user') ?? '' }),
    kinds: { things: expose(things as never, all as never) },
  });
  const shown = new Set<string>();
  const pages = await w.asEach((user) => {
    const fetch = (url: unknown, init: unknown) =>
      w.users.run(user, () => api(new Request(url as string, init as RequestInit)));
    const page = connect<Handler>('http://127.0.0.1', { fetch, headers: () => ({ user }) }).entity(
      'things',
      'k',
    );
    const watch = page.subscribe(({ status }) => status === 'active' && shown.add(user));
    onTestFinished(() => watch.unsubscribe());
    return page;
  });
  onTestFinished(() => api.close());
  await expect.poll(() => shown.size, { interval: 5 }).toBe(3);
  w.seen.length = 0;
  await thing.ask(GO, LONG);
  return pages;
}

/** A rule that calls `see` only for each caller's first state after the change. */
function onceChanged(see: () => true) {
  const ids = new Set<string>();
  return ({ caller: { id }, context }: { caller: { id: string }; context: { count: number } }) =>
    context.count === 0 || ids.has(id) || (ids.add(id) && see());
}

const IN_OWN_CONTEXT: Record<string, Place> = {
  'a subscriber of an entity': async (w) => {
    const thing = await entitiesOf(w, counter).create('k');
    await w.asEach(() => thing.snapshots$.subscribe({ next: w.see }));
    await w.stores();
    w.seen.length = 0;
    await thing.ask(GO, LONG);
  },
  'a monitor of an entity': async (w) => {
    const states = { open: { on: { go: 'done' } }, done: { type: 'final' as const } };
    const thing = await entitiesOf(w, createMachine({ initial: 'open', states })).create('k');
    await w.asEach(() => w.here.actors.monitor(thing as never, w.see));
    await thing.ask(GO, LONG);
  },
  'a step of a plain actor that waits for another': async (w) => {
    const machine = invoking(oneAtATime(w.see));
    // The actor runs in the calling code, so it would change the context that `asEach` checks.
    for (const name of CALLERS) w.users.run(name, () => createActor(machine).start().send(GO));
  },
};

for (const [name, engine] of Object.entries(ENGINES)) {
  const posted = async (w: World, rules: object, post: (page: never) => Promise<unknown>) => {
    const pages = await watchPages(w, engine, rules);
    await Promise.allSettled(pages.map((page) => post(page as never)));
  };
  const ask = (page: { ask(event: object): Promise<unknown> }) => page.ask(GO);
  Object.assign(IN_OWN_CONTEXT, {
    [`the rule \`read\` of ${name}`]: (w) => watchPages(w, engine, { read: onceChanged(w.see) }),
    [`the rule \`present\` of ${name}`]: (w) =>
      watchPages(w, engine, { present: onceChanged(w.see) }),
    [`the rule \`view\` of ${name}`]: (w) => watchPages(w, engine, { view: () => [w.see()] }),
    [`the rule \`send\` of ${name}`]: (w) => watchPages(w, engine, { send: w.see }),
    [`the rule \`answers\` of ${name}`]: (w) => posted(w, { answers: { go: w.see } }, ask),
    [`the rule \`create\` of ${name}`]: (w) =>
      posted(
        w,
        { create: { schema: null, allow: w.see, input: () => ({}) } },
        (page: { create(): Promise<unknown> }) => page.create(),
      ),
  } satisfies Record<string, Place>);
}

describe.each([
  ['on the same node', false],
  ['on another node', true],
])('with callers %s', (_, isRemote) => {
  test.each(Object.entries(WITHOUT_CONTEXT))('%s starts without a context', async (_, place) => {
    const world = await startWorld(isRemote);
    await place(world);
    expect(await world.stores()).toEqual(NONE);
  });

  test.each(Object.entries(IN_OWN_CONTEXT))('%s runs in its caller’s context', async (_, place) => {
    const world = await startWorld(isRemote);
    await place(world);
    expect(await world.stores()).toEqual(CALLERS);
  });
});

/** Each row makes three reports. */
const REPORTS: Record<string, Place> = {
  '`nodeUp$`': async (w) => {
    w.there.nodeUp$.subscribe(w.see);
    for (const name of CALLERS) await w.join(name);
  },
  '`onNodeUp` and `onNodeDown` for one link': async (w) => {
    w.there.onNodeUp(w.see);
    w.there.onNodeDown(w.see);
    for (const name of ['ann', 'bob']) await (await w.join(name)).stop();
  },
  '`connectedNodes$`': async (w) => {
    w.there.connectedNodes$.subscribe((nodes) => nodes.length > 0 && w.see());
    for (const name of CALLERS) await w.join(name);
  },
  '`status$`': async (w) => {
    w.there.status$.subscribe((status) => status !== 'running' && w.see());
    await w.there.stop();
    await w.there.start({ nodeName: 'there', host: '127.0.0.1', port: 0 });
  },
  '`events$`': async (w) => {
    w.there.events$.subscribe(w.see);
    for (const name of ['ann', 'bob']) await (await w.join(name)).stop();
  },
  'the logger': async (w) => {
    const logger = { debug: w.see, info: w.see, warn: w.see, error: w.see };
    await (await w.join('ann', { logger })).stop();
  },
  'the option `inspect`': (w) => w.join('ann', { inspect: w.see }),
  '`attachInspector`': async (w) => w.there.attachInspector(w.see) && w.join('ann'),
  '`deadLetters$`': async (w) => {
    const ref = await spawn(w, () => 1);
    await ref.stop();
    w.there.actors.deadLetters$.subscribe(w.see);
    for (const _ of CALLERS) ref.send(1 as never);
  },
  'the monitors of a lost node': async (w) => {
    w.here = await w.join('here');
    const ref = await spawn(w, () => 1);
    for (const _ of CALLERS) w.here.actors.monitor(ref, w.see);
    await w.there.stop();
  },
  'the subscribers of a lost node': async (w) => {
    w.here = await w.join('here');
    const ref = await spawn(w, counter);
    const states = CALLERS.map(() => lastValueFrom(ref.snapshots$).catch(() => {}));
    for (const _ of CALLERS) ref.snapshots$.subscribe({ error: w.see, complete: w.see });
    await ref.ask(GO as never, LONG);
    await Promise.all([w.there.stop(), ...states]);
  },
  '`terminate` in a stop': async (w) => {
    for (const _ of CALLERS) await spawn(w, server({ terminate: w.see }));
    await w.there.stop();
  },
  'the cleanup of a callback in a stop': async (w) => {
    await sendToMachines(w, invoking(fromCallback(() => () => void w.see())));
    await spawn(w, counter);
    await w.there.stop();
  },
};

test.each(Object.entries(REPORTS))('a context that %s enters ends with it', async (_, place) => {
  const world = await startWorld(false);
  await place(world);
  await world.stores();
  expect([...world.seen, world.users.getStore()]).not.toContain('leaked');
});

test.each(Object.entries(ENGINES))(
  'the guards behind `can` of %s run without the context of a page, since pages share the result',
  async (_, engine) => {
    const world = await startWorld(false);
    const guard = () => world.seen.push(world.users.getStore() ?? 'none') > 0;
    const actions = [assign({ at: () => world.seen.length }), reply(() => 1)];
    await watchPages(world, engine, {}, onGo({ guard, actions }) as never);
    expect(await world.stores(2)).toEqual(['none', 'none']);
  },
);
