/** Runs `list` and `count` against the store, without activating any entity. */
import { EntityError } from '../../errors/durable.ts';
import { textOf } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import { LISTS } from '../../limits/durable.ts';
import type { EntityHost } from '../entity/host/entity-host.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import { readOf } from '../entity/kind/read-of.ts';
import { shownState } from '../entity/storage/shown-state.ts';
import { activityOf } from '../record/due-times.ts';
import type { RecordColumns, StoreSession } from '../store/entity-store.ts';
import { firstRows } from '../store/first-rows.ts';
import { type Conditions, type Found, meets } from '../store/search.ts';
import { queuedCreations } from './creations.ts';
import { checkFilter } from './filter.ts';
import { keyOrder, type Order, orderOf } from './order.ts';
import { search } from './search-plan.ts';
import { type Selection, selectionOf } from './selection.ts';
import { Signatures } from './signatures.ts';
import { valueIn } from './stored-states.ts';

export interface ListHost extends Pick<EntityHost, 'store' | 'form' | 'envelopes' | 'clock'> {
  readonly kind: EntityKind;
  /** The maximum size of a message between nodes, in bytes. */
  readonly maxBytes: number;
}

export interface ListedItem {
  readonly key: string;
  readonly since: Date;
  readonly revision: number;
  /** The item's position, for the option `after`. Only the items of a sorted list have one. */
  readonly cursor?: string;
}

/**
 * A page of `list` may be too large for one message between nodes, so it is fetched in parts. This
 * is one such part.
 */
export interface PagePart {
  readonly items: readonly ListedItem[];
  /** The key or cursor after which to continue; null at the end of the list. */
  readonly next: string | null;
}

type Totals = Found['totals'];

interface Loaded {
  readonly key: string;
  readonly body: Uint8Array;
  readonly columns: RecordColumns & { readonly due: number | null };
}

/**
 * Runs `list`, and returns as much of the page as fits in one message.
 *
 * @throws EntityError, InvalidEntityOptionError, StoreError
 */
export async function listEntities(host: ListHost, args: unknown): Promise<PagePart> {
  const filter = checkFilter('list', args);
  const selection = selectionOf(host.kind, filter);
  const { keys } = filter;
  if (keys) {
    const conditions = selection.rowConditions(host.clock.wallNow());
    const items = await Listing.run(host, selection, (on) => on.matching(keys), conditions);
    return { items, next: null };
  }
  const order = orderOf(host.kind, filter);
  return Listing.run(host, selection, async (listing) => {
    const { records, next } = await listing.part(order, filter.after, filter.limit);
    const items = records.map(({ position, ...record }) => {
      const item = itemOf(record, filter.sort === null ? null : position, host);
      const { status, due } = record.columns;
      const activity = filter.showsActivity && status === 'active' && activityOf(due);
      return activity ? { ...item, activity, ...(activity === 'delayed' && { due }) } : item;
    });
    return { items, next };
  });
}

/**
 * Runs `count`: the number of stored entities that match the filter.
 *
 * @throws EntityError, InvalidEntityOptionError, StoreError
 */
export async function countEntities(host: ListHost, args: unknown): Promise<number> {
  const filter = checkFilter('count', args);
  const selection = selectionOf(host.kind, filter);
  return Listing.run(host, selection, async (listing) => {
    const creations = await queuedCreations(host, host.kind.name, filter);
    return creations + (await listing.count(filter.countUpTo));
  });
}

/** The state shared by all lists and counts of one kind on this node. */
interface Shared {
  readonly signatures: Signatures;
  open: number;
  /**
   * Resolves when the last queued page has loaded its records. Pages load one at a time, so that
   * lists do not delay the store reads of entities that are handling events.
   */
  loading: Promise<unknown>;
}

const sharedOf = new WeakMap<StoreSession, Map<string, Shared>>();

function sharedBy({ store, clock }: Pick<ListHost, 'store' | 'clock'>, kind: string): Shared {
  const kinds = sharedOf.get(store) ?? new Map<string, Shared>();
  const shared = kinds.get(kind) ?? {
    signatures: new Signatures(kind, store, clock),
    open: 0,
    loading: Promise.resolve(),
  };
  sharedOf.set(store, kinds.set(kind, shared));
  return shared;
}

export function signaturesOf(host: Pick<ListHost, 'store' | 'clock'>, kind: string): Signatures {
  return sharedBy(host, kind).signatures;
}

class Listing {
  readonly #host: ListHost;
  readonly #selection: Selection;
  readonly #conditions: Conditions;
  readonly #shared: Shared;

  private constructor(
    host: ListHost,
    selection: Selection,
    conditions: Conditions,
    shared: Shared,
  ) {
    this.#host = host;
    this.#selection = selection;
    this.#conditions = conditions;
    this.#shared = shared;
  }

  static async run<T>(
    host: ListHost,
    selection: Selection,
    work: (on: Listing) => Promise<T>,
    given?: Conditions,
  ) {
    const { store, clock } = host;
    const { name } = host.kind;
    const shared = sharedBy(host, name);
    if (shared.open >= LISTS.maxOpen) {
      const cause = new RangeError(`${LISTS.maxOpen} lists and counts are under way`);
      throw new EntityError(name, 'overloaded', 'no', { cause });
    }
    shared.open += 1;
    try {
      const conditions =
        given ?? (await selection.conditions(store, shared.signatures, clock.wallNow()));
      return await work(new Listing(host, selection, conditions, shared));
    } finally {
      shared.open -= 1;
    }
  }

  /**
   * Counts the matching entities. It may stop once it has reached `upTo`, so such a result is only
   * a lower bound.
   */
  async count(upTo = Number.POSITIVE_INFINITY): Promise<number> {
    const selection = this.#selection;
    const isInDoubt = (totals: Totals) => totals.some((group) => selection.doubts(group));
    const sumOf = (totals: Totals) =>
      totals.reduce((sum, group) => sum + (selection.takes(group) ? group.count : 0), 0);
    const isEnough = (totals: Totals) => isInDoubt(totals) || sumOf(totals) >= upTo;
    const { totals } = await search(this.#host, this.#conditions, '', null, { isEnough });
    if (!isInDoubt(totals)) return sumOf(totals);
    let count = 0;
    for (let after: string | null = ''; after !== null && count < upTo;) {
      const { records, next } = await this.part(keyOrder(false), after, LISTS.maxPageItems);
      count += records.length;
      after = next;
    }
    return count;
  }

  /**
   * Finds the next matching entities after the position `after`, and loads as many as fit in one
   * message. Each loaded record is checked against the filter again, because it may have changed
   * since the search.
   */
  async part(order: Order, after: string, limit: number) {
    const keys = await order.find(this.#host, this.#conditions, after, limit);
    const sized = keys.map((found) => ({ ...found, bytes: found.bytes + found.position.length }));
    const maxBytes = Math.min(this.#host.maxBytes / 2, LISTS.partBytes);
    const { rows: fitting, hasMore } = firstRows(sized, limit, maxBytes);
    // Remove duplicates. A search may take several statements, and finds an entity twice if its
    // sort value changes between two of them.
    const distinct = [...new Set(fitting.map(({ key }) => key))];
    const loading = this.#loadAll(distinct);
    const isLast = keys.length < limit && !hasMore;
    const next = isLast ? null : (fitting.at(-1)?.position ?? null);
    // A record's sort value may have changed since the search, so compute its position from the
    // loaded record. Leave it out if it no longer lies between `after` and `next`.
    const records = (await loading).flatMap((record) => {
      const position = order.positionOf(record.key, record.columns.fields);
      if (position === null || !this.#takes(record)) return [];
      if (after !== '' && order.compare(position, after) <= 0) return [];
      return next !== null && order.compare(position, next) > 0 ? [] : { ...record, position };
    });
    return { records: records.sort((a, b) => order.compare(a.position, b.position)), next };
  }

  /**
   * Returns an item for each of the given keys whose entity matches the filter. The items omit the
   * entities' states, which might not fit into a message, but have the redacted error of a halt.
   */
  async matching(keys: readonly string[]): Promise<ListedItem[]> {
    const records = await this.#loadAll(keys);
    return records
      .filter((record) => this.#takes(record))
      .map((record) => {
        const { halted } = record.columns;
        return { ...bareItemOf(record), ...(halted !== null && { redactedHalted: halted }) };
      });
  }

  async #loadAll(keys: readonly string[]): Promise<readonly Loaded[]> {
    const loading = this.#shared.loading.then(() =>
      Promise.all(keys.map((key) => this.#load(key))),
    );
    this.#shared.loading = loading.then(ignore, ignore);
    return (await loading).flat();
  }

  async #load(key: string): Promise<readonly Loaded[]> {
    const { store, kind } = this.#host;
    const { body, columns } = await store.read(readOf(kind.name, key));
    return body && columns ? [{ key, body, columns }] : [];
  }

  #takes({ body, columns }: Loaded): boolean {
    if (!meets(columns, columns.due, this.#conditions)) return false;
    const group = {
      state: columns.state,
      version: columns.version,
      isOld: columns.status === null,
    };
    if (!this.#selection.doubts(group)) return this.#selection.takes(group);
    return this.#selection.takes({ ...group, state: this.#host.envelopes.read(body).state });
  }
}

function itemOf(record: Loaded, cursor: string | null, host: ListHost): ListedItem {
  const { columns } = record;
  const state = stateOf(record, host);
  const own = bareItemOf(record);
  // Also pass on the redacted error from the column `halted`, for operators' lists. They cannot
  // redact the error themselves, because it may quote a step's input, which an item does not
  // contain.
  const isRedacted = columns.halted !== null && columns.halted !== fieldsOf(state).halted;
  const redacted = isRedacted && { redactedHalted: columns.halted };
  return { ...state, ...own, ...redacted, ...(cursor !== null && { cursor }) };
}

function bareItemOf({ key, columns }: Loaded): ListedItem {
  return { key, since: new Date(columns.since), revision: columns.revision ?? 0 };
}

/**
 * The entity's state as `list` returns it. For an unreadable record it is built from the row's
 * columns, so that one such record does not fail the page.
 */
export function stateOf(
  { body, columns }: { readonly body: Uint8Array; readonly columns: RecordColumns },
  host: Omit<ListHost, 'maxBytes'>,
): object {
  const shown = shownState({ tag: null, row: { body, columns, due: null } }, host.kind, host);
  if (shown.type === 'state') return fieldsOf(shown.state);
  const status = columns.status === 'done' ? 'done' : 'active';
  const halted = columns.halted ?? textOf(fieldsOf(shown).error);
  return { status, value: valueIn(columns.state), halted };
}

function ignore(): void {}
