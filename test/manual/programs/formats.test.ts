/** docs/internals/formats.md has the tables, columns and encodings that the code has. */
import { readdirSync, readFileSync } from 'node:fs';
import { blake2b } from '@noble/hashes/blake2.js';
import { expect, test } from 'vitest';
import { backticked, section, tableRows } from '../../../harness/manual/markdown.ts';
import { EXT } from '../../../src/codec/foreign.ts';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { RecordCodec } from '../../../src/durable/record/record-codec.ts';

const root = new URL('../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, root), 'utf8');
const page = read('docs/internals/formats.md');

/** The rows of the first table below a heading. */
const rowsOf = (heading: string) =>
  tableRows(
    section(page, heading)
      .split('\n\n')
      .find((part) => part.startsWith('|')) ?? '',
  );
const namesIn = (heading: string) => rowsOf(heading).flatMap(([cell = '']) => backticked(cell));

test('formats.md lists every SQL table', () => {
  const sql = readdirSync(new URL('sql', root)).map((name) => read(`sql/${name}`));
  const tables = sql.join().match(/(?<=table (?:if not exists )?|%s\.)chartmesh_\w+/g);
  expect(namesIn('Tables').sort()).toEqual([...new Set(tables)].sort());
});

test('formats.md lists every column of the entity table', () => {
  const sql = read('sql/postgres.sql');
  const [, created = ''] = /create table chartmesh_entity \((.*?)primary key/s.exec(sql) ?? [];
  const [, added = ''] = /alter table chartmesh_entity\n(.*?);\n/s.exec(sql) ?? [];
  const columns = [
    ...(created.match(/(?<=^ +)\w+/gm) ?? []),
    ...(added.match(/(?<=not exists )\w+/g) ?? []),
  ];
  expect(namesIn('Entities').sort()).toEqual(columns.sort());
});

test('formats.md lists every MessagePack extension type', () => {
  expect(rowsOf('Values').map(([type]) => Number(type) & 0xff)).toEqual(Object.values(EXT));
});

test.each(['o-17', 'é'])(
  'the hash formula of formats.md gives the same shard as the code for the key %s',
  (key) => {
    const digest = Buffer.from(blake2b(Buffer.from(key), { dkLen: 8 }));
    expect(Number(digest.readBigUInt64BE() % 256n)).toBe(shardOf(key));
  },
);

const sample = (path: string) => JSON.parse(read(`test/durable/store/${path}`));
const bodiesOf = (rows: readonly { readonly body: string }[]) => rows.map(({ body }) => body);
const formatOf = (body: string) => Buffer.from(body, 'base64')[1];
/** The fields that contain data of the application, whose keys are not part of the format. */
const USERS = /^(?:value|context|input|output|error|event|params|historyValue|progress|sources)$/;

function fieldsIn(value: unknown, parent = ''): readonly string[] {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
  const hasOwnKeys = Array.isArray(value) || parent === 'children';
  return Object.entries(value).flatMap(([key, part]) => {
    if (hasOwnKeys) return fieldsIn(part);
    return USERS.test(key) ? [key] : [key, ...fieldsIn(part, key)];
  });
}

test.each([
  [1, 1, [sample('format-1/entity.json').body]],
  [2, 3, bodiesOf(sample('format-2/rows.json').tables.chartmesh_entity)],
  [3, 3, bodiesOf(sample('format-3/rows.json').chartmesh_entity).slice(0, 1)],
  [
    4,
    3,
    bodiesOf(sample('format-4/rows.json').chartmesh_entity).filter((body) => formatOf(body) === 4),
  ],
])(
  'the sample records of format %i have the documented layout, and only documented fields',
  (format, values, bodies) => {
    const codec = new RecordCodec({ toParts: () => null, fromParts: () => 'a reference' });
    const specified = backticked(page).join().split(/\W+/);
    for (const body of bodies) {
      const envelope = Object(codec.read(Buffer.from(body, 'base64')));
      const record = codec.readParts(envelope[7]);
      expect([envelope[0], record.length]).toEqual([format, values]);
      expect(fieldsIn(record)).toContain('status');
      expect(fieldsIn(record).filter((field) => !specified.includes(field))).toEqual([]);
    }
  },
);
