/**
 * The part of a store's port behind `list` and `count`. Each call reads a bounded piece of one
 * index. The node chooses the index, and has the last word on each row.
 */

/**
 * By the name of each index: the value as JSON, or null when its function has given none. `NAMES`
 * has all names in their order, joined by commas.
 */
export type Fields = Readonly<Record<string, string | null>>;

export const NAMES = '*';

/** The columns of a record that searches look at. */
interface Columns {
  readonly version: number;
  readonly since: number;
  readonly status: string | null;
  readonly halted: string | null;
  readonly fields?: Fields | undefined;
}

/** A row of chartmesh_field. */
export interface FieldValue {
  readonly field: string;
  readonly value: string;
}

/** What a write changes in chartmesh_field. */
export interface FieldChanges {
  readonly removed: readonly FieldValue[];
  readonly added: readonly FieldValue[];
}

/** What the columns tell of the state of an entity. Entities of one sort match or fail alike. */
export interface Sort {
  readonly state: string;
  readonly version: number;
  /** Format 1 has no status. */
  readonly isOld: boolean;
}

export function sortText({ state, version, isOld }: Sort): string {
  return `${version}${isOld ? '-' : ':'}${state}`;
}

/**
 * States are named by exclusion. So an entity is still found when it enters a state that no entity
 * had when the node read the states.
 */
export interface Conditions {
  readonly kind: string;
  readonly skippedStates: readonly string[];
  /** Of `sortText`, for states that match in some versions only. */
  readonly skippedSorts: readonly string[];
  readonly fields: readonly FieldValue[];
  /** A record of format 1 that has not halted passes as both `active` and `done`. */
  readonly status: 'active' | 'done' | 'halted' | null;
  /** Wall time in whole ms: only entities with an earlier start of their state. */
  readonly before: number | null;
}

/** `keys` and a field have the order of the keys. `states` and `halted` are read as a whole. */
export type IndexName = 'keys' | 'states' | 'halted' | FieldValue;

/** A search in the order of the keys. */
export interface Search extends Conditions {
  readonly order?: 'key';
  readonly along: IndexName;
  /** Only greater keys. */
  readonly after: string;
  /** The most entries of the index to read. */
  readonly steps: number;
  /** The most keys to return. Null returns `totals` in place of keys. */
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

export interface FoundRow extends Pick<Columns, 'version' | 'since' | 'halted'> {
  readonly key: string;
  readonly state: string;
  readonly due: number | null;
}

export interface FoundKey {
  readonly key: string;
  /** Of the record. */
  readonly bytes: number;
}

export interface Found {
  /** The result of a `SinceSearch`, which leaves the other members empty. */
  readonly rows?: readonly FoundRow[];
  /** By their UTF-8 bytes. */
  readonly keys: readonly FoundKey[];
  readonly totals: readonly (Sort & { readonly count: number })[];
  /**
   * The key at which the steps have ended; null when the index ends sooner. It equals `after` when
   * an index that is read as a whole has `steps` entries or more.
   */
  readonly reached: string | null;
}

/**
 * The shape of a record is its version and the names of its fields, as in `2:customer,seats`. A
 * record of format 1 has `2-`.
 */
export function shapeText({ version, status, fields }: Columns): string {
  return status === null ? `${version}-` : `${version}:${fields?.[NAMES] ?? ''}`;
}

/** Says that the kind may have records of this shape. A row of chartmesh_field without a field. */
export interface ShapeNote {
  readonly shape: string;
  /** The life that has written such a record, as a text. Empty after a scan has found one. */
  readonly writer: string;
}

export interface ShapeNotes {
  /** `isGone`: the writer has ended and owns no shard, so it writes nothing more. */
  readonly notes: readonly (ShapeNote & { readonly isGone: boolean })[];
  /** Some shard is not marked. A node of format 1 may get it, and would leave no note. */
  readonly isOpen: boolean;
}

export interface ShapeScan {
  /** Each shape among the records, with the first key that has it. */
  readonly shapes: readonly { readonly shape: string; readonly key: string }[];
  /** See `Found`. */
  readonly reached: string | null;
}

/** From the JSON in the column `fields`. */
export function fieldsIn(json: string | null | undefined): Pick<Columns, 'fields'> {
  return json ? { fields: JSON.parse(json) } : {};
}

export interface Searches {
  /** The rows of one call come from one snapshot. */
  find(search: Search | SinceSearch): Promise<Found>;
  /** Reads the shapes of so many records after the key. */
  scanShapes(kind: string, after: string, steps: number): Promise<ShapeScan>;
  shapes(kind: string): Promise<ShapeNotes>;
  /** Changes the notes in one transaction. No note may be in both lists. */
  noteShapes(
    kind: string,
    added: readonly ShapeNote[],
    removed: readonly ShapeNote[],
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
