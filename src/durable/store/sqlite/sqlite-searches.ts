/**
 * Implements `Searches` on SQLite. It also maintains `chartmesh_field`, the table of the entities'
 * index and sort values.
 */
import type { WriteRequest } from '../entity-store.ts';
import { minutesSql } from '../minute-counts.ts';
import {
  type AnySearch,
  type FinalState,
  type Found,
  type FoundCreations,
  type FoundEntry,
  type FoundKey,
  type FoundRow,
  type MinuteCount,
  type SignatureNote,
  type SignatureNotes,
  type SignatureScan,
  schemaSignature,
} from '../search.ts';
import * as sql from '../search-sql.ts';
import type { Statements } from './statements.ts';

const INDEXES = {
  keys: 'sqlite_autoindex_chartmesh_entity_1',
  states: 'chartmesh_entity_state',
  halted: 'chartmesh_entity_halted',
  due: 'chartmesh_entity_due',
} as const;

const OF_VALUE = 'cluster = :cluster and kind = :kind and field = :field and value = :value';

const ADD = `
insert or ignore into chartmesh_field (cluster, kind, field, value, key)
values (:cluster, :kind, :field, :value, :key)`;

const REMOVE = `delete from chartmesh_field where ${OF_VALUE} and key = :key`;

const REMOVE_GONE = `
delete from chartmesh_field as f where ${OF_VALUE} and ${sql.isGone(':cluster')}`;

const SHAPES = `
select value as shape, key as writer, ${sql.isGone(':cluster')} as gone from chartmesh_field f
where cluster = :cluster and kind = :kind and field = ''`;

const IS_OPEN = `
select coalesce(max(marked is null), 1) as open from chartmesh_shard
where cluster = :cluster and kind = :kind`;

type Keyed = { readonly key: string };
type Scanned = { shape: string; key: string; done: number };
type Total = { state: string; version: number; old: number; count: number };

export class SqliteSearches {
  readonly #statements: Statements;

  constructor(statements: Statements) {
    this.#statements = statements;
  }

  /**
   * Updates `chartmesh_field`, the table in which `list` finds entities by index or sort value.
   * Call it after the record has been stored.
   *
   * If `notesShape` is set, it also adds a row (a `SignatureNote`) which says that the kind has
   * entities with this record's machine version and index names.
   */
  write({ kind, key, life, columns, index, notesShape }: WriteRequest): void {
    for (const row of index?.removed ?? []) this.#statements.run(REMOVE, { kind, key, ...row });
    for (const row of index?.added ?? []) this.#statements.run(ADD, { kind, key, ...row });
    if (!notesShape) return;
    const note = { kind, field: '', value: schemaSignature(columns) };
    this.#statements.run(REMOVE_GONE, note);
    this.#statements.run(ADD, { ...note, key: `${life}` });
  }

  find(search: AnySearch): Found {
    if (search.order === 'minute') {
      const minutes = this.#query<MinuteCount>((to) => minutesSql(search, to));
      return { minutes, keys: [], totals: [], reached: null };
    }
    if (search.order === 'inbox') {
      const reached = this.#query<Keyed>((to) => sql.lastMessage(search, to))[0]?.key ?? null;
      const creations = this.#query<FoundCreations>((to) => sql.creations(search, reached, to));
      return { creations, keys: [], totals: [], reached };
    }
    if (search.order === 'since') {
      const rows = this.#query<FoundRow>((to) => sql.oldest(search, to));
      return { rows, keys: [], totals: [], reached: null };
    }
    if (search.order === 'value') {
      const entries = this.#query<FoundEntry>((to) => sql.sorted(search, to));
      return { entries, keys: [], totals: [], reached: null };
    }
    const reached = this.#query<Keyed>((to) => sql.lastStep(search, to))[0]?.key ?? null;
    if (reached !== null && sql.isWhole(search.along)) {
      return { keys: [], totals: [], reached: search.after };
    }
    const rows = <Row>() => this.#query<Row>((to) => sql.found(search, reached, to));
    if (search.limit !== null) return { keys: rows<FoundKey>(), totals: [], reached };
    const totals = rows<Total>().map(({ old, ...row }) => ({ ...row, isOld: old === 1 }));
    return { keys: [], totals, reached };
  }

  scanShapes(kind: string, after: string, steps: number): SignatureScan {
    const reached = this.#query<Keyed>((to) => sql.lastKey(kind, after, steps, to))[0]?.key ?? null;
    const rows = this.#query<Scanned>((to) => sql.signaturesIn(kind, after, reached, to));
    const shapes = rows.map(({ done, ...row }) =>
      done ? { ...row, isFinished: true as const } : row,
    );
    return { shapes, reached };
  }

  finalStates(kind: string): readonly FinalState[] {
    return sql.finalStatesIn(this.#query((to) => sql.stateEnds(kind, to)));
  }

  shapes(kind: string): SignatureNotes {
    const rows = this.#statements.all<SignatureNote & { gone: number }>(SHAPES, { kind });
    return {
      notes: rows.map(({ gone, ...note }) => ({ ...note, isGone: gone === 1 })),
      isOpen: this.#statements.all<{ open: number }>(IS_OPEN, { kind })[0]?.open === 1,
    };
  }

  noteShapes(
    kind: string,
    added: readonly SignatureNote[],
    removed: readonly SignatureNote[],
  ): void {
    const rowOf = ({ shape, writer }: SignatureNote) => ({
      kind,
      field: '',
      value: shape,
      key: writer,
    });
    for (const note of removed) this.#statements.run(REMOVE, rowOf(note));
    for (const note of added) this.#statements.run(ADD, rowOf(note));
  }

  #query<Row>(build: (to: sql.Dialect) => string): readonly Row[] {
    return this.#statements.all<Row>(...statementOf(build));
  }
}

/**
 * Builds the text and the parameters of a query, except `cluster`. All values are bound as
 * parameters, so that only a few distinct statements reach the prepared statement cache.
 */
export function statementOf(build: (to: sql.Dialect) => string) {
  const values: Record<string, string | number> = {};
  const add = (value: string | number) => {
    const name = `p${Object.keys(values).length}`;
    values[name] = value;
    return `:${name}`;
  };
  const text = build({
    cluster: ':cluster',
    text: add,
    number: add,
    bytes: (value) => `x'${value.toString('hex')}'`,
    isAmong: (expression, texts) =>
      `(${expression} in (select value from json_each(${add(JSON.stringify(texts))})))`,
    contains: (expression, text) => `instr(${expression}, ${add(text)}) > 0`,
    field: (name) => `json_extract(e.fields, ${add(`$."${name}"`)})`,
    entities: (index, condition) =>
      `chartmesh_entity e indexed by ${INDEXES[index]} where ${condition}`,
    eachWith: (outer, index, condition) =>
      `${outer} cross join chartmesh_entity e indexed by ${INDEXES[index]} where ${condition}`,
    // SQLite has no lateral join, but it evaluates a correlated subquery for each outer row.
    eachPage: (outer, condition, page) =>
      `${outer} cross join chartmesh_entity e where e.rowid in (
          select e.rowid from chartmesh_entity e indexed by ${INDEXES.states}
          where ${condition} ${page})`,
  });
  return [text, values] as const;
}
