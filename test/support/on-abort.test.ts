import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { onAbort } from '../../src/support/on-abort.ts';

test('all callbacks for a signal share one listener, and are called in order', () => {
  const controller = new AbortController();
  const { signal } = controller;
  const told: number[] = [];
  const letGo = [1, 2, 3, 4].map((one) => onAbort(signal, () => told.push(one)));
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  letGo[1]?.();
  letGo[1]?.();
  controller.abort();
  expect(told).toEqual([1, 3, 4]);
  for (const end of letGo) end();
});

test('`onAbort` removes its listener from the signal with the last callback, and a callback added afterwards still runs', () => {
  const controller = new AbortController();
  const { signal } = controller;
  const told: number[] = [];
  onAbort(signal, () => told.push(1))();
  expect(getEventListeners(signal, 'abort')).toEqual([]);
  onAbort(signal, () => told.push(2));
  controller.abort();
  expect(told).toEqual([2]);
});

test('a callback that another one removes during the abort is not called', () => {
  const controller = new AbortController();
  const told: number[] = [];
  onAbort(controller.signal, () => {
    told.push(1);
    letGo();
  });
  const letGo = onAbort(controller.signal, () => told.push(2));
  controller.abort();
  expect(told).toEqual([1]);
});
