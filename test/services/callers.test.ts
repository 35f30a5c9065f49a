import { describe, expect, test } from 'vitest';
import { type ServiceCall, ServiceError } from '../../src/index.ts';
import { hang, simulated } from './simulated.ts';

describe('the defaults of a handle', () => {
  test.each([
    [{ by: 'random' }, "by must be 'roundRobin', 'leastPending' or { key }"],
    [{ timeoutMs: 0 }, 'timeoutMs must be a positive number'],
    [{ meta: {} }, 'meta'],
    ['fast', 'the service options must be an object'],
  ])('are refused if they are %j', async (defaults, text) => {
    const { on } = await simulated(1);
    expect(() => on(1).service('users', defaults as never)).toThrow(text);
  });

  test('are not taken from the index that `map` passes', async () => {
    const actors = (await simulated(1)).on(1);
    expect(['a', 'b'].map(actors.service, actors).map(({ name }) => name)).toEqual(['a', 'b']);
  });

  test('apply to each call that does not have its own options', async () => {
    const { on, outcome, tally } = await simulated(3);
    for (const node of [2, 3]) {
      const get = (_: unknown, { timeoutMs }: ServiceCall) => `n${node} ${timeoutMs}`;
      await outcome(on(node).serve('users', { get }));
    }
    const users = on(1).service('users', { by: { key: 'ann' }, timeoutMs: 700 });
    expect(Object.keys(await tally(4, () => users.ask('get')))).toEqual([
      expect.stringMatching(/^n\d 700$/),
    ]);
    const own = { by: 'roundRobin', timeoutMs: 900 } as const;
    expect(await tally(4, () => users.ask('get', 0, own))).toEqual({ 'n2 900': 2, 'n3 900': 2 });
  });
});

test('with `leastPending`, a replica that keeps throwing a ServiceError gets only its turn', async () => {
  const { on, outcome, pause, tally } = await simulated(4);
  const broken = () => Promise.reject(new ServiceError(503, 'no database'));
  for (const node of [2, 3]) await outcome(on(node).serve('users', { get: () => pause(200) }));
  await outcome(on(4).serve('users', { get: broken }));
  const users = on(1).service('users', { by: 'leastPending' });
  // Until another replica has succeeded, the errors could be the method's usual answer.
  await tally(3, () => users.ask('get'), 0);
  expect((await tally(300, () => users.ask('get'), 10))[503]).toBeLessThan(110);
});

test('`leastPending` avoids a slow replica if a ServiceError is the usual answer of all', async () => {
  const { on, outcome, pause, tally } = await simulated(4);
  const serve = (node: number, ms: number) => {
    const get = () => pause(ms).then(() => Promise.reject(new ServiceError(`n${node}`, 'none')));
    return outcome(on(node).serve('users', { get }));
  };
  for (const node of [2, 3]) await serve(node, 5);
  await serve(4, 1_000);
  const users = on(1).service('users', { by: 'leastPending' });
  expect((await tally(300, () => users.ask('get'), 10)).n4).toBeLessThan(10);
});

test.each([
  ['without a key goes to another replica', undefined, { ok: 10 }],
  ['with a key stays with its replica', (id: number) => ({ key: `${id}` }), null],
])('a call %s if it cannot be queued for the first', async (_, byOf, expected) => {
  const { on, outcome, tally, users } = await simulated(3, { limits: { maxPendingAsks: 5 } });
  await outcome(on(2).serve('users', { get: () => 'ok', stuck: hang }));
  await outcome(on(3).serve('users', { get: () => 'ok' }));
  for (let count = 0; count < 5; count += 1) users.ask('stuck').catch(() => {});
  const counts = await tally(10, (id) => users.ask('get', 0, { by: byOf?.(id) }));
  expect(counts).toEqual(expected ?? { ok: expect.any(Number), asks: expect.any(Number) });
});

test('users who cancel sooner than a success takes make no replica look broken', async () => {
  const { on, outcome, pause, tally, users } = await simulated(4);
  const got: number[] = [];
  for (const node of [2, 3, 4]) {
    await outcome(on(node).serve('users', { get: () => got.push(node) && pause(200) }));
  }
  await tally(3, () => users.ask('get'));
  const ask = (id: number) => {
    const user = new AbortController();
    if (id % 3 === 0) void pause(40).then(() => user.abort());
    return users.ask('get', 0, { signal: user.signal });
  };
  await tally(90, ask);
  expect([2, 3, 4].map((node) => got.filter((each) => each === node).length)).toEqual([31, 31, 31]);
});

describe('a nested call that gets `call`', () => {
  async function nested(outer: (ask: () => Promise<unknown>, call: ServiceCall) => unknown) {
    const world = await simulated(2);
    const seen: string[] = [];
    const inner = (_: unknown, { signal }: ServiceCall) => {
      signal.addEventListener('abort', () => seen.push('inner aborted'));
      return hang();
    };
    const note = (text: string) => void seen.push(text);
    await world.outcome(world.on(2).serve('files', { inner, note }));
    const files = world.on(1).service('files');
    const get = (_: unknown, call: ServiceCall) => {
      const ask = () =>
        files.ask('inner', 0, call).catch(({ reason, delivered, cause }) => {
          seen.push(`${reason} ${delivered} ${cause.name}`);
        });
      return outer(ask, call);
    };
    await world.outcome(world.on(1).serve('users', { get }));
    const cancel = async () => {
      const user = new AbortController();
      void world.pause(100).then(() => user.abort());
      await world.outcome(world.users.ask('get', 0, { signal: user.signal }));
      await world.sim.advance(500);
      return seen;
    };
    return { ...world, cancel, files };
  }

  test('is cancelled with the outer call, although nothing has read its signal', async () => {
    const { cancel } = await nested((ask) => ask());
    expect(await cancel()).toEqual(['cancelled maybe AbortError', 'inner aborted']);
  });

  test('is cancelled before a listener that the method adds later runs', async () => {
    const { cancel, files } = await nested((ask, call) => {
      const asked = ask();
      call.signal.addEventListener('abort', () => void files.ask('note', 'cleaned up'));
      return asked;
    });
    expect((await cancel()).slice(1)).toEqual(['inner aborted', 'cleaned up']);
  });

  test('is not sent once the outer caller has given up', async () => {
    const { cancel, pause } = await nested((ask) => pause(200).then(ask));
    expect(await cancel()).toEqual(['cancelled no AbortError']);
  });
});
