/** Makes the same mistakes in each kind of call, to a receiver on another node and on the same. */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { reply } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { actorHandler, Client, meshTransport, message, Node } from '../../src/sharding/index.ts';
import { createSimulation } from '../../src/testing/index.ts';

type Call = (data: unknown, options?: object) => unknown;

/** Serves everything on `n2`, and returns the calls of the node `caller`. */
async function openCalls(caller: string) {
  const sim = createSimulation({ seed: 1, nodes: 2 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const [here, there] = [sim.node(caller).cluster, sim.node('n2').cluster];
  const received: unknown[] = [];
  const take = (event: unknown) => received.push(event);
  const machine = createMachine({
    context: ({ input }) => ({ number: input === undefined ? 0 : take(input) }),
    on: { put: { actions: [({ event }) => take(event), reply(() => 'taken')] } },
  });
  const kind = defineKind({ name: 'boxes', machine });
  const transport = meshTransport(there);
  const node = new Node({
    transport,
    numShards: 1,
    handler: actorHandler(() => take, { cacheSize: 1 }),
  });
  void node.run();
  there.actors.behaviors.register('box', machine);
  const served = {
    entities: entities(there, kind),
    rooms: rooms(there, { name: 'boxes', machine }),
  };
  await sim.settle(there.actors.serve('boxes', { put: take }));
  await sim.advance(5_000);

  const isLocal = here === there;
  const service = here.actors.service<{ put(event: unknown): unknown }>('boxes');
  const actor = await sim.settle(
    here.actors.spawn<typeof machine>('box', { on: there.getLocalNodeId() }),
  );
  const keyed = new Client({
    transport: isLocal ? transport : meshTransport(here),
    numShards: 1,
  }).key('a');
  const allRooms = isLocal ? served.rooms : rooms<typeof machine>(here, { name: 'boxes' });
  const allEntities = isLocal ? served.entities : entities<typeof kind>(here, { name: 'boxes' });
  const room = await sim.settle(allRooms.create('a'));
  const entity = await sim.settle(allEntities.create('a'));
  const put = (data: unknown) => ({ type: 'put', data });
  const calls: Record<string, Call> = {
    'service.ask': (data, options) => service.ask('put', put(data), options),
    'actor.ask': (data, options) => actor.ask(put(data), options),
    'actor.send': (data) => actor.send(put(data)),
    'keyed.request': (data, options = {}) =>
      keyed.request(message<object>('put'), { data }, options),
    'keyed.notify': (data, options = {}) =>
      keyed.notify(message<object>('put'), { data }, options as never),
    'room.ask': (data, options) => room.ask(put(data), options),
    'rooms.create': (data, options) => allRooms.create('b', { data }, options),
    'entity.ask': (data, options) => entity.ask(put(data), options),
    'entity.send': (data, options) => entity.send(put(data), options),
    'entity.post': (data, options) => entity.post(put(data), options),
    'entities.create': (data, options) => allEntities.create('b', { data }, options),
  };

  const deadLetters: unknown[] = [];
  here.actors.deadLetters$.subscribe(({ error }) => deadLetters.push(error));
  /** An error counts only if it comes at once. A call that is accepted must arrive. */
  async function outcomeOf(call: Call, ...given: Parameters<Call>): Promise<string> {
    received.length = 0;
    let outcome = 'pending';
    Promise.try(call, ...given).then(
      () => (outcome = 'accepted'),
      (error) => (outcome = textOf(error)),
    );
    await sim.advance(0);
    if (deadLetters.length > 0) return `dead letter: ${textOf(deadLetters.pop())}`;
    if (outcome !== 'pending' && outcome !== 'accepted') return outcome;
    await sim.advance(5_000);
    return outcome === 'accepted' && received.length === 1 ? 'delivered' : 'lost or late';
  }
  return { calls, outcomeOf };
}

function textOf(error: unknown): string {
  return error instanceof Error ? `${error.message} ${textOf(error.cause)}` : '';
}

interface Mistake {
  readonly given: Parameters<Call>;
  /** What the error of each call says. */
  readonly cause: RegExp;
  /** The calls that accept it, as "Mistakes in a call" of the reference states. */
  readonly acceptedBy?: (caller: string) => readonly string[];
}

const MISTAKES: Readonly<Record<string, Mistake>> = {
  'a function': { given: [{ total: () => 42 }], cause: /data\.total is a function/ },
  '2 MB': {
    given: ['x'.repeat(2_000_000)],
    cause: /is larger than `limits\.maxMessageBytes`/,
    acceptedBy: (caller) => [
      ...['keyed.request', 'keyed.notify', 'room.ask', 'rooms.create'],
      ...(caller === 'n1' ? ['entity.post'] : []),
    ],
  },
  '25 MB': { given: ['x'.repeat(25_000_000)], cause: /large|the limit is 4194304/ },
  'a sparse array with a huge index': {
    given: [Object.assign([], { 1234567890: 5 })],
    cause: /is larger than|holds more than 65000 values|Invalid string length/,
  },
  'a getter that throws': {
    given: [
      {
        get owner() {
          throw new Error('the relation is not loaded');
        },
      },
    ],
    cause: /the relation is not loaded/,
  },
  'a misspelt option': {
    given: [1, { timeoutMss: 5 }],
    cause: /unknown option "timeoutMss"/,
    // It has no parameter for options.
    acceptedBy: () => ['actor.send'],
  },
};

const CASES = Object.entries(MISTAKES).flatMap(([name, mistake]) =>
  ['n1', 'n2'].map((caller) => ({ name, caller, mistake })),
);

test.each(CASES)(
  'a call with $name from $caller is refused at once with its cause',
  async ({ caller, mistake }) => {
    const { given, cause, acceptedBy } = mistake;
    const { calls, outcomeOf } = await openCalls(caller);
    for (const [name, call] of Object.entries(calls)) {
      const outcome = await outcomeOf(call, ...given);
      expect
        .soft(outcome, name)
        .toMatch(acceptedBy?.(caller).includes(name) ? /^delivered$/ : cause);
      expect
        .soft(outcome.startsWith('dead letter'), name)
        .toBe(name === 'entity.send' && given.length === 1);
    }
  },
);
