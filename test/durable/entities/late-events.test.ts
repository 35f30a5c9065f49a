/** Events whose callers give up while the store is unavailable or slow. */
import { expect, test } from 'vitest';
import { counter } from './machines.ts';
import { Service } from './service.ts';

test.each([
  ['is awake', 60_000],
  ['sleeps', 400],
])(
  'events whose asks time out during a store outage never run, when the entity %s',
  async (_, idleMs) => {
    let isAway = false;
    const service = await Service.start({
      kinds: () => [{ name: 'counters', machine: counter, idleMs }],
      fate: () => (isAway ? { lost: 'refused' } : null),
    });
    const { simulation } = service;
    const order = service.of<typeof counter>('counters').get('a');
    const add = (number: number, timeoutMs: number) =>
      order.ask({ type: 'add', number }, { timeoutMs }).catch((error) => {
        return `${error.reason} ${error.delivered}`;
      });
    expect(await simulation.settle(add(1, 1_000))).toBe(1);
    await simulation.advance(2_000);
    isAway = true;
    const late = Array.from({ length: 20 }, (_each, at) => add(100 + at, 1_000 + at));
    const patient = add(2, 60_000);
    expect(await simulation.settle(Promise.all(late))).toEqual(late.map(() => 'timeout maybe'));
    isAway = false;
    expect(await simulation.settle(patient)).toBe(2);
    const state = await simulation.settle(order.snapshot());
    expect(state).toMatchObject({ context: { numbers: [1, 2] } });
  },
);
