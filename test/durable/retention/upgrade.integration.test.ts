/**
 * How the retention is first recorded after an upgrade, if the oldest finished entity is too costly
 * to find.
 */
import { expect, test } from 'vitest';
import { remember } from '../../../src/durable/retention/remembered.ts';
import { isAlarming } from '../../../src/durable/retention/schedule.ts';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';

const HOUR_MS = 3_600_000;
const NOW = 1_000 * HOUR_MS;
const kind = {
  name: 'carts',
  forgetAfterMs: HOUR_MS,
  keepHistoryMs: null,
  keepAwake: new Set<string>(),
  statePaths: ['open'],
};

/** These tables have more active entities than the search for the oldest finished one examines. */
const tables = new MemoryTables();
tables.join(1, 'older', [{ kind: 'carts', version: 1 }], 1);
tables.claim(1, tables.shards());
for (let n = 1; n <= 10_001; n += 1) {
  const columns = { state: 'open', since: n, version: 1, halted: null, status: 'active' } as const;
  tables.write({
    ...{ kind: 'carts', key: `c-${n}`, shard: 0, life: 1, was: null, tag: n },
    ...{
      body: new Uint8Array(1),
      due: null,
      columns: { ...columns, born: n, revision: 1, attempts: 0 },
      once: [],
    },
  });
}

test.each([
  ['the same value', HOUR_MS, false],
  ['a longer value', 2 * HOUR_MS, true],
  ['no limit', null, true],
  ['nothing', undefined, true],
])(
  'the first retention after an upgrade gets a grace period of a day, and warns unless it is unchanged (the older release announced %s)',
  async (_, forgetAfterMs, warns) => {
    const store = {
      find: async (...args: Parameters<MemoryTables['find']>) => tables.find(...args),
      readRetention: async () => expect.unreachable(),
      swapRetention: async () => true,
      deadLetters: async () => [],
    };
    const served = {
      kind: 'carts',
      version: 1,
      ...(forgetAfterMs !== undefined && { forgetAfterMs }),
    };
    const leases = [{ life: 1, beat: 1, serves: [served], hasEnded: true }];
    const row = { kind: 'carts', tag: 0, body: null, historyMs: null, oldestEntryAt: null };
    const { entities } =
      (await remember(store, kind, { row, leases, now: NOW })) ?? expect.unreachable();
    expect(entities.shortening?.until).toBe(NOW + 24 * HOUR_MS);
    expect(isAlarming(entities)).toBe(warns);
  },
);
