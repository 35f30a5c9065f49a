/**
 * The column lists and SQL fragments that are shared by the statement for a batch of writes
 * (`writes.ts`) and the statement for a single write (`lone-write.ts`).
 */
import type { WriteRequest } from '../entity-store.ts';
import { DEAD_LETTER_RECEIPT_ID } from './letters.ts';

interface ColumnOf<TType extends string, TValue> {
  readonly name: string;
  readonly type: TType;
  readonly of: (write: WriteRequest) => TValue | null;
}

export type Column =
  ColumnOf<'bigint', number> | ColumnOf<'text' | 'jsonb', string> | ColumnOf<'bytea', Uint8Array>;

const RECORD: readonly Column[] = [
  { name: 'shard', type: 'bigint', of: ({ shard }) => shard },
  { name: 'tag', type: 'bigint', of: ({ tag }) => tag },
  { name: 'due', type: 'bigint', of: ({ due }) => due },
  { name: 'state', type: 'text', of: ({ columns }) => columns.state },
  { name: 'since', type: 'bigint', of: ({ columns }) => columns.since },
  { name: 'version', type: 'bigint', of: ({ columns }) => columns.version },
  { name: 'halted', type: 'text', of: ({ columns }) => columns.halted },
  { name: 'body', type: 'bytea', of: ({ body }) => body },
  { name: 'status', type: 'text', of: ({ columns }) => columns.status },
  { name: 'born', type: 'bigint', of: ({ columns }) => columns.born },
  { name: 'revision', type: 'bigint', of: ({ columns }) => columns.revision },
  { name: 'attempts', type: 'bigint', of: ({ columns }) => columns.attempts },
  { name: 'feeds', type: 'text', of: ({ columns }) => columns.feeds ?? null },
  {
    name: 'fields',
    type: 'jsonb',
    of: ({ columns: { fields } }) => (fields ? JSON.stringify(fields) : null),
  },
];

/** The columns of `chartmesh_entity` that each write sets. */
export const RECORD_COLUMNS = RECORD.map(({ name }) => name);

/**
 * All parameters of a write: the record's columns, plus its kind and key, the writer's lease id
 * (`life`), and the expected compare-and-swap tag (`was`).
 */
export const WRITE_COLUMNS: readonly Column[] = [
  { name: 'kind', type: 'text', of: ({ kind }) => kind },
  { name: 'key', type: 'text', of: ({ key }) => key },
  { name: 'life', type: 'bigint', of: ({ life }) => life },
  { name: 'was', type: 'bigint', of: ({ was }) => was },
  ...RECORD,
];

export const ownerOf = (kind: string, shard: string) => `
    select s.life from chartmesh_shard s where s.cluster = $1 and s.kind = ${kind} and s.shard = ${shard}`;

export const insertReceipts = (select: string) => `
  insert into chartmesh_once (cluster, kind, key, born, id, print, until, answer)
  ${select}
  on conflict (cluster, kind, key, id) do update
  set born = excluded.born, print = excluded.print, until = excluded.until, answer = excluded.answer`;

export const insertHistory = (select: string) => `
  insert into chartmesh_history (cluster, kind, key, born, revision, at, body)
  ${select}
  on conflict (cluster, kind, key, born, revision) do update set at = excluded.at, body = excluded.body`;

/** Selects the `ctid` of each dead letter that the receipt ids in the JSON array supersede. */
export const deadLettersWith = (kind: string, key: string, ids: string) => `
      select ctid place from chartmesh_dead
      where cluster = $1 and kind = ${kind} and key between ${key} and ${key}
        and reason <> 'item_conflict' and ${ids} ? (${DEAD_LETTER_RECEIPT_ID})
      order by key, born, id offset 0`;
