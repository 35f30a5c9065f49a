import { expect, test } from 'vitest';
import { TROUBLE_GAUGES } from '../../src/telemetry/trouble.ts';

test('the lag of a feed is the age of its oldest transition in seconds, and never below 0', () => {
  const feeds = [
    { name: 'mail', waiting: 3, heldUp: 1, since: 7_500 },
    { name: 'empty', waiting: 0, heldUp: 0, since: null },
    { name: 'ahead', waiting: 1, heldUp: 0, since: 11_000 },
  ];
  const calm = { halted: 0, unreadable: 0, deadLetters: 0, late: 0, oldVersions: 0 };
  const trouble = { ...calm, causes: [], lateSince: null, feeds };
  const read = TROUBLE_GAUGES.find(([name]) => name === 'chartmesh.feed.lag')?.[1];
  const told: unknown[] = [];
  read?.({ entity: 'orders', trouble, stuck: [], isUncounted: false, at: 10_000 }, (...value) => {
    told.push(value);
  });
  expect(told).toEqual([
    [2.5, { entity: 'orders', feed: 'mail' }],
    [0, { entity: 'orders', feed: 'empty' }],
    [0, { entity: 'orders', feed: 'ahead' }],
  ]);
});
