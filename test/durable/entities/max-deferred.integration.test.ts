import { describe, expect, onTestFinished, test } from 'vitest';
import {
  type AnyActorLogic,
  type AnyEventObject,
  assign,
  type MachineContext,
  setup,
} from 'xstate';
import { unservedIn } from '../../../src/durable/admin/unserved.ts';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { defineKind, entities, migrateAll } from '../../../src/durable/index.ts';
import { EnvelopeCodec } from '../../../src/durable/record/envelope.ts';
import type { WriteRequest } from '../../../src/durable/store/entity-store.ts';
import { askEntity, reply, step } from '../../../src/machine.ts';
import type { Clock } from '../../../src/ports.ts';
import { recordOf } from '../../../src/testing/explore/core/decode.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { wrapped } from '../store/changes.ts';
import { fail } from './entity-nodes.ts';

const ask = askEntity as (kind: string, type: string) => AnyActorLogic;
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);
const events = (type: string, from: number, to: number) =>
  range(from, to).map((n) => ({ type, n }));

interface Options {
  readonly maxDeferred?: number | undefined;
  readonly version?: number;
  readonly migrate?: { 1: Record<never, never> };
  readonly forgetAfterMs?: number;
}

function deskKind(clock: Pick<Clock, 'setTimeout'>, options: Options) {
  const defer = ['a', 'b', 'job', 'bad', 'question'];
  const machine = setup({
    types: {} as { context: MachineContext; events: AnyEventObject },
    actors: {
      work: step(() => new Promise<void>((resolve) => clock.setTimeout(resolve, 50)), {
        retries: Number.POSITIVE_INFINITY,
      }),
      question: ask('desks', 'question'),
    },
    actions: {
      log: assign({
        log: ({ context, event }) => [
          ...context.log,
          event.n ?? event.output ?? event.error?.reason ?? 'delay',
        ],
      }),
    },
  }).createMachine({
    context: { log: [] },
    initial: 'shut',
    on: {
      look: { actions: 'log' },
      open: '.open',
      onlyB: '.onlyB',
      deaf: '.deaf',
      timed: '.timed',
      query: '.asking',
      end: '.ended',
    },
    states: {
      shut: { meta: { defer } },
      working: { meta: { defer }, invoke: { src: 'work', onDone: 'open' } },
      onlyB: { meta: { defer }, on: { b: { actions: 'log' } } },
      deaf: {},
      timed: { after: { 1: { actions: 'log' } }, on: { a: { actions: 'log' } } },
      asking: {
        invoke: {
          src: 'question',
          input: { key: 'd' },
          onDone: { actions: 'log' },
          onError: { actions: 'log' },
        },
      },
      open: {
        on: {
          a: { actions: 'log' },
          b: { actions: 'log' },
          job: { target: 'working', actions: 'log' },
          bad: { actions: assign(fail) },
          question: { actions: reply(({ context }) => `after ${context.log.length}`) },
        },
      },
      ended: { type: 'final' },
    },
  });
  return defineKind({ name: 'desks', machine, input: () => undefined, ...options });
}

/** n1 serves, and n2 only asks. */
async function start(first: Options = { maxDeferred: 1_000 }, seed = 1) {
  let options = first;
  const troubles: string[] = [];
  const writes: WriteRequest[] = [];
  const control = { isLost: (_: WriteRequest) => false };
  const sim = createSimulation({
    seed,
    nodes: 2,
    onStart: ({ name, cluster, clock }) => {
      if (name !== 'n1') return;
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.troubled') troubles.push(event.code);
      });
      const open = async (...args: Parameters<typeof sim.store.open>) => {
        const session = await sim.store.open(...args);
        const write = session.write.bind(session);
        session.write = (request) => {
          writes.push(request);
          return control.isLost(request) ? new Promise(() => {}) : write(request);
        };
        return session;
      };
      entities(cluster, deskKind(clock, options), { store: wrapped(sim.store, { open }) });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const { cluster } = sim.node('n2');
  const desks = entities<ReturnType<typeof deskKind>>(cluster, { name: 'desks' });
  const desk = await sim.settle(desks.create('d'));
  const session = await sim.settle(sim.store.open('default', sim.clock));
  const name = { kind: 'desks', key: 'd', shard: shardOf('d'), life: 1, was: null };
  const snapshot = (key = 'd') => sim.settle(desks.get(key).snapshot());
  return {
    sim,
    desks,
    desk,
    session,
    troubles,
    writes,
    control,
    snapshot,
    async post(...all: readonly AnyEventObject[]) {
      for (const event of all) await sim.settle(desk.post(event, { once: event.once }));
      await sim.advance(1_000);
    },
    log: async (key = 'd') => (await snapshot(key))?.context.log,
    async letters() {
      const letters = await sim.settle(desks.deadLetters({ limit: 1_000 }));
      return letters.reverse().map(({ event, reason }) => `${Object(event).n} ${reason}`);
    },
    queues: async () => (await sim.settle(session.waitingKinds())).map(({ kind }) => kind),
    async format() {
      const { body } = await sim.settle(session.read(name));
      return body && new EnvelopeCodec().formatOf(body);
    },
    /** The largest number of deferred and refused events that any written record has contained. */
    mostInRecord() {
      const all = writes.map(({ body }) => (body ? recordOf(body).deferred : undefined));
      return Math.max(...all.map((each) => (each ? each.waiting.length + each.refused.length : 0)));
    },
    async crash(next = options) {
      options = next;
      sim.kill('n1');
      sim.start('n1');
      await sim.advance(6_000);
    },
  };
}

const refused = (from: number, to: number, reason: string) =>
  range(from, to).map((n) => `${n} ${reason}`);

describe('a burst of deferred events', () => {
  test('waits in the store, lets other events pass, and runs in order', async () => {
    const { post, log, snapshot, format, queues, letters, troubles, mostInRecord } = await start();
    await post(...events('a', 0, 100));
    expect([await format(), await queues()]).toEqual([3, []]);
    await post(...events('a', 100, 150), { type: 'look', n: -1 });
    expect([await format(), await queues(), await log()]).toEqual([4, ['desks//a'], [-1]]);
    expect((await snapshot())?.overflow).toEqual({ a: 50 });
    await post({ type: 'open' }, { type: 'look', n: -2 });
    expect(await log()).toEqual([-1, ...range(0, 150), -2]);
    expect([await format(), await queues(), await letters(), troubles]).toEqual([2, [], [], []]);
    expect(await snapshot()).not.toHaveProperty('overflow');
    expect(mostInRecord()).toBe(100);
  });

  test('of several types runs in the order of arrival', async () => {
    const { post, log, mostInRecord } = await start();
    await post(...range(0, 200).map((n) => ({ type: n > 110 && n % 3 === 0 ? 'b' : 'a', n })));
    await post({ type: 'open' });
    expect(await log()).toEqual(range(0, 200));
    expect(mostInRecord()).toBeLessThanOrEqual(116);
  });

  test('of one type does not hold back another type behind it', async () => {
    const { post, log, snapshot } = await start();
    await post(...events('a', 0, 120), ...events('b', 120, 160), { type: 'onlyB' });
    expect([await log(), (await snapshot())?.overflow]).toEqual([range(120, 160), { a: 20 }]);
  });

  test('runs before a timer of the state that ends the deferral', async () => {
    const { post, log } = await start();
    await post(...events('a', 0, 150), { type: 'timed' });
    expect(await log()).toEqual([...range(0, 150), 'delay']);
  });

  test('runs each idempotency key once, and refuses another event with that key', async () => {
    const { post, log, letters, queues } = await start();
    const all = events('a', 0, 140).map((event) => ({ ...event, once: `k${event.n}` }));
    await post(...all, ...all.slice(90), { type: 'a', n: -1, once: 'k139' }, { type: 'open' });
    expect(await log()).toEqual(range(0, 140));
    expect([await letters(), await queues()]).toEqual([['-1 once_conflict'], []]);
  });

  test('goes on after an event that throws', async () => {
    const { post, log, letters } = await start();
    await post(...events('a', 0, 110), { type: 'bad', n: -1 }, ...events('a', 110, 150));
    await post({ type: 'open' });
    expect([await log(), await letters()]).toEqual([range(0, 150), ['-1 threw']]);
  });

  test('of large events moves to the store at 1 MiB, and returns one at a time', async () => {
    const { post, log, snapshot, letters, mostInRecord } = await start();
    const large = (n: number, size: number) => ({ type: 'a', n, text: 'x'.repeat(size) });
    await post(...range(0, 4).map((n) => large(n, 600_000)), large(4, 1_100_000));
    expect((await snapshot())?.overflow).toEqual({ a: 3 });
    await post({ type: 'open' });
    expect([await log(), mostInRecord()]).toEqual([[0, 1, 2, 3], 1]);
    expect(await letters()).toEqual(['4 too_many_deferred']);
  });

  test('answers a request from another entity in its order of arrival', async () => {
    const { sim, desks, post, log, troubles } = await start();
    await post(...events('a', 0, 120));
    await sim.settle(desks.get('asker').post({ type: 'query' }));
    await sim.advance(1_000);
    await post(...events('a', 120, 130), { type: 'open' });
    expect([await log('asker'), troubles]).toEqual([['after 120'], []]);
  });

  test('is not mistaken for a lagging feed or an unserved kind while it waits in the store', async () => {
    const { sim, session, post, troubles } = await start();
    await post(...events('a', 0, 110));
    await sim.advance(120_000);
    expect(await sim.settle(session.feedLag())).toEqual([]);
    expect(await sim.settle(unservedIn(session, (kind) => kind === 'desks'))).toEqual([]);
    expect(troubles).toEqual([]);
  });
});

describe('the `maxDeferred` limit', () => {
  test.for([5, 120])('of %i refuses further posts', async (maxDeferred) => {
    const { sim, desks, post, letters } = await start({ maxDeferred });
    await post(...events('a', 0, maxDeferred + 1));
    expect(await letters()).toEqual([`${maxDeferred} too_many_deferred`]);
    const [letter] = await sim.settle(desks.deadLetters());
    expect(letter?.error).toContain(`and maxDeferred is ${maxDeferred}`);
  });

  test('refuses an ask that would have to be deferred in the store instead of in the record', async () => {
    const { sim, desk, post } = await start();
    await post(...events('a', 0, 101));
    await expect(sim.settle(desk.ask({ type: 'b' }))).rejects.toMatchObject({
      reason: 'too_many_deferred',
      hint: expect.stringContaining('maxDeferred'),
    });
  });

  test('is 100 without the option, and nothing waits in the store', async () => {
    const { post, letters, format, queues } = await start({});
    await post(...events('a', 0, 101));
    expect([await letters(), await format(), await queues()]).toEqual([
      ['100 too_many_deferred'],
      3,
      [],
    ]);
  });
});

describe('deferred events that wait in the store', () => {
  test('without a transition become dead letters, and do not pile up in the record', async () => {
    const { post, letters, queues, mostInRecord } = await start();
    await post(...events('a', 0, 300), { type: 'deaf' });
    expect([await letters(), await queues()]).toEqual([refused(0, 300, 'no_transition'), []]);
    expect(mostInRecord()).toBeLessThanOrEqual(116);
  });

  test('become dead letters before a finished entity expires', async () => {
    const { post, letters, queues, snapshot } = await start({ maxDeferred: 500, forgetAfterMs: 1 });
    await post(...events('a', 0, 400), { type: 'end' });
    expect((await letters()).sort()).toEqual(refused(0, 400, 'finished').sort());
    expect([await queues(), await snapshot()]).toEqual([[], undefined]);
  });

  test('do not reach the entity that replaces a finished one', async () => {
    const { sim, desks, desk, post, log, letters } = await start();
    await post(...events('a', 0, 150));
    await sim.settle(desk.ask({ type: 'end' }));
    await sim.settle(desks.create('d', undefined, { ifExists: 'replaceFinished' }));
    await post({ type: 'open' });
    expect([await log(), await letters()]).toEqual([[], []]);
  });

  test('are deleted by `forget`, and an entity whose request was among them gets the error `forgotten`', async () => {
    const { sim, desks, post, log, letters, queues } = await start();
    await post(...events('a', 0, 400));
    await post(...events('b', 0, 16));
    await sim.settle(desks.get('asker').post({ type: 'query' }));
    await sim.advance(1_000);
    await sim.settle(desks.forget('d'));
    await sim.advance(1_000);
    expect([await queues(), await letters(), await log('asker')]).toEqual([[], [], ['forgotten']]);
  });

  test('are dead letters after an interrupted `forget`, which is reported', async () => {
    const { sim, desks, control, post, log, letters, troubles, crash } = await start();
    await post(...events('a', 0, 110));
    control.isLost = ({ body }) => body === null;
    const forgetting = desks.forget('d');
    await expect(sim.settle(forgetting, { withinMs: 120_000 })).rejects.toThrow();
    await crash();
    await post({ type: 'open' });
    expect([await log(), await letters()]).toEqual([range(0, 100), refused(100, 110, 'forgotten')]);
    expect(troubles).toContain('DEFERRED_MISSING');
  });

  test('of an earlier entity with the key become dead letters', async () => {
    const { sim, session, writes, post, log, letters, crash } = await start();
    await post(...events('a', 0, 105));
    // Delete only the record, as a node would if it could not read the record.
    const { kind, key, shard, life, tag, columns } = writes.at(-1) ?? fail();
    const removal = { kind, key, shard, life, was: tag, tag: 1, body: null, due: null, once: [] };
    expect(await sim.settle(session.write({ ...removal, columns }))).toBe(true);
    await crash();
    await post(...events('a', 200, 310), { type: 'open' });
    expect(await log()).toEqual(range(200, 310));
    expect(await letters()).toEqual(refused(100, 105, 'forgotten'));
  });

  test('survive a migration, and still run after the option is removed', async () => {
    const { sim, post, log, letters, format, crash } = await start();
    await post(...events('a', 0, 130));
    const next = { version: 2, migrate: { 1: {} } };
    await crash(next);
    const report = await sim.settle(migrateAll(deskKind(sim.clock, next), { store: sim.store }));
    expect([report.migrated, await format()]).toEqual([1, 4]);
    await post({ type: 'a', n: -1 }, { type: 'open' });
    expect([await log(), await letters()]).toEqual([range(0, 130), ['-1 too_many_deferred']]);
  });

  test('keep running without a further call if the node crashes between two pages of them', async () => {
    const { sim, session, control, post, queues, log, crash } = await start();
    await post(...events('a', 0, 150));
    control.isLost = ({ queue }) => queue !== undefined;
    await post({ type: 'open' });
    control.isLost = () => false;
    expect(await sim.settle(session.states('desks'))).toEqual(['open']);
    await crash();
    expect(await queues()).toEqual([]);
    expect(await log()).toEqual(range(0, 150));
  });

  test.for([1, 2])(
    'run once and in order despite lost replies and crashes (seed %i)',
    async (seed) => {
      const { sim, post, log, letters, queues, crash } = await start(undefined, seed);
      await post(...range(0, 200).map((n) => ({ type: n % 4 === 0 ? 'a' : 'job', n })));
      await post({ type: 'open' });
      sim.store.degrade({ lostReplies: 0.02, lostRequests: 0.01, lateRequests: 0.01 }, 'n1');
      for (let round = 0; round < 3; round += 1) await crash();
      sim.store.degrade({}, 'n1');
      await sim.advance(60_000);
      expect([await log(), await letters(), await queues()]).toEqual([range(0, 200), [], []]);
    },
  );
});
