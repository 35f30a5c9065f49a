import { describe, expect, it } from 'vitest';
import { LeaseTable } from '../../../src/durable/ownership/lease-table.ts';
import { OWNERSHIP_TIMING } from '../../../src/durable/ownership/timing.ts';
import type { LeaseId } from '../../../src/durable/store/entity-store.ts';

const OWN = 1;
const OTHER = 2;

function row(life: LeaseId, beat: number, version = 1) {
  return { life, name: `n${life}`, beat, serves: [{ kind: 'orders', version }] };
}

/**
 * A lease table that has read the leases at these times. The renewal count of the other lease grows
 * where `isMoved` is set.
 */
function watched(...renewals: readonly (readonly [atMs: number, isMoved: boolean])[]) {
  const table = new LeaseTable(OWNERSHIP_TIMING);
  table.own = OWN;
  let beat = 5;
  for (const [atMs, isMoved] of renewals) {
    beat += isMoved ? 1 : 0;
    table.read([row(OWN, atMs), row(OTHER, beat)], atMs);
  }
  return table;
}

describe('the leases of other nodes', () => {
  it('expire when the renewal count is unchanged for 4 s', () => {
    const table = watched([0, true], [1_000, false], [2_000, false], [3_000, false]);
    expect(table.nextExpiryAtMs).toBe(4_000);
    expect(table.expired(3_999)).toEqual([]);
    expect(table.expired(4_000)).toEqual([row(OTHER, 6)]);
  });

  it('do not expire while the renewal count grows', () => {
    const table = watched([0, true], [1_000, false], [2_000, true], [3_000, false], [4_000, false]);
    expect(table.expired(4_000)).toEqual([]);
    expect(table.nextExpiryAtMs).toBe(6_000);
  });

  it("get a full lease time again after a gap in this node's own renewals", () => {
    const table = watched([0, true], [1_000, false], [2_000, false], [3_600, false]);
    expect(table.expired(4_000)).toEqual([]);
    expect(table.nextExpiryAtMs).toBe(7_600);
  });

  it('do not expire while this node is not renewing', () => {
    const table = watched([0, true], [1_000, false], [2_000, false]);
    expect(table.expired(5_000)).toEqual([]);
  });

  it('never include the lease of this node', () => {
    const table = new LeaseTable(OWNERSHIP_TIMING);
    table.own = OWN;
    for (const atMs of [0, 1_000, 2_000, 3_000, 4_000]) table.read([row(OWN, 1)], atMs);
    expect(table.expired(4_000)).toEqual([]);
    expect(table.nextExpiryAtMs).toBe(Number.POSITIVE_INFINITY);
  });

  it('stay ended, although an in-flight renewal still lists them', () => {
    const table = watched([0, true]);
    expect(table.end(OTHER)).toBe(true);
    expect(table.end(OTHER)).toBe(false);
    table.read([row(OWN, 1), row(OTHER, 6)], 10);
    expect(table.rows).toEqual([row(OWN, 1)]);
  });

  it('are no candidates for shards once their node has announced that it is leaving', () => {
    const table = watched([0, true]);
    table.leave(OTHER);
    table.read([row(OWN, 1), row(OTHER, 7)], 1_000);
    expect(table.staying).toEqual([row(OWN, 1)]);
    expect(table.rows).toHaveLength(2);
  });

  it('count as changed when one appears, disappears, or serves something else', () => {
    const table = new LeaseTable(OWNERSHIP_TIMING);
    expect(table.read([row(OWN, 1)], 0)).toBe(true);
    expect(table.read([row(OWN, 2)], 1_000)).toBe(false);
    expect(table.read([row(OWN, 3), row(OTHER, 1)], 2_000)).toBe(true);
    expect(table.read([row(OWN, 4), row(OTHER, 2)], 3_000)).toBe(false);
    expect(table.read([row(OWN, 5), row(OTHER, 3, 2)], 4_000)).toBe(true);
    expect(table.read([row(OWN, 6)], 5_000)).toBe(true);
  });
});
