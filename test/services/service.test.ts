import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import {
  createCluster,
  reply,
  type ServiceCall,
  ServiceError,
  validated,
} from '../../src/index.ts';
import { rooms } from '../../src/rooms/index.ts';
import { fail, hang, simulated } from './simulated.ts';

describe('routing', () => {
  test('a call goes only to the replicas that have its method', async () => {
    const { on, outcome, tally, users } = await simulated(3);
    await outcome(on(2).serve('users', { get: () => 'old' }));
    await outcome(on(3).serve('users', { get: () => 'new', list: () => 'new' }));
    expect(await tally(6, () => users.ask('get'))).toEqual({ old: 3, new: 3 });
    expect(await tally(6, () => users.ask('list'))).toEqual({ new: 6 });
  });

  test('the first calls of different methods do not all go to one replica', async () => {
    const { on, outcome, tally, users } = await simulated(2);
    for (const n of [1, 2])
      await outcome(on(n).serve('users', { ...Array(16).fill(() => n) } as object));
    expect(Object.keys(await tally(16, (index) => users.ask(`${index}`), 0))).toEqual(['1', '2']);
  });

  test('a key chooses the same replica for all methods, also after a reload', async () => {
    const { on, outcome, users } = await simulated(3);
    const serve = (n: number) => outcome(on(n).serve('users', { get: () => n, list: () => n }));
    const owners = (method: string) =>
      outcome(Promise.all([...'abcdefghijkl'].map((key) => users.ask(method, 0, { by: { key } }))));
    for (const n of [2, 3]) await serve(n);
    const before = await owners('get');
    await serve(2);
    expect(new Set(before)).toEqual(new Set([2, 3]));
    expect(await owners('list')).toEqual(before);
  });

  test("`by: 'leastPending'` counts the pending calls of all methods", async () => {
    const { on, outcome, tally, users } = await simulated(3);
    await outcome(on(2).serve('users', { get: () => 'loaded', hang }));
    await outcome(on(3).serve('users', { get: () => 'free' }));
    users.ask('hang').catch(() => {});
    expect(await tally(4, () => users.ask('get', 0, { by: 'leastPending' }))).toEqual({ free: 4 });
  });

  test('a service shares no members with groups or services of similar names', async () => {
    const { on, outcome, sim, tally, users } = await simulated(1);
    await outcome(on(1).serve('users', { 'get.all': () => 'users' }));
    await outcome(on(1).serve('users.get', { all: () => 'other' }));
    on(1).behaviors.register('plain', () => 'group');
    await outcome(
      on(1)
        .group('users.get.all')
        .join(await sim.settle(on(1).spawn('plain'))),
    );
    expect(await tally(3, () => users.ask('get.all'))).toEqual({ users: 3 });
    expect(on(1).groups()).toMatchObject([{ name: 'users.get.all', members: { length: 1 } }]);
  });
});

describe('the argument `call`', () => {
  test.each([
    ['as it is', (call: ServiceCall) => call],
    ['in a spread', (call: ServiceCall) => ({ ...call, by: { key: 'k' } })],
  ])('carries `meta`, the remaining time and the signal to a nested call, %s', async (_, pass) => {
    const { on, outcome, pause, sim, users } = await simulated(2);
    const seen: ServiceCall[] = [];
    const inner = (_: unknown, call: ServiceCall) => seen.push({ ...call }) && hang();
    const get = (_: unknown, call: ServiceCall) =>
      pause(1_000).then(() => users.ask('inner', 0, pass(call)));
    await outcome(on(2).serve('users', { get, inner }));
    const controller = new AbortController();
    const { signal } = controller;
    users.ask('get', 0, { meta: { user: 'ann' }, timeoutMs: 9_000, signal }).catch(() => {});
    await sim.advance(2_000);
    expect(seen).toMatchObject([{ meta: { user: 'ann' }, timeoutMs: expect.closeTo(8_000, -1) }]);
    expect(seen[0]?.signal.aborted).toBe(false);
    controller.abort();
    await sim.advance(100);
    expect(seen[0]?.signal.aborted).toBe(true);
  });

  test('is accepted by actors, groups, singletons, rooms and entities, unlike a lone `meta`', async () => {
    const { on, outcome, sim, users } = await simulated(1);
    const { cluster } = sim.node('n1');
    const machine = createMachine({ on: { ping: { actions: reply(() => 'pong') } } });
    on(1).behaviors.register('m', machine);
    const ref = await sim.settle(on(1).spawn('m'));
    await outcome(on(1).group('g').join(ref));
    const games = rooms(cluster, { name: 'games', machine });
    const orders = entities(cluster, defineKind({ name: 'orders', machine }));
    const ping = { type: 'ping' };
    const get = async (_: unknown, call: ServiceCall) => [
      await ref.ask(ping, call),
      await on(1).group('g').ask(ping, call),
      await (await on(1).singleton('m', { handOver: false })).ask(ping, call),
      await (await games.create('g', undefined, call)).ask(ping, call),
      await (await orders.create('o', undefined, call)).ask(ping, { ...call, once: '1' }),
    ];
    await outcome(on(1).serve('users', { get }));
    expect(await outcome(users.ask('get', 0, { timeoutMs: 30_000 }))).toEqual(
      Array(5).fill('pong'),
    );
    expect((await outcome(ref.ask(ping, { meta: {} } as never))).message).toContain(
      'unknown option "meta"',
    );
  });
});

describe('errors', () => {
  test('a `ServiceError` keeps its code, message and data through a nested call, and is not reported', async () => {
    const { eventsOn, on, outcome, users } = await simulated(2);
    const reports = eventsOn(2, 'service.threw');
    const inner = () => Promise.reject(new ServiceError(404, 'no such user', { id: 7 }));
    await outcome(on(2).serve('users', { get: () => users.ask('inner'), inner }));
    const error = await outcome(users.ask('get'));
    expect(error).toMatchObject({ code: 404, message: 'no such user', data: { id: 7 } });
    expect([ServiceError.is(error), reports]).toEqual([true, []]);
  });

  test('`ServiceError.is` accepts the error of another copy, but the `is` of a subclass only its own', () => {
    class NotFound extends ServiceError {}
    const foreign = Object.assign(new Error(), { [Symbol.for('chartmesh.ServiceError')]: true });
    const errors = [foreign, new NotFound(404, ''), new ServiceError(404, ''), new Error(), null];
    expect(errors.map((error) => ServiceError.is(error))).toEqual([true, true, true, false, false]);
    expect(errors.map((error) => NotFound.is(error))).toEqual([false, true, false, false, false]);
  });

  test('a `ServiceError` refuses a message before its code', () => {
    expect(() => new ServiceError('gone', 404 as never)).toThrow('takes a code and then a message');
  });

  test('another exception is an `AskError` with the method and the caller, and is reported with its line', async () => {
    const { eventsOn, on, outcome, users } = await simulated(2);
    const reports = eventsOn(2, 'service.threw');
    await outcome(on(2).serve('users', { get: fail }));
    const showProfile = async () => await users.ask('get');
    expect(await outcome(showProfile())).toMatchObject({
      ...{ name: 'AskError', reason: 'failed', delivered: 'yes' },
      cause: { message: 'the pool is closed' },
      message: expect.stringContaining('in `error.cause`. The log of that node shows the file'),
      stack: expect.stringMatching(/The call of users\.get on n2@.*showProfile/s),
    });
    expect(reports).toMatchObject([
      { method: 'get', location: expect.stringMatching(/simulated\.ts:\d+/) },
    ]);
  });

  test('only the message and the code of a thrown plain object reach the caller', async () => {
    const { on, outcome, users } = await simulated(1);
    await outcome(
      on(1).serve('users', {
        get: () => Promise.reject({ message: 'no', code: '23505', token: 't' }),
      }),
    );
    const { cause } = await outcome(users.ask('get'));
    expect([cause.message, cause.code, cause.token]).toEqual(['no', '23505', undefined]);
  });

  test('the cause that the caller gets keeps its name and code, but hides the secrets of the request', async () => {
    const { on, outcome, users } = await simulated(1);
    const error = new RangeError('fig-0815-lime is bad', {
      cause: { message: 'plum-4711', key: 'k' },
    });
    await outcome(
      on(1).serve('users', { get: () => Promise.reject(Object.assign(error, { code: 'E1' })) }),
    );
    const meta = { authorization: 'Bearer fig-0815-lime' };
    const { cause } = await outcome(users.ask('get', { password: 'plum-4711' }, { meta }));
    expect(cause).toMatchObject({ name: 'RangeError', code: 'E1', message: '[hidden] is bad' });
    expect([cause.cause.message, cause.cause.key]).toEqual(['[hidden]', undefined]);
  });

  test('a result that has the form of an encoded error arrives as data', async () => {
    const { on, outcome, users } = await simulated(1);
    await outcome(on(1).serve('users', { echo: (input) => input }));
    const input = { 'chartmesh.envelope': true, error: { code: 403, message: 'no' } };
    expect(await outcome(users.ask('echo', input))).toEqual(input);
  });

  test('a reply that cannot be serialized fails the call, and is reported on the replica', async () => {
    const { eventsOn, on, outcome, users } = await simulated(2);
    const reports = eventsOn(2, 'service.threw');
    await outcome(on(2).serve('users', { get: async () => ({ row: new (class Row {})() }) }));
    expect(await outcome(users.ask('get'))).toMatchObject({ reason: 'not_serializable' });
    expect(reports).toMatchObject([{ method: 'get', error: { path: 'row' } }]);
  });

  test.each([
    [
      'user',
      'get',
      {},
      'EMPTY_GROUP',
      'The service "user" has no replica for the method "get"; did you mean "users"?',
    ],
    [
      'users',
      'gte',
      {},
      'EMPTY_GROUP',
      'No replica of the service "users" has the method "gte"; did you mean "get"?',
    ],
    ['users', 'constructor', {}, 'EMPTY_GROUP', 'has the method "constructor"'],
    ['users', '', {}, 'INVALID_ARGUMENT', 'the name of a method must be'],
    ['users', 'get', { timeout: 5 }, 'INVALID_ARGUMENT', 'did you mean "timeoutMs"?'],
    ['users', 'get', { by: 'healthy' }, 'INVALID_ARGUMENT', 'by must be'],
    ['users', 'get', { meta: 'ann' }, 'INVALID_ARGUMENT', 'meta must be a plain object, got "ann"'],
    ['users', 'get', { meta: { log: fail } }, 'NOT_SERIALIZABLE', 'cannot be sent: meta.log'],
  ])('a call of %s.%s with %j fails with %s', async (name, method, options, code, text) => {
    const { on, outcome } = await simulated(1);
    await outcome(on(1).serve('users', { get: () => 1 }));
    const error = await outcome(
      on(1)
        .service(name)
        .ask(method, 0, options as never),
    );
    expect(error).toMatchObject({ code, delivered: 'no', message: expect.stringContaining(text) });
  });

  test('the suggested name follows the services as they come and go', async () => {
    const { on, outcome, users } = await simulated(1);
    const suggestion = async () => (await outcome(users.ask('gte'))).message.match(/did.*\?/)?.[0];
    expect(await suggestion()).toBeUndefined();
    const replica = await outcome(on(1).serve('user', { get: () => 1 }));
    expect([await suggestion(), await suggestion()]).toEqual(Array(2).fill('did you mean "user"?'));
    await outcome(replica.stop());
    expect(await suggestion()).toBeUndefined();
    await outcome(on(1).serve('users', { get: () => 1 }));
    expect(await suggestion()).toBe('did you mean "get"?');
  });

  test('a call before the start of the node fails with `ClusterNotStartedError`', async () => {
    await expect(createCluster().actors.service('users').ask('get')).rejects.toMatchObject({
      code: 'CLUSTER_NOT_STARTED',
    });
  });
});

describe('`waitFor`', () => {
  test('resolves once a replica has the method, and names the method after its timeout', async () => {
    const { on, outcome, users } = await simulated(2);
    const waits = [users.waitFor('get'), users.waitFor('list', { timeoutMs: 700 }).catch(String)];
    await outcome(on(2).serve('users', { get: () => 1 }));
    expect(await outcome(Promise.all(waits))).toEqual([
      undefined,
      'EmptyGroupError: No replica of the service "users" has the method "list" after 700 ms',
    ]);
  });

  test('warns once after 15 seconds, unless the replica has appeared', async () => {
    const { eventsOn, on, outcome, users } = await simulated(1);
    const warnings = eventsOn(1, 'warning');
    const waits = Promise.allSettled([users.waitFor('get'), users.waitFor('list')]);
    await outcome(on(1).serve('users', { get: () => 1 }));
    await outcome(waits);
    expect(warnings).toMatchObject([
      { code: 'CHARTMESH_NO_REPLICA', message: expect.stringContaining('"list" after 15000 ms') },
    ]);
  });

  test('rejects when its signal is aborted, and when the node stops', async () => {
    const { outcome, sim, users } = await simulated(1);
    expect(await outcome(users.waitFor('get', { signal: AbortSignal.abort('enough') }))).toBe(
      'enough',
    );
    const waiting = users.waitFor('get').catch(({ code }) => code);
    await sim.advance(10);
    await outcome(sim.node('n1').cluster.stop());
    expect(await waiting).toBe('CLUSTER_NOT_STARTED');
  });
});

describe('`validated`', () => {
  const call = { meta: {}, signal: new AbortController().signal, timeoutMs: 1_000 };

  test("passes the schema's output to the function", async () => {
    const method = validated(v.object({ page: v.optional(v.number(), 1) }), (input) => input);
    expect(await method({ isAdmin: true } as never, call)).toEqual({ page: 1 });
  });

  test('refuses bad input with the messages and paths of its first 100 issues', async () => {
    const method = validated(v.object({ ids: v.array(v.string('not a string')) }), fail);
    const { code, data } = await method({ ids: Array(500).fill(1) }, call).catch((error) => error);
    expect([code, data.issues.length, data.issues[1]]).toEqual([
      'invalid',
      100,
      { message: 'not a string', path: ['ids', 1] },
    ]);
  });

  test('does not run the function if the caller gave up during an asynchronous schema', async () => {
    const method = validated(
      v.pipeAsync(
        v.string(),
        v.checkAsync(async () => true),
      ),
      fail,
    );
    await expect(method('a', { ...call, signal: AbortSignal.abort('gone') })).rejects.toBe('gone');
  });

  test('refuses a wrong schema or function when it is defined', () => {
    expect(() => validated({ id: 'string' } as never, fail)).toThrow(
      'schema must be a Standard Schema',
    );
    expect(() => validated(v.string(), undefined as never)).toThrow('run must be a function');
  });
});
