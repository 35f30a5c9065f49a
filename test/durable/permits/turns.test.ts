/**
 * A permit passes from one attempt to the next without a write of the ledger (the limit's shared
 * row in the store), where that breaks no rule of the limit. The code calls this taking turns.
 */
import { expect, test } from 'vitest';
import { EMPTY_LEDGER, type Member } from '../../../src/durable/permits/ledger-state.ts';
import { allowsTurns } from '../../../src/durable/permits/turns.ts';

test('a ledger allows the reuse of permits only if all its nodes support that, and the limit is neither exceeded nor paused', () => {
  const released: Member = {
    ...{ id: 1, node: 'n1', rules: [{ concurrency: 2, graceMs: 6_000 }] },
    ...{ held: [['', 1]], reserved: 0, starts: 0, wants: [], silentMs: 0 },
  };
  const own: Member = { ...released, takesTurns: true };
  const beside = (other: Member) => ({ ...EMPTY_LEDGER, members: [own, { ...other, id: 2 }] });
  expect(allowsTurns(beside(own))).toBe(true);
  expect(allowsTurns(beside(released))).toBe(false);
  expect(allowsTurns(beside({ ...own, rules: [{ concurrency: 1, graceMs: 6_000 }] }))).toBe(false);
  expect(allowsTurns({ ...beside(own), pausedUntil: 1 })).toBe(false);
});
