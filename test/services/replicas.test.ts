import { describe, expect, test } from 'vitest';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import { ServiceError } from '../../src/index.ts';
import { fail, hang, simulated } from './simulated.ts';

const get = () => 'old';

describe('`serve`', () => {
  test.each([
    ['', { get }, 'the name of a service must be a string of 1 to 100 bytes'],
    ['a\0b', { get }, 'without control characters'],
    ['users', null, 'needs an object of functions, got null'],
    ['users', {}, 'needs at least one method'],
    ['users', { get, size: 1 }, 'needs a function as its method "size", got 1'],
    ['users', { get, ['é'.repeat(51)]: get }, 'the name of a method must be'],
    [
      'users',
      new (class {
        get = get;
      })(),
      'cannot serve an instance of a class',
    ],
    ['users', { get, a: get, b: get }, '`limits.maxNames`'],
  ])('refuses %j with %o, and starts nothing', async (name, methods, text) => {
    const { on, outcome, sim, users } = await simulated(1, { limits: { maxNames: 3 } });
    expect((await outcome(on(1).serve(name, methods as never))).message).toContain(text);
    expect((await outcome(users.ask('get'))).code).toBe('EMPTY_GROUP');
    expect(sim.node('n1').cluster.getLocalNodeInfo().processCount).toBe(0);
  });

  test('keeps the present methods if their replacement is refused', async () => {
    const { on, outcome, users } = await simulated(1, { limits: { maxNames: 2 } });
    await outcome(on(1).serve('users', { get }));
    expect(
      (await outcome(on(1).serve('users', { get: fail, a: fail }, { ifServed: 'replace' }))).reason,
    ).toBe('full');
    expect(await outcome(users.ask('get'))).toBe('old');
  });

  test('resolves only once the other nodes can call the replica', async () => {
    const { on, outcome, users } = await simulated(2);
    expect(
      await outcome(
        on(2)
          .serve('users', { get })
          .then(() => users.ask('get')),
      ),
    ).toBe('old');
  });

  test('replaces the methods of a served name, after which the old handle stops nothing', async () => {
    const { on, outcome, pause, sim, users } = await simulated(2);
    const old = await outcome(on(2).serve('users', { get: () => pause(500).then(get), gone: get }));
    const running = users.ask('get');
    await sim.advance(100);
    await outcome(on(2).serve('users', { get: () => 'new' }, { ifServed: 'replace' }));
    await outcome(old.stop());
    expect(await outcome(Promise.all([running, users.ask('get')]))).toEqual(['old', 'new']);
    expect((await outcome(users.ask('gone'))).code).toBe('EMPTY_GROUP');
  });

  test('passes a call in transit to another replica if a reload has removed its method', async () => {
    const { on, outcome, tally, users } = await simulated(3);
    for (const n of [2, 3]) await outcome(on(n).serve('users', { get: () => n }));
    void on(2).serve('users', { other: get }, { ifServed: 'replace' });
    expect(await tally(4, () => users.ask('get'), 0)).toEqual({ 3: 4 });
  });

  test('limits the running calls of each method separately', async () => {
    const { on, outcome, tally, users } = await simulated(1, { limits: { maxMailbox: 2 } });
    await outcome(on(1).serve('users', { get, hang }));
    expect(await tally(3, () => users.ask('hang'))).toEqual({ timeout: 2, busy: 1 });
    expect(await outcome(users.ask('get'))).toBe('old');
  });
});

describe('`stop` of a replica', () => {
  test.each([1, 2])('finishes a call in transit to the only replica, on n%i', async (n) => {
    const { on, outcome, pause, sim, users } = await simulated(2);
    const replica = await outcome(on(n).serve('users', { get: () => pause(500).then(get) }));
    expect(await outcome(Promise.all([users.ask('get'), replica.stop()]))).toEqual([
      'old',
      undefined,
    ]);
    expect(sim.node(`n${n}`).cluster.getLocalNodeInfo().processCount).toBe(0);
  });

  test('cuts off a call after `timeoutMs`, and warns', async () => {
    const { eventsOn, on, outcome, users } = await simulated(2);
    const warnings = eventsOn(2, 'warning');
    const replica = await outcome(on(2).serve('users', { hang }));
    void replica.stop({ timeoutMs: 300 });
    expect(await outcome(users.ask('hang'))).toMatchObject({ reason: 'stopped', delivered: 'yes' });
    expect(warnings).toMatchObject([
      { code: 'CHARTMESH_DRAIN_TIMEOUT', message: expect.stringContaining('running calls: 1') },
    ]);
  });

  test('does not affect a replica of the same name that starts meanwhile', async () => {
    const { on, outcome, users } = await simulated(2);
    const old = await outcome(on(2).serve('users', { get }));
    await outcome(Promise.all([old.stop(), on(2).serve('users', { get: () => 'new' })]));
    expect(await outcome(users.ask('get'))).toBe('new');
  });
});

test('a node that stops before a call has ended fails it as `stopped`, and names its service', async () => {
  const { eventsOn, on, outcome, sim, users } = await simulated(2);
  const warnings = eventsOn(2, 'warning');
  for (const name of ['users', 'idle']) await outcome(on(2).serve(name, { hang }));
  const call = users.ask('hang', 0, { timeoutMs: 60_000 }).catch((error) => error);
  await sim.advance(100);
  await outcome(sim.node('n2').cluster.stop());
  expect(await call).toMatchObject({
    reason: 'stopped',
    message: expect.stringContaining('raise `leaveTimeoutMs`'),
  });
  expect(warnings).toMatchObject([
    { message: expect.stringContaining('services with running calls: users)') },
  ]);
});

describe("a node's diagnosis", () => {
  async function diagnosed() {
    const world = await simulated(1);
    const { loopback } = ActorsOwner.internals(world.on(1))?.actors.node ?? fail();
    return { ...world, diagnose: () => world.outcome(loopback.askSystem(['diagnose'])) };
  }

  test('has a method that keeps failing, without its secrets, until five minutes have passed', async () => {
    const { diagnose, on, outcome, sim, tally, users } = await diagnosed();
    const login = ({ token }: { token: string }) => Promise.reject(new Error(`${token} is bad`));
    const missing = () => Promise.reject(new ServiceError(404, 'missing'));
    await outcome(on(1).serve('users', { get, login, missing }));
    for (const method of ['login', 'missing', 'get'])
      await tally(5, () => users.ask(method, { token: 'plum-4711' }));
    expect((await diagnose()).replicas).toMatchObject([
      {
        ...{ calls: 15, recentFailures: 5, isFailing: true, failingMethods: ['login'] },
        lastBug: {
          error: 'Error: [hidden] is bad',
          location: expect.stringContaining('replicas.test.ts:'),
        },
      },
    ]);
    await sim.advance(360_000);
    expect((await diagnose()).replicas).toMatchObject([{ recentFailures: 0, isFailing: false }]);
  });

  test.each([
    [100, 10, 0],
    [1_500, 10, 1],
    [1_500, 2_000, 0],
    [3_000, 4_000, 1],
  ])(
    'counts a call that is cancelled after %i ms, if a success took %i ms, as %i failures',
    async (afterMs, usualMs, recentFailures) => {
      const { diagnose, eventsOn, on, outcome, pause, sim, users } = await diagnosed();
      const reports = eventsOn(1, 'service.threw');
      await outcome(
        on(1).serve('users', {
          get: (ms: number, { signal }) => pause(ms).then(() => signal.throwIfAborted()),
        }),
      );
      await outcome(users.ask('get', usualMs));
      const controller = new AbortController();
      sim.clock.setTimeout(() => controller.abort(), afterMs);
      await outcome(users.ask('get', 4_000, { signal: controller.signal }));
      await sim.advance(4_000);
      expect([(await diagnose()).replicas, reports]).toMatchObject([[{ recentFailures }], []]);
    },
  );

  test('has the asked methods and groups while they have no member, but at most 100', async () => {
    const { diagnose, on, outcome, tally, users } = await diagnosed();
    await tally(2, () => users.ask('get'));
    await outcome(on(1).group('mailers').ask(1));
    const group = { name: 'mailers', method: null, count: 1 };
    expect((await diagnose()).emptyTargets).toMatchObject([
      { name: 'users', method: 'get', count: 2 },
      group,
    ]);
    await outcome(on(1).serve('users', { get }));
    expect((await diagnose()).emptyTargets).toMatchObject([group]);
    await tally(150, (index) => users.ask(`m${index}`), 0);
    expect((await diagnose()).emptyTargets).toHaveLength(100);
  });
});

describe('a second `serve` of a name', () => {
  test.each([
    [undefined, 'INVALID_ARGUMENT', 'first'],
    ['keep', undefined, 'first'],
    ['replace', undefined, 'second'],
  ] as const)('with ifServed: %s has the error %s, and %s answers', async (ifServed, code, by) => {
    const { on, outcome, users } = await simulated(2);
    await outcome(on(2).serve('users', { who: () => 'first' }));
    const second = await outcome(on(2).serve('users', { who: () => 'second' }, { ifServed }));
    expect([second.code, await outcome(users.ask('who'))]).toEqual([code, by]);
  });

  test('is refused also if the first one has not resolved yet', async () => {
    const { on, outcome } = await simulated(2);
    const serve = () => on(2).serve('users', { who: () => 1 });
    expect((await outcome(Promise.all([serve(), serve()]))).message).toContain('ifServed');
  });
});
