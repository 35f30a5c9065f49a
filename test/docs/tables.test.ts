/** The tables of the pages name members, errors and limits that exist, with their values. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { AskError, type AskReason, createCluster } from '../../src/index.ts';
import { SHARDING } from '../../src/limits/sharding.ts';
import { LIMITS } from '../../src/limits.ts';
import * as sharding from '../../src/sharding/index.ts';
import * as shardingTesting from '../../src/testing/sharding.ts';
import { backticked, section, tableRows } from '../readme/markdown.ts';

const read = (name: string) =>
  readFileSync(new URL(`../../docs/${name}.md`, import.meta.url), 'utf8');

/** The first word of each piece of code in the first column. */
const listed = (text: string) =>
  tableRows(text).flatMap(([first = '']) =>
    backticked(first).map((code) => /^\w+\$?/.exec(code)?.[0] ?? code),
  );

test('docs/actors.md lists every member of `Cluster.actors`', () => {
  const { actors } = createCluster();
  const members = Object.getOwnPropertyNames(Object.getPrototypeOf(actors));
  const all = [...members, ...Object.keys(actors)].filter((name) => name !== 'constructor');
  expect(listed(section(read('actors'), 'Calls')).sort()).toEqual(all.sort());
});

test('docs/actors.md lists the reasons of an AskError, and which are worth a retry', () => {
  const page = section(read('actors'), 'How an ask fails');
  const errors = listed(page).map((reason) => new AskError('a', reason as AskReason, 'no'));
  expect(errors).toHaveLength(13);
  expect(errors.filter(({ hint }) => hint === undefined)).toEqual([]);

  const [, sentence = ''] = /`retryable` is true for ([^.]*)\./.exec(page) ?? [];
  const retryable = errors.filter((error) => error.retryable).map(({ reason }) => reason);
  expect([...backticked(sentence)].sort()).toEqual(retryable.sort());
});

test('docs/actors.md has the actual limits', () => {
  const rows = tableRows(section(read('actors'), 'Limits'));
  expect(rows.length).toBeGreaterThan(8);
  for (const [name = '', value = ''] of rows) {
    expect(written(value), name).toBe(Reflect.get(LIMITS, backticked(name)[0] ?? ''));
  }
});

test('docs/sharding.md names exports and errors that exist', () => {
  const [top = '', ...sections] = read('sharding').split('\n## ');
  const names = listed(top);
  expect(names.length).toBeGreaterThan(15);
  const errors = backticked(sections.join()).filter((name) => name.endsWith('Error'));
  expect(errors.length).toBeGreaterThan(20);
  const exported = { ...sharding, ...shardingTesting };
  expect([...names, ...errors].filter((name) => !(name in exported))).toEqual([]);
});

test('docs/sharding.md has the actual limits', () => {
  const rows = tableRows(section(read('sharding'), 'Guarantees'));
  expect(rows).toHaveLength(6);
  for (const [name = '', value = ''] of rows) {
    const limit = value === 'none' ? Number.POSITIVE_INFINITY : written(value);
    expect(limit, name).toBe(Reflect.get(SHARDING, backticked(name)[0] ?? ''));
  }
});

test('docs/tls.md says how long the previous secret stays valid', () => {
  expect(read('tls').replace(/\s+/g, ' ')).toContain(
    `\`limits.secretGraceMs\` (${LIMITS.secretGraceMs / 60_000} minutes)`,
  );
});

/** `1 MiB` or `10,000` as a number. */
function written(text: string): number {
  const [, digits = '', unit] = /^([\d,]+)( MiB)?$/.exec(text) ?? [];
  return Number(digits.replaceAll(',', '')) * (unit ? 2 ** 20 : 1);
}
