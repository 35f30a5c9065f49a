import { expect, test } from 'vitest';
import { ServiceError } from '../../src/index.ts';
import { fail, hang, simulated } from './simulated.ts';

const good = () => 'good';
const refuse = () => Promise.reject(new ServiceError(400, 'refused'));

test('a replica that throws gets five calls and then only probes, until it has recovered', async () => {
  const { on, outcome, sim, tally, users } = await simulated(3);
  let get: () => string = fail;
  await outcome(on(2).serve('users', { get: good }));
  await outcome(on(3).serve('users', { get: () => get() }));
  // The probes follow after 250 and 500 ms.
  expect(await tally(70, () => users.ask('get'))).toEqual({ good: 63, failed: 7 });
  get = () => 'recovered';
  await sim.advance(1_000);
  expect(await tally(10, () => users.ask('get'))).toEqual({ good: 5, recovered: 5 });
});

test('a replica with one broken method keeps its share of the other methods', async () => {
  const { on, outcome, tally, users } = await simulated(3);
  await outcome(on(2).serve('users', { get: good, list: () => 'first' }));
  await outcome(on(3).serve('users', { get: fail, list: () => 'second' }));
  expect(await tally(40, (index) => users.ask(index % 2 ? 'get' : 'list'), 10)).toEqual({
    good: 15,
    failed: 5,
    first: 10,
    second: 10,
  });
});

test('failures of different methods add up, and a `ServiceError` between them does not reset the count', async () => {
  const { on, outcome, tally, users } = await simulated(3);
  const methodsOf = (run: () => string) => ({
    refuse,
    ...Object.fromEntries([...'01234567'].map((name) => [name, run])),
  });
  await outcome(on(2).serve('users', methodsOf(good)));
  await outcome(on(3).serve('users', methodsOf(fail)));
  const call = (index: number) => users.ask(index % 2 ? 'refuse' : String(index >> 2));
  expect(await tally(32, call, 10)).toEqual({ good: 11, failed: 5, 400: 16 });
});

test.each([0, 10])(
  'bad requests that are %i ms apart, and fail on all replicas, get none skipped',
  async (gapMs) => {
    const { on, outcome, tally, users } = await simulated(3);
    for (const n of [2, 3])
      await outcome(on(n).serve('users', { get: (isBad) => (isBad ? fail() : n) }));
    expect(await tally(20, () => users.ask('get', true), gapMs)).toEqual({ failed: 20 });
    expect(await tally(10, () => users.ask('get'), 10)).toEqual({ 2: 5, 3: 5 });
  },
);

test('a method that is broken everywhere gets no replica skipped, although other methods succeed', async () => {
  const { on, outcome, tally, users } = await simulated(3);
  for (const n of [2, 3]) await outcome(on(n).serve('users', { get: () => n, fail }));
  expect(await tally(60, (index) => users.ask(index % 10 ? 'fail' : 'get'), 10)).toEqual({
    2: 3,
    3: 3,
    failed: 54,
  });
});

test('if two of three replicas are broken, only one is skipped', async () => {
  const { on, outcome, tally, users } = await simulated(3);
  for (const n of [1, 2, 3]) await outcome(on(n).serve('users', { get: n === 1 ? good : fail }));
  await tally(15, () => users.ask('get'));
  expect(await tally(10, () => users.ask('get'), 0)).toEqual({ good: 5, failed: 5 });
});

test('a hanging replica is skipped, even if its calls are cancelled before they time out', async () => {
  const { on, outcome, sim, tally, users } = await simulated(3);
  for (const n of [2, 3]) await outcome(on(n).serve('users', { get: n === 2 ? good : hang }));
  const controller = new AbortController();
  sim.clock.setTimeout(() => controller.abort(), 1_000);
  const { signal } = controller;
  expect(await tally(10, () => users.ask('get', 0, { signal }), 0)).toEqual({
    good: 5,
    cancelled: 5,
  });
  expect(await tally(10, () => users.ask('get'), 0)).toEqual({ good: 10 });
});

test('a key stays with its broken replica', async () => {
  const { on, outcome, tally, users } = await simulated(3);
  let broken = 0;
  for (const n of [2, 3])
    await outcome(on(n).serve('users', { get: () => (n === broken ? fail() : n) }));
  const call = () => users.ask('get', 0, { by: { key: 'ann' } });
  broken = await outcome(call());
  expect(await tally(12, call)).toEqual({ failed: 12 });
});

test('bad requests with one key do not get its replica skipped', async () => {
  const { on, outcome, tally, users } = await simulated(3);
  for (const n of [2, 3])
    await outcome(on(n).serve('users', { get: (isBad) => (isBad ? fail() : n) }));
  await tally(6, () => users.ask('get', true, { by: { key: 'ann' } }));
  expect(await tally(4, () => users.ask('get'), 0)).toEqual({ 2: 2, 3: 2 });
});

test('a broken replica is skipped although the other has thrown once, and then only refuses', async () => {
  const { on, outcome, tally, users } = await simulated(3);
  let calls = 0;
  await outcome(on(2).serve('users', { get: () => (calls++ === 0 ? fail() : refuse()) }));
  await outcome(on(3).serve('users', { get: fail }));
  await tally(16, () => users.ask('get'), 10);
  expect(await tally(4, () => users.ask('get'), 0)).toEqual({ 400: 4 });
});

test('a probe that gets a `ServiceError` is followed by another at once', async () => {
  const { on, outcome, sim, tally, users } = await simulated(3);
  let get: () => unknown = fail;
  await outcome(on(2).serve('users', { get: good }));
  await outcome(on(3).serve('users', { get: () => get() }));
  await tally(10, () => users.ask('get'));
  get = refuse;
  await sim.advance(300);
  expect(await tally(6, () => users.ask('get'))).toEqual({ good: 3, 400: 3 });
});
