import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../src/client/index.ts';
import type { Handler } from '../../src/web/index.ts';

const state = { status: 'active', life: 'a', revision: 1, value: 'open', context: {} };
const fetch = async () => Response.json({ answer: 7, state });

/** Calls the client as plain JavaScript would, and collects what it prints. */
function openPage(options: object) {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const order: object = connect<Handler>('/api', { fetch, ...options }).entity('orders', 'o');
  return {
    call: (method: string, given: unknown) => Reflect.get(order, method)({ type: 'pay' }, given),
    warnings: () => warn.mock.calls.flat(),
  };
}

test('a misspelt option causes one warning however often it is passed, and the call still works', async () => {
  const { call, warnings } = openPage({});
  expect([await call('ask', { onse: 'a' }), await call('ask', { onse: 'b' })]).toEqual([7, 7]);
  expect(warnings()).toEqual(['chartmesh: the option "onse" is not one of timeoutMs,once']);
});

test('`merge` causes a warning on `ask`, which ignores it, but not on `send`', async () => {
  const { call, warnings } = openPage({});
  call('send', { merge: () => undefined });
  expect(warnings()).toEqual([]);
  await call('ask', { merge: () => undefined });
  expect(warnings()).toEqual(['chartmesh: the option "merge" is not one of timeoutMs,once']);
});

test('`connect` warns of options that have the wrong type', () => {
  expect(openPage({ headers: { 'x-user': 'ann' }, timeoutMs: '5s' }).warnings()).toEqual([
    'chartmesh: the option "headers" must be of type function',
    'chartmesh: the option "timeoutMs" must be of type number',
  ]);
});

test('valid, undefined and null options cause no warning', async () => {
  const { call, warnings } = openPage({ credentials: 'omit', headers: undefined });
  await call('ask', { once: 'a', timeoutMs: 1_000 });
  await call('create', null);
  expect(warnings()).toEqual([]);
});
