import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { LoadWindow } from '../../../src/durable/scheduler/load-window.ts';
import { KindSite } from '../entities/kind-site.ts';

/** `round` fills the window, lets all entities finish after `ms`, and returns their number. */
function start() {
  let now = 0;
  const callers = { lastAt: Number.NEGATIVE_INFINITY, pending: 0 };
  const window = new LoadWindow<number>({ now: () => now }, callers);
  let [entered, left] = [0, 0];
  const fill = () => {
    while (window.hasRoom) window.enter(entered++);
  };
  const round = (ms: number) => {
    fill();
    const [count, last] = [entered - left, entered];
    now += ms;
    while (left < last) {
      window.leave(left++);
      fill();
    }
    return count;
  };
  return { round, callers, ask: () => Object.assign(callers, { lastAt: now }) };
}

test('the window doubles while entities finish in time, up to 1,000', () => {
  const { round } = start();
  expect(Array.from({ length: 7 }, () => round(100))).toEqual([
    50, 100, 200, 400, 800, 1_000, 1_000,
  ]);
});

test('the window is halved once for each slow round, down to 4', () => {
  const { round } = start();
  expect(Array.from({ length: 6 }, () => round(600))).toEqual([50, 25, 12, 6, 4, 4]);
});

test('beside callers the window is small, and grows with their requests', () => {
  const { round, callers, ask } = start();
  ask();
  expect([round(10), round(10)]).toEqual([32, 32]);
  callers.pending = 20;
  expect(round(1_000)).toBe(52);
});

test('a node that answers a caller loads 32 due entities at a time', { tags: 'slow' }, async () => {
  let [loading, most] = [0, 0];
  const count = (change: number) => {
    loading += change;
    most = Math.max(most, loading);
    return {};
  };
  // The first action runs in the transition, and the second one after its write.
  const actions = [assign(() => count(1)), () => void count(-1)];
  const plans = defineKind({
    name: 'plans',
    machine: createMachine({ after: { 10000: { actions } } }),
    idleMs: 10,
  });
  const carts = defineKind({
    name: 'carts',
    machine: createMachine({ on: { add: {} } }),
    input: () => undefined,
  });
  const site = await KindSite.start([plans, carts]);
  await site.sim.settle(
    Promise.all(Array.from({ length: 100 }, (_, n) => site.of(plans).create(`${n}`))),
  );
  await site.sim.advance(9_500);
  await site.ask(carts, 'c', 'add');
  expect([loading, most]).toEqual([0, 32]);
});
