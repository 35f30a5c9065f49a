/**
 * The store operations behind `list` and `count`. Each call reads a bounded range of one index. The
 * node chooses the index, and makes the final decision on whether a row matches.
 */

/**
 * The indexed values of an entity, by index name. Each is JSON, or null if the index function
 * returned no value. The object also has an entry for each sort of the kind (see
 * `sorted-fields.ts`). The entry with the key `NAMES` lists the names of the other entries in
 * order, joined by commas.
 */
export type Fields = Readonly<Record<string, string | null>>;

export const NAMES = '*';

/** The columns of a record that searches read. */
interface Columns {
  readonly version: number;
  readonly since: number;
  readonly status: string | null;
  readonly halted: string | null;
  readonly fields?: Fields | undefined;
}

/** One indexed value of an entity, as a row of the table `chartmesh_field`. */
export interface FieldValue {
  readonly field: string;
  readonly value: string;
}

/** The indexed values that a write removes from and adds to the table `chartmesh_field`. */
export interface FieldChanges {
  readonly removed: readonly FieldValue[];
  readonly added: readonly FieldValue[];
}

/**
 * A group of entities with the same stored state, machine version and storage format. A filter on
 * the state matches either all entities of a group or none.
 */
export interface StateGroup {
  readonly state: string;
  readonly version: number;
  /** True for a record of format 1, which stores no status. */
  readonly isOld: boolean;
}

export function stateGroupId({ state, version, isOld }: StateGroup): string {
  return `${version}${isOld ? '-' : ':'}${state}`;
}

/**
 * The filters of a search. They list the states to exclude, not those to include. The node builds
 * the list before the search, from the states that are in use at that time. With a list of states
 * to include, it would miss an entity that meanwhile enters a state not used before.
 */
export interface Conditions {
  readonly kind: string;
  readonly skippedStates: readonly string[];
  /**
   * Groups of entities to exclude, each given by its `stateGroupId` (version and state). This is
   * for states that match the filter in only some machine versions.
   */
  readonly skippedSorts: readonly string[];
  readonly fields: readonly FieldValue[];
  /**
   * Only entities with this status; null for any. A record of storage format 1 has no status, and
   * matches both `active` and `done` unless it has halted.
   */
  readonly status: 'active' | 'done' | 'halted' | null;
  /**
   * Only entities that entered their state before this wall-clock time in whole ms; null for all.
   */
  readonly before: number | null;
}

/**
 * The index to scan. `keys` and field indexes are in key order, and can be read in pages. `states`
 * and `halted` are not, and must be read in one call.
 */
export type IndexName = 'keys' | 'states' | 'halted' | FieldValue;

/** A search whose results are in key order. */
export interface Search extends Conditions {
  readonly order?: 'key';
  readonly along: IndexName;
  readonly descending?: boolean;
  /** The cursor: only keys that follow this one are returned. Empty for the first page. */
  readonly after: string;
  /** Maximum number of index entries to read. */
  readonly steps: number;
  /** Maximum number of keys to return. Null requests `totals` instead of keys. */
  readonly limit: number | null;
}

/**
 * A search for the entities that have been in their state the longest. The UTF-8 bytes of the keys
 * break ties. It reads one page of the index for each state that is not skipped.
 */
export interface SinceSearch extends Conditions {
  readonly order: 'since';
  /** Only keys that contain this string. */
  readonly text: string;
  /** The last row of the previous page. */
  readonly after: Pick<FoundRow, 'since' | 'key'> | null;
  readonly limit: number;
}

/** A row of `chartmesh_field` for a sort: the encoded sort value, and the entity's key. */
export interface SortEntry {
  readonly value: string;
  readonly key: string;
}

/** A scan of the rows of one field, in the order of their values and then of their keys. */
export interface ValueSearch extends Conditions {
  readonly order: 'value';
  readonly field: string;
  readonly descending: boolean;
  /** Only rows that follow this one. */
  readonly after: SortEntry;
  /**
   * Where the scan ends: it returns only values below this one or, if descending, only this value
   * and those above.
   */
  readonly end: string;
  /** Maximum number of index rows to read. */
  readonly steps: number;
}

export type AnySearch = Search | SinceSearch | ValueSearch;

export interface FoundEntry extends SortEntry {
  /** The size of the record; null if it does not meet the conditions. */
  readonly bytes: number | null;
}

export interface FoundRow extends Pick<Columns, 'version' | 'since' | 'halted'> {
  readonly key: string;
  readonly state: string;
  readonly due: number | null;
}

export interface FoundKey {
  readonly key: string;
  /** The size of the record. */
  readonly bytes: number;
}

export interface Found {
  /** The result of a `SinceSearch`, which leaves the other members empty. */
  readonly rows?: readonly FoundRow[];
  /** The result of a `ValueSearch`, which leaves the other members empty. */
  readonly entries?: readonly FoundEntry[];
  /** The matching keys, ordered by their UTF-8 bytes. */
  readonly keys: readonly FoundKey[];
  readonly totals: readonly (StateGroup & { readonly count: number })[];
  /**
   * The key at which the scan stopped because it had read `steps` entries; null if it reached the
   * end of the index. The indexes `states` and `halted` cannot be read in pages. If such an index
   * has `steps` entries or more, it is not scanned at all, and `reached` equals `after`.
   */
  readonly reached: string | null;
}

/**
 * Returns the schema signature of a record: its machine version and the names of its indexed
 * fields, as in `2:customer,seats`. A record of storage format 1 has no indexed fields, and a
 * signature like `2-`. The store interface calls a signature a `shape`.
 */
export function schemaSignature({ version, status, fields }: Columns): string {
  return status === null ? `${version}-` : `${version}:${fields?.[NAMES] ?? ''}`;
}

/**
 * A stored note that the kind may have records with a given schema signature (`shape`): a machine
 * version and a list of index names. It is a row of `chartmesh_field` with an empty field name.
 */
export interface SignatureNote {
  readonly shape: string;
  /**
   * The id of the lease that wrote a record with this signature, as a string. It is empty if the
   * note comes from a scan of the records.
   */
  readonly writer: string;
}

export interface SignatureNotes {
  /**
   * The stored notes. `isGone` is true if the writer's lease has ended and owns no shard, so that
   * it cannot write again.
   */
  readonly notes: readonly (SignatureNote & { readonly isGone: boolean })[];
  /**
   * True if a node of storage format 1 may still own a shard of the kind. Such a node does not note
   * the signatures of the records that it writes, so `notes` may be incomplete.
   */
  readonly isOpen: boolean;
}

export interface SignatureScan {
  /**
   * Each schema signature (machine version and index names) among the scanned records, with the
   * first key that has it.
   */
  readonly shapes: readonly { readonly shape: string; readonly key: string }[];
  /**
   * The key at which the scan stopped because it had read `steps` records; null if it reached the
   * last record.
   */
  readonly reached: string | null;
}

/** Parses the JSON in the column `fields`. */
export function fieldsIn(json: string | null | undefined): Pick<Columns, 'fields'> {
  return json ? { fields: JSON.parse(json) } : {};
}

export interface Searches {
  /** Runs one search. All rows of one call come from one snapshot. */
  find(search: AnySearch): Promise<Found>;
  /**
   * Reads the schema signatures (machine version and index names) of at most `steps` records that
   * follow the key `after`.
   */
  scanShapes(kind: string, after: string, steps: number): Promise<SignatureScan>;
  shapes(kind: string): Promise<SignatureNotes>;
  /**
   * Adds and removes notes on the kind's schema signatures, in one transaction. No note may be in
   * both lists.
   */
  noteShapes(
    kind: string,
    added: readonly SignatureNote[],
    removed: readonly SignatureNote[],
  ): Promise<void>;
}

/** Whether the columns meet the conditions on fields, status and age. */
export function meets(columns: Columns, { fields, status, before }: Conditions): boolean {
  if (before !== null && columns.since >= before) return false;
  if (fields.some(({ field, value }) => columns.fields?.[field] !== value)) return false;
  if (status === null) return true;
  if (status === 'halted') return columns.halted !== null;
  return columns.halted === null && (columns.status ?? status) === status;
}
