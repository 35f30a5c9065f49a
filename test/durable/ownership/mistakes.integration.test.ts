import { describe, expect, it, vi } from 'vitest';
import { OWNERSHIP_TIMING } from '../../../src/durable/ownership/timing.ts';
import type { EntityName } from '../../../src/durable/store/entity-store.ts';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import { allOrFew } from '../../support/cases.ts';
import { campaign } from './campaign.ts';
import type { HolderOptions } from './lease-holders.ts';
import './mistakes.fixtures.ts';

/** The rarest bug appears in about one of twenty seeds. */
const SEEDS = 100;

describe('the random fault campaign', () => {
  const mistakes: readonly [string, string, () => HolderOptions][] = [
    ['writes that are stored whatever the tag', 'lacks', ignoreTags],
    ['a store that does not look at the owner', 'in turn', ignoreOwners],
    ['lives that are ended whatever their counter', 'ended', ignoreCounters],
    [
      'nodes that do not prove that they live',
      'ended',
      () => ({ timing: { rapidRenewMs: OWNERSHIP_TIMING.renewMs } }),
    ],
  ];
  it.each(allOrFew(mistakes, mistakes.slice(0, 1)))(
    'detects this planted bug, with a seed that passes without it: %s',
    async (_, sign, plant) => {
      const options = plant();
      let broken = '';
      let seed = 0;
      while (seed < SEEDS && !broken.includes(sign)) {
        seed += 1;
        broken = (await campaign({ ...options, seed })).broken.join('\n');
      }
      expect(broken).toContain(sign);
      vi.restoreAllMocks();
      expect((await campaign({ seed })).broken, `seed ${seed} without the bug`).toEqual([]);
    },
  );
});

function ignoreTags(): HolderOptions {
  const { write } = MemoryTables.prototype;
  vi.spyOn(MemoryTables.prototype, 'write').mockImplementation(function (
    this: MemoryTables,
    request,
  ) {
    const { tag } = this.read({ ...request, was: null, once: [] });
    return write.call(this, { ...request, was: tag });
  });
  return {};
}

function ignoreOwners(): HolderOptions {
  const { read, write } = MemoryTables.prototype;
  const asOwner = <T extends EntityName>(tables: MemoryTables, request: T): T => {
    const isSame = (row: { kind: string; shard: number }) =>
      row.kind === request.kind && row.shard === request.shard;
    return { ...request, life: tables.shards().find(isSame)?.life ?? request.life };
  };
  vi.spyOn(MemoryTables.prototype, 'read').mockImplementation(function (this: MemoryTables, one) {
    return read.call(this, asOwner(this, one));
  });
  vi.spyOn(MemoryTables.prototype, 'write').mockImplementation(function (this: MemoryTables, one) {
    return write.call(this, asOwner(this, one));
  });
  return {};
}

function ignoreCounters(): HolderOptions {
  const { end } = MemoryTables.prototype;
  vi.spyOn(MemoryTables.prototype, 'end').mockImplementation(function (this: MemoryTables, life) {
    return end.call(this, life, null);
  });
  return {};
}
