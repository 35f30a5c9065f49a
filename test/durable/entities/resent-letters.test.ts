/** Listing, resending and discarding dead letters from a program. */
import { expect, test } from 'vitest';
import { upTo } from './entity-nodes.ts';
import { start } from './resent-letters.fixtures.ts';

const adds = (...numbers: readonly number[]) => numbers.map((n) => ({ type: 'add', n }));

test('a dead letter has its sender and reason, and no secret in its event or error', async () => {
  const { site, gates, tell } = await start();
  await tell('a', [{ type: 'check', card: { number: 'four-two' }, cents: 5 }]);
  expect(await site.sim.settle(gates.deadLetters())).toEqual([
    {
      id: expect.stringMatching(/^\d+-1$/),
      key: 'a',
      at: expect.any(Date),
      reason: 'threw',
      error: expect.stringContaining('[hidden] is no card'),
      by: 'senders/s',
      event: { type: 'check', card: '[hidden]', cents: 5 },
    },
  ]);
});

test('dead letters are listed in pages, newest first, and by key', async () => {
  const { site, gates, tell, numbers } = await start();
  await tell('a', adds(1, 2));
  await tell('b', adds(3));
  await tell('a', adds(4));
  const after = (await site.sim.settle(gates.deadLetters({ limit: 2 }))).at(-1)?.id;
  expect(await numbers({ limit: 2 })).toEqual([4, 3]);
  expect(await numbers({ after })).toEqual([2, 1]);
  expect(await numbers({ key: 'a' })).toEqual([4, 2, 1]);
});

test('a dead letter that is refused again is resent only once per call', async () => {
  const { site, gates, tell, numbers } = await start();
  await tell('a', adds(1, 2));
  expect(await site.outcome(gates.resend({ all: true }))).toBe(2);
  await site.sim.advance(100);
  expect(await numbers()).toEqual([2, 1]);
  expect(site.letters).toHaveLength(4);
});

test('only the named dead letters are discarded, and a second call finds none', async () => {
  const { site, gates, tell, numbers } = await start();
  await tell('a', adds(1, 2));
  await tell('b', adds(3));
  const ids = (await site.sim.settle(gates.deadLetters({ key: 'a', limit: 1 }))).map(
    ({ id }) => id,
  );
  expect(await site.outcome(gates.discard({ ids }))).toBe(1);
  expect(await site.outcome(gates.discard({ ids }))).toBe(0);
  expect(await numbers()).toEqual([3, 1]);
  expect(await site.outcome(gates.discard({ key: 'b' }))).toBe(1);
  expect(await numbers()).toEqual([1]);
});

test.each([
  ['discard', {}, 'select the dead letters with one of'],
  ['discard', { key: undefined }, 'select the dead letters with one of'],
  ['discard', { key: 'a', all: true }, 'select the dead letters with one of'],
  ['resend', { ids: ['7'] }, 'is not a dead letter id'],
  ['resend', { key: 7 }, 'a key must be a string'],
  ['deadLetters', { limit: 1_001 }, 'limit must be a whole number from 1 to 1000'],
  ['deadLetters', { kye: 'a' }, 'kye'],
] as const)('%s refuses %j', async (name, given, message) => {
  const { site, gates } = await start();
  expect(await site.outcome(gates[name](given as never))).toMatchObject({
    code: 'INVALID_ENTITY_OPTION',
    message: expect.stringContaining(message),
  });
});

const HOOK = { type: 'add', n: 1 };
const DAYS_MS = 3 * 86_400_000;

test.each(['post', 'ask'] as const)(
  'a dead letter is removed when a retry by %s with its `once` has run',
  async (call) => {
    const { site, gates, numbers, open } = await start();
    await site.outcome(gates.get('a').post(HOOK, { once: 'hook' }));
    await site.outcome(gates.get('a').post({ type: 'add', n: 2 }, { once: 'other' }));
    await site.sim.advance(1_000);
    await open('a');
    await site.outcome(gates.get('a')[call](HOOK, { once: 'hook' }));
    await site.sim.advance(1_000);
    expect(await numbers()).toEqual([2]);
    await site.sim.skip(DAYS_MS);
    await site.outcome(gates.resend({ all: true }));
    await site.sim.advance(20_000);
    expect(await site.context('gates', 'a')).toMatchObject({ seen: [{ n: 1 }, { n: 2 }] });
  },
);

test('resending a dead letter also removes the others with the same `once`', async () => {
  const { site, gates, numbers, open } = await start();
  for (const _ of upTo(2)) await site.outcome(gates.get('a').post(HOOK, { once: 'hook' }));
  await site.sim.advance(1_000);
  expect(await numbers()).toEqual([1, 1]);
  await open('a');
  const ids = (await site.sim.settle(gates.deadLetters({ limit: 1 }))).map(({ id }) => id);
  await site.outcome(gates.resend({ ids }));
  await site.sim.advance(20_000);
  expect([await site.context('gates', 'a'), await numbers()]).toEqual([{ seen: [HOOK] }, []]);
});

test('a refused post leaves no dead letter if its duplicate runs in the same write, but a different event with its `once` key does', async () => {
  const { site, gates, numbers } = await start();
  const posts = [HOOK, { type: 'open' }, HOOK, { type: 'add', n: 2 }].map((event) =>
    gates.get('a').post(event, event.type === 'add' ? { once: 'hook' } : {}),
  );
  await site.outcome(Promise.all(posts));
  await site.sim.advance(1_000);
  expect([await site.context('gates', 'a'), await numbers()]).toEqual([{ seen: [HOOK] }, [2]]);
});
