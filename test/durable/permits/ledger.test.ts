/**
 * The rules of a limit's ledger, the shared row in which nodes record their permits. These tests
 * run no nodes.
 */

import { expect, test } from 'vitest';
import { updateLedger } from '../../../src/durable/permits/ledger.ts';
import {
  EMPTY_LEDGER,
  type Report,
  type Rules,
  type Starts,
} from '../../../src/durable/permits/ledger-state.ts';
import { logStarts, rateRoom } from '../../../src/durable/permits/rate-log.ts';
import { decodeLedger, encodeLedger } from '../../../src/durable/permits/stored-ledger.ts';

/**
 * Returns a function that applies the report of the node `id` at the time `at`, and returns how
 * many new permits that node gets.
 */
function ledgerWith(rules: Rules) {
  let ledger = EMPTY_LEDGER;
  return (id: number, at: number, changes: Partial<Report> = {}) => {
    const report = { id, node: `n${id}`, rules: [rules], held: [], reserved: 0, starts: 0 };
    const time = { earliest: at, latest: at };
    const update = updateLedger(ledger, { ...report, wants: [['', 5]], ...changes }, time);
    ledger = update.ledger;
    return update.granted.length;
  };
}

test('a silent node loses its permits after its grace period', () => {
  const write = ledgerWith({ concurrency: 2, graceMs: 3_000 });
  expect(write(1, 0)).toBe(2);
  expect([1_000, 2_000, 2_999, 3_000].map((at) => write(2, at))).toEqual([0, 0, 0, 2]);
});

test("time in which no node could write to the ledger does not count towards a node's grace period", () => {
  const write = ledgerWith({ concurrency: 2, graceMs: 3_000 });
  expect(write(1, 0)).toBe(2);
  expect([60_000, 61_000, 62_000].map((at) => write(2, at))).toEqual([0, 0, 2]);
});

test('the permits of a node that has died count against the rate as if they had been used', () => {
  const write = ledgerWith({ rate: { count: 2, perMs: 1_000 }, graceMs: 3_000 });
  expect(write(1, 0)).toBe(2);
  expect([1_500, 3_000, 3_999, 4_000].map((at) => write(2, at))).toEqual([0, 0, 0, 2]);
});

test('a repeated report counts its started calls against the rate only once', () => {
  const write = ledgerWith({ rate: { count: 2, perMs: 1_000 }, graceMs: 3_000 });
  expect(write(1, 0, { wants: [['', 1]] })).toBe(1);
  expect([write(1, 100, { starts: 1 }), write(1, 100, { starts: 1 })]).toEqual([1, 1]);
});

test('a clock that is set back blocks the rate for one window only', () => {
  const write = ledgerWith({ rate: { count: 2, perMs: 1_000 }, graceMs: 3_000 });
  expect(write(1, 900_000)).toBe(2);
  expect([900_000, 0, 1_000].map((at) => write(1, at, { starts: 2 }))).toEqual([0, 0, 2]);
});

test('the log of starts for two rate windows stays small, and never counts fewer starts than there were', () => {
  const [second, hour] = [
    { count: 1e6, perMs: 1_000 },
    { count: 1e6, perMs: 3_600_000 },
  ];
  let log: Starts = [];
  let longest = 0;
  const times: number[] = [];
  for (let now = 0; now < 4_000_000; now += 1 + ((now * 7) % 1_999)) {
    times.push(now);
    log = logStarts(log, 1, [second, hour], { earliest: now, latest: now });
    longest = Math.max(longest, log.length);
    if (times.length % 50 !== 0) continue;
    for (const rate of [second, hour]) {
      const counted = rate.count - rateRoom(log, [rate], now).room;
      const within = (ms: number) => times.filter((at) => at + ms > now).length;
      expect(counted).toBeGreaterThanOrEqual(within(rate.perMs));
      expect(counted).toBeLessThanOrEqual(within(rate.perMs * 1.004));
    }
  }
  expect(longest).toBeLessThan(500);
});

test('a permit counts against `groupRate` from the time when its node no longer reports holding it', () => {
  const write = ledgerWith({ groupRate: { count: 2, perMs: 1_000 }, graceMs: 3_000 });
  expect(write(1, 0)).toBe(2);
  // The reply of that write was lost, so the node knows nothing of its permits.
  expect([500, 1_499, 1_500].map((at) => write(1, at))).toEqual([0, 0, 2]);
});

test('under `groupRate`, a new group eventually gets a permit although 256 other groups keep starting calls', () => {
  const rules = [{ groupRate: { count: 100, perMs: 1_000 }, graceMs: 3_000 }];
  const busy = Array.from({ length: 256 }, (_, n) => `busy-${n}`);
  let ledger = EMPTY_LEDGER;
  const write = (at: number, groups: readonly string[]) => {
    const wants = groups.map((group) => [group, 1] as const);
    const report = { id: 1, node: 'n1', rules, held: [], reserved: 0, starts: 0, wants };
    const update = updateLedger(ledger, report, { earliest: at, latest: at });
    ledger = update.ledger;
    return update.granted;
  };
  write(0, busy);
  const rounds = [500, 1_000, 1_500, 2_000].map((at) => write(at, ['late', ...busy]));
  expect(rounds.map((granted) => [granted.length, granted.includes('late')])).toEqual([
    [256, false],
    [255, false],
    [255, false],
    [255, true],
  ]);
});

test('a ledger that was stored in format 1 is read, and written in format 2', () => {
  const fields = '{"at":5,"members":[],"groups":[],"starts":[[5,1]]}';
  const ledger = decodeLedger(Buffer.from(`[1,${fields}]`));
  expect(Buffer.from(encodeLedger(ledger)).toString()).toBe(`[2,${fields}]`);
});
