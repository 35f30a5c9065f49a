import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../src/client/index.ts';
import type { Handler } from '../../src/web/index.ts';

const state = { status: 'active', life: 'a', revision: 1, value: 'open', context: {} };

/** Calls the client as plain JavaScript would, and counts its requests. */
function openPage(options: object) {
  const page = { requests: 0 };
  const fetch = async () => {
    page.requests += 1;
    return Response.json({ answer: 7, state });
  };
  const order = connect<Handler>('/api', { fetch, ...options }).entity('orders', 'o');
  const call = (method: string, given: unknown) =>
    Reflect.get(order, method)({ type: 'pay' }, given);
  return { page, order, call };
}

test.each([
  ['ask', { onse: 'a' }, 'The option "onse" is not one of timeoutMs,once'],
  ['ask', { merge: () => undefined }, 'The option "merge" is not one of timeoutMs,once'],
  ['ask', { timeoutMs: Number.NaN }, 'The option "timeoutMs" must be of type number, and not NaN'],
  ['create', { timeoutMs: '5s' }, 'The option "timeoutMs" must be of type number'],
])('`%s` with the options %j rejects, and sends nothing', async (method, options, message) => {
  const { page, call } = openPage({});
  await expect(call(method, options)).rejects.toMatchObject({
    reason: 'bad_request',
    delivered: 'no',
    cause: { message },
  });
  expect(page.requests).toBe(0);
});

test('`send` with a misspelt option does not throw, and reports a failure in the snapshot', async () => {
  const { page, order, call } = openPage({});
  call('send', { onse: 'a' });
  await expect
    .poll(() => order.getSnapshot().failure?.cause)
    .toEqual(new TypeError('The option "onse" is not one of timeoutMs,once,merge'));
  expect(page.requests).toBe(0);
});

test('`connect` throws for an option of the wrong type', () => {
  expect(() => openPage({ headers: { 'x-user': 'ann' } })).toThrow(
    expect.objectContaining({
      code: 'INVALID_WEB_OPTION',
      message: 'The option "headers" must be of type function',
    }),
  );
});

test('`connect` throws for `timeoutMs: NaN`', () => {
  expect(() => openPage({ timeoutMs: Number.NaN })).toThrow('"timeoutMs" must be of type number');
});

test('valid, undefined and null options are accepted', async () => {
  const { page, call } = openPage({ credentials: 'omit', headers: undefined });
  expect(await call('ask', { once: 'a', timeoutMs: 1_000 })).toBe(7);
  await call('create', null);
  expect(page.requests).toBe(2);
});

test('a `timeoutMs` of the wrong type never reaches a timer', async () => {
  const timers = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => timers.mockRestore());
  await expect(openPage({}).call('ask', { timeoutMs: '5s' })).rejects.toThrow();
  expect(timers.mock.calls.filter(([, delayMs]) => Number.isNaN(delayMs))).toEqual([]);
});
