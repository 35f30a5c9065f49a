/**
 * What the check of a deploy reads from the store. A starting node reads a sample through the index
 * on states. `check` may lack the rights for a session, and reads everything.
 */
import type { StateValue } from 'xstate';
import type { Clock, Random } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import { readOf } from '../entity/kind/read-of.ts';
import { valueIn } from '../query/stored-states.ts';
import type { EntityStore, ScannedRecord, StoreSession } from '../store/entity-store.ts';
import type { StoredLease } from '../store/retention-session.ts';
import { type FoundRow, whollyFinal } from '../store/search.ts';
import type { DryRun } from './dry-run.ts';

/** A start reads only this many entities, so that it takes no longer for a huge kind. */
const MAX_ENTITIES = 10_000;
/** It reads them only for this long, so that a slow store does not block the deploy. */
const MAX_SAMPLE_MS = 15_000;
/** The keys that one search returns, and the records that are in memory at once. */
const [KEYS_PER_SEARCH, RECORDS_PER_READ] = [500, 50];
/** The keys that one statement visits in the search for a version. */
const KEYS_PER_COUNT = 5_000;
const NO_CONDITIONS = { skippedSorts: [], fields: [], before: null };

export interface Scan {
  readonly store: EntityStore;
  readonly cluster: string;
  readonly clock: Clock;
  readonly random: Random;
}

type Pages = AsyncIterable<readonly ScannedRecord[]>;

export interface Evidence extends Scan {
  /** The number of entities after which a search for a missing field ends. */
  readonly maxEntities: number;
  leases(): Promise<readonly StoredLease[]>;
  /** Entities that have not halted. They include running ones in the states that are affected. */
  entities(kind: string, isAffected: (state: StateValue) => boolean): Pages;
  hasVersion(kind: string, version: number, dryRun: DryRun): Promise<boolean>;
}

/** SQLite calls are synchronous, so a scan must yield to the event loop by itself. */
export async function yieldIn({ store, clock }: Scan): Promise<void> {
  if (store.simulation === undefined) await pause(clock, 0);
}

export function wholeEvidence({ store, cluster, clock, random }: Scan): Evidence {
  const scan = { store, cluster, clock, random };
  return {
    ...scan,
    maxEntities: Number.POSITIVE_INFINITY,
    leases: () => store.leasesOf(cluster, clock),
    async *entities(kind) {
      for await (const page of store.records(cluster, kind, clock, true))
        yield page.filter(({ isHalted }) => !isHalted);
    },
    async hasVersion(kind, version, dryRun) {
      for await (const page of store.records(cluster, kind, clock)) {
        if (page.some(({ body }) => dryRun.versionOf(body) === version)) return true;
        await yieldIn(scan);
      }
      return false;
    },
  };
}

export function sampledEvidence(scan: Scan, session: StoreSession): Evidence {
  const { store, cluster, clock, random } = scan;
  let until: number | undefined;
  return {
    store,
    cluster,
    clock,
    random,
    maxEntities: MAX_ENTITIES,
    leases: async () => (await session.readRetention([])).leases,
    async *entities(kind, isAffected) {
      until ??= clock.now() + MAX_SAMPLE_MS;
      for await (const rows of sampleOf(kind, isAffected, session)) {
        for (let at = 0; at < rows.length; at += RECORDS_PER_READ) {
          const reads = rows.slice(at, at + RECORDS_PER_READ).map(async ({ key }) => {
            const { body } = await session.read(readOf(kind, key));
            return body ? { key, body } : [];
          });
          yield (await Promise.all(reads)).flat();
          if (clock.now() >= until) return;
        }
      }
    },
    async hasVersion(kind, version) {
      const search = { ...NO_CONDITIONS, kind, skippedStates: [], status: null, limit: null };
      for (let after: string | null = ''; after !== null; await yieldIn(scan)) {
        const found = await session.find({
          ...search,
          along: 'keys',
          after,
          steps: KEYS_PER_COUNT,
        });
        if (found.totals.some((each) => each.version === version && each.count > 0)) return true;
        after = found.reached as string | null;
      }
      return false;
    },
  };
}

/** The affected states share `MAX_ENTITIES` equally, so that a crowded one hides no other. */
async function* sampleOf(
  kind: string,
  isAffected: (state: StateValue) => boolean,
  session: StoreSession,
): AsyncIterable<readonly FoundRow[]> {
  const [states, finals] = await Promise.all([session.states(kind), session.finalStates(kind)]);
  const [listed, over] = [new Set(states), new Set(whollyFinal(finals))];
  const affected = states.filter((state) => !over.has(state) && isAffected(valueIn(state)));
  const left = new Map(affected.map((state) => [state, MAX_ENTITIES / affected.length]));
  for (let after: FoundRow | null = null; left.size > 0;) {
    const skippedStates = [...listed].filter((state) => !left.has(state));
    const search = { ...NO_CONDITIONS, kind, skippedStates, text: '', limit: KEYS_PER_SEARCH };
    const { rows = [] } = await session.find({
      ...search,
      after,
      order: 'since',
      status: 'active',
    });
    yield rows;
    if (rows.length < KEYS_PER_SEARCH) return;
    for (const { state } of rows) {
      const count = (left.get(state) ?? 0) - 1;
      if (count > 0) left.set(state, count);
      else left.delete(state);
      // An entity may have entered a state that was empty when the states were listed.
      listed.add(state);
    }
    after = rows.at(-1) as FoundRow;
  }
}
