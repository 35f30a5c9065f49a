/** Lists entities by the time at which they entered their state, for the CLI and its web page. */
import type { StateValue } from 'xstate';
import { fieldsOf } from '../../fields.ts';
import type { Chart } from '../../inventory/chart.ts';
import { type InstanceFilter, isMeant } from '../../inventory/instances.ts';
import { positionText } from '../../inventory/machine-record.ts';
import { idsByPath, isIn, pathsOf, pathTest } from '../../inventory/state-values.ts';
import { readOf } from '../entity/kind/read-of.ts';
import type { FoundRow, SinceSearch } from '../store/search.ts';
import { type Status, statusConditions } from './filter.ts';
import { type ListHost, signaturesOf, stateOf } from './listing.ts';
import { search as searchKeys } from './search-plan.ts';
import { type Criteria, Selection } from './selection.ts';
import { isCut, mayFinishIn, type StateSource, valueIn } from './stored-states.ts';

export interface OldestFirstHost extends Omit<ListHost, 'kind' | 'maxBytes'> {
  /** The kind, or only its name if the caller does not have the kind's machine. */
  readonly kind: ListHost['kind'] | string;
  /**
   * The chart of the kind's machine. Null if `kind` is only a name, or if the kind runs actor logic
   * other than a state machine.
   */
  readonly chart: Chart | null;
}

export interface RowFilter extends Omit<InstanceFilter, 'after'> {
  readonly after: SinceSearch['after'];
  /**
   * With a prefix, the rows are ordered by key instead of by age, because the search scans a range
   * of the index on keys.
   */
  readonly keyPrefix?: string | undefined;
  /** With a status, the rows come in key order too. */
  readonly status?: Status | undefined;
}

export interface RowPage {
  /**
   * The matching rows. Each has its whole state, even if the `state` column holds a truncated one.
   * A page may be short or even empty although more pages follow, so only `last` shows the end of
   * the list.
   */
  readonly rows: readonly FoundRow[];
  /** The row after which the next page starts. Null on the last page. */
  readonly last: SinceSearch['after'];
}

/** Lists a page of matching entities, those longest in their state first. @throws StoreError */
export async function listOldestFirst(host: OldestFirstHost, filter: RowFilter): Promise<RowPage> {
  const { store, clock } = host;
  const { olderThanMs, isHalted, text, after, limit, keyPrefix, status = null } = filter;
  const { source, ...criteria } = await statesNamed(host, filter.state);
  const selection = new Selection(source, {
    ...criteria,
    ifUntraceable: 'load',
    fields: [],
    keyPrefix,
    ...statusConditions(isHalted ? 'halted' : status),
    olderThanMs: olderThanMs > 0 ? olderThanMs : null,
  });
  const conditions = await selection.conditions(
    store,
    signaturesOf(host, source.name),
    clock.wallNow(),
  );
  const search = { ...conditions, order: 'since', text: text ?? '', after, limit } as const;
  const { rows: found, last } = await (keyPrefix || status ? pageByKey : pageByAge)(host, search);
  const selected = await Promise.all(found.map((row) => select(host, source, selection, row)));
  return { rows: selected.flat(), last };
}

async function pageByAge({ store }: OldestFirstHost, asked: SinceSearch): Promise<RowPage> {
  const { rows = [] } = await store.find(asked);
  return { rows, last: rows[asked.limit - 1] ?? null };
}

async function pageByKey(host: OldestFirstHost, asked: SinceSearch): Promise<RowPage> {
  const { order: _, text, after, limit, ...conditions } = asked;
  const { keys } = await searchKeys(host, conditions, after?.key ?? '', limit);
  const reads = keys.map(async ({ key }) => {
    const { body, columns } = await host.store.read(readOf(asked.kind, key));
    if (!body || !columns || !key.includes(text)) return [];
    const { state, since, version, halted, due } = columns;
    return { key, state, since, version, halted, due };
  });
  const last = keys[limit - 1];
  return { rows: (await Promise.all(reads)).flat(), last: last ? { ...last, since: 0 } : null };
}

/**
 * Returns `[row]` if the row matches the filter, and `[]` otherwise. It loads the entity's record
 * only if the state was too long for the `state` column, or must be migrated first.
 */
async function select(
  host: OldestFirstHost,
  source: StateSource,
  selection: Selection,
  row: FoundRow,
): Promise<readonly FoundRow[]> {
  const { kind, store } = host;
  const takes = (state: string, version: number) =>
    selection.takes({ state, version, isOld: false });
  const needsMigration = selection.needsMigration(row.version);
  if (!needsMigration && !isCut(row.state)) return takes(row.state, row.version) ? [row] : [];
  const { body, columns } = await store.read(readOf(source.name, row.key));
  if (!body || !columns) return [];
  const state = isCut(row.state) ? (wholeState(host, body) ?? row.state) : row.state;
  if (!needsMigration || typeof kind === 'string') {
    return takes(state, row.version) ? [{ ...row, state }] : [];
  }
  const { value } = fieldsOf(stateOf({ body, columns }, { ...host, kind }));
  const migrated = typeof value === 'object' ? JSON.stringify(value) : String(value);
  return takes(migrated, kind.version) ? [{ ...row, state }] : [];
}

/**
 * Reads the untruncated state from the record. Returns null if the record is unreadable; the caller
 * then uses the truncated `state` column.
 */
function wholeState({ envelopes }: OldestFirstHost, body: Uint8Array): string | null {
  try {
    return envelopes.read(body).state;
  } catch {
    return null;
  }
}

/**
 * Builds the test for a state name that an operator has entered. If the current machine has that
 * state, records are matched by the state that they have after migration. Otherwise they are
 * matched by their state as stored, so that an operator can also select states that only old
 * versions had.
 */
async function statesNamed(
  { kind, chart, store }: OldestFirstHost,
  wanted: string | null,
): Promise<{ readonly source: StateSource } & Pick<Criteria, 'isWanted' | 'excludesFinished'>> {
  const name = typeof kind === 'string' ? kind : kind.name;
  const asStored = { name, version: 1, migrations: {}, machine: null };
  if (wanted === null) return { source: asStored, isWanted: null };
  if (typeof kind === 'string') {
    const test = testWithoutChart((await store.states(name)).map(valueIn), wanted);
    return { source: asStored, isWanted: ({ stored }) => test(stored) };
  }
  const isNamed = pathTest(chart, wanted);
  const named = chart ? [...idsByPath(chart).keys()].filter(isNamed) : [];
  if (named.length > 0) {
    const excludesFinished = named.every((path) => !mayFinishIn(kind, path));
    return { source: kind, isWanted: ({ paths }) => paths.some(isNamed), excludesFinished };
  }
  // The current machine has no state named `wanted`, so match the states as they are stored. The
  // operator may have copied the name from the table of entity counts per state. That table shows
  // an unknown parallel state as one name, such as `order.basket.picking, rider.coming`. `idOf`
  // builds the same name, so that it matches.
  const idOf = (value: StateValue) => [chart?.id, positionText(value)].filter(Boolean).join('.');
  return {
    source: asStored,
    isWanted: ({ stored, paths }) => paths.some(isNamed) || isMeant(idOf(stored), wanted),
  };
}

/**
 * Returns a test for whether a state value is in the state `wanted`. Without the machine, the first
 * part of a name such as `order.paid` is ambiguous:
 * - If some `stored` value has a top-level state `order`, the test looks for `order.paid`.
 * - Otherwise `order` is taken for the machine's id, and the test looks for `paid`.
 */
function testWithoutChart(stored: readonly StateValue[], wanted: string) {
  const [first = '', ...rest] = wanted.split('.');
  const isPath = rest.length === 0 || stored.some((value) => isIn(value, first));
  return (value: StateValue): boolean => {
    // If the first part of `wanted` is a top-level state, it is not a machine id, so match the
    // whole name. `isPath` alone may miss that case, because it is computed from the `state`
    // column, which truncates long states. So check `value` too.
    if (isPath || isIn(value, first)) return isIn(value, wanted);
    return pathsOf(value).includes(rest.join('.'));
  };
}
