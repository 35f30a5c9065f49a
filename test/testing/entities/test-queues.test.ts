import { expect, expectTypeOf, onTestFinished, test } from 'vitest';
import { defineQueue, type QueueCall, type QueueOptions } from '../../../src/durable/index.ts';
import { limit } from '../../../src/machine.ts';
import { explore, testEntities } from '../../../src/testing/index.ts';
import { DAY_MS, orders, paying } from './test-entities.fixtures.ts';

const HOUR_MS = DAY_MS / 24;

const mailsWith = (options: Omit<QueueOptions<string>, 'name'>) =>
  defineQueue({
    ...options,
    name: 'mails',
    run(_: QueueCall<string>) {
      throw new TypeError('the real function was called');
    },
  });

/** Starts a queue whose calls are recorded, and then handled by `respond`. */
async function started(
  options: Omit<QueueOptions<string>, 'name'>,
  respond: (call: QueueCall<string>) => unknown = () => {},
) {
  const [mails, calls] = [mailsWith(options), [] as string[]];
  const run = (call: QueueCall<string>) => {
    calls.push(call.input);
    return respond(call);
  };
  const { queue, skip, dispose } = await testEntities({ kinds: [mails.provide({ run })] });
  onTestFinished(dispose);
  return { mails: queue(mails), skip, calls };
}

test('with `testEntities`, `add` resolves only once the item has run', async () => {
  const { mails, calls } = await started({});
  await mails.add('a', { key: 'k' });
  expect(calls).toEqual(['a']);
  await Promise.all(Array.from({ length: 500 }, (_, index) => mails.add(`${index}`)));
  expect(calls).toHaveLength(501);
});

test('`skip` runs the retry of an item at the time of its `retryAfterMs`, and not before', async () => {
  const { mails, skip, calls } = await started({}, ({ input, attempt }) => {
    if (input !== 'a' || attempt > 1) return;
    throw Object.assign(new Error('status 429'), { retryAfterMs: HOUR_MS });
  });
  await mails.add('a', { key: 'k' });
  await mails.add('b', { key: 'k' });
  await skip(HOUR_MS - 2_000);
  expect(calls).toEqual(['a']);
  await skip(2_000);
  expect(calls).toEqual(['a', 'a', 'b']);
});

test('`skip` passes a year with a paused key, whose items run after `resume`', async () => {
  const { mails, skip, calls } = await started({});
  await mails.pause('k');
  await mails.add('a', { key: 'k' });
  await skip(365 * DAY_MS);
  expect(calls).toEqual([]);
  await mails.resume('k');
  expect(calls).toEqual(['a']);
});

test('`skip` lets the items of a paused key expire', async () => {
  const { mails, skip } = await started({ expireAfterMs: 3 * DAY_MS });
  await mails.pause('k');
  await skip(DAY_MS);
  await mails.add('a', { key: 'k' });
  await skip(3 * DAY_MS - 60_000);
  expect(await mails.deadLetters()).toEqual([]);
  await skip(120_000);
  expect(await mails.deadLetters()).toMatchObject([{ reason: 'item_expired' }]);
});

test('`skip` deletes an idle key, which a later item creates again', async () => {
  const { mails, skip, calls } = await started({});
  await mails.add('a', { key: 'k' });
  await skip(DAY_MS);
  expect(await mails.count({ in: 'idle' })).toBe(0);
  await mails.add('b', { key: 'k' });
  expect(calls).toEqual(['a', 'b']);
});

test.each([
  ['keyRate', { keyRate: { count: 2, perMs: DAY_MS } }],
  ['limit', { limit: limit('mails', { rate: { count: 2, perMs: DAY_MS } }) }],
])('`skip` runs the items that the rate of `%s` has held back', async (_, options) => {
  const { mails, skip, calls } = await started(options);
  await Promise.all([...'abcde'].map((input) => mails.add(input, { key: 'k' })));
  await skip(DAY_MS - 60_000);
  expect(calls).toEqual(['a', 'b']);
  await skip(DAY_MS / 2);
  expect(calls).toEqual(['a', 'b', 'c', 'd']);
});

test('`skip` lets a call time out, and its key is blocked without retries', async () => {
  const { mails, skip, calls } = await started(
    { retries: 0, timeoutMs: 30_000 },
    ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', reject)),
  );
  await mails.add('a', { key: 'k' });
  await skip(DAY_MS);
  expect(calls).toEqual(['a']);
  expect(await mails.list()).toMatchObject([{ key: 'k', value: 'blocked' }]);
});

test('a `TypeError` in the function of a queue fails the test', async () => {
  const mails = mailsWith({});
  await using node = await testEntities({ kinds: [mails] });
  await expect(node.queue(mails).add('a')).rejects.toThrow(
    "The fake 'mails.queue' threw: the real function was called",
  );
});

test('a queue and a kind in one test keep their types, and each has its own method', async () => {
  const mails = mailsWith({});
  await using node = await testEntities({ kinds: [orders, mails], steps: paying.steps });
  expectTypeOf(node.queue(mails).add).parameter(0).toEqualTypeOf<string>();
  // @ts-expect-error: a queue is not a kind
  expect(() => node.of(mails)).toThrow("pass 'mails.queue' to queue(), not of()");
  // @ts-expect-error: a kind is not a queue
  expect(() => node.queue(orders)).toThrow("pass 'orders' to of(), not queue()");
  const wrong = testEntities({
    kinds: [orders, mails],
    // @ts-expect-error: the step of a queue takes no fake
    steps: { ...paying.steps, turn: () => {} },
  });
  await expect(wrong).rejects.toThrow("no kind has a step 'turn'");
});

test('`explore` refuses a queue, and names `testEntities`', async () => {
  await expect(explore({ kinds: [mailsWith({})], start() {} })).rejects.toThrow(
    "explore cannot search the queue 'mails.queue': test it with testEntities",
  );
});
