import { expect, test } from 'vitest';
import { allOrFew } from '../../support/cases.ts';
import { counter } from './machines.ts';
import { Service } from './service.ts';
import { storm } from './storm.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const KINDS = () => [{ name: 'counters', machine: counter }];

/** The longest wait for an answer, in virtual time, when every key is asked again and again. */
async function longestWait(fault: (service: Service) => void, forMs: number): Promise<number> {
  const service = await Service.start({ kinds: KINDS });
  const { simulation } = service;
  const { clock } = simulation;
  const counters = service.of<typeof counter>('counters');
  let isOver = false;
  let longestMs = 0;
  const work = KEYS.map(async (key) => {
    for (let number = 1; !isOver; number += 1) {
      const askedAt = clock.now();
      expect(await counters.get(key).ask({ type: 'add', number })).toBe(number);
      longestMs = Math.max(longestMs, clock.now() - askedAt);
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, 20));
    }
  });
  await simulation.advance(500);
  fault(service);
  await simulation.advance(forMs);
  isOver = true;
  await simulation.settle(Promise.all(work));
  return longestMs;
}

test('the entities of a killed process are served again within 500 ms', async () => {
  expect(await longestWait(({ simulation }) => simulation.kill('n1'), 1_000)).toBeLessThan(500);
});

test('the entities of a frozen node are served again within 6 s', async () => {
  const waitMs = await longestWait(({ simulation }) => simulation.freeze('n1'), 7_000);
  expect(waitMs).toBeGreaterThan(3_000);
  expect(waitMs).toBeLessThan(6_000);
});

test('no request waits 100 ms when a node leaves gracefully', async () => {
  expect(await longestWait(({ simulation }) => simulation.stop('n1'), 2_000)).toBeLessThan(100);
});

test.each(allOrFew([10, 14, 100], [14]))(
  'each event arrives once and in order, whatever fails (seed %i)',
  async (seed) => {
    const { acknowledged, problems } = await storm(seed, allOrFew(8, 3));
    expect(problems).toEqual([]);
    expect(acknowledged).toBeGreaterThan(100);
  },
);
