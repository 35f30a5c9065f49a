/** The tables of the page on membership hold what the code has. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { Cluster, ConnectError, type ConnectReason, createCluster } from '../../src/index.ts';
import { backticked, section, tableRows } from './markdown.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const read = (name: string) => readFileSync(`${root}docs/${name}.md`, 'utf8');

/** The first word of each piece of code in a cell. */
const names = (cell = '') => backticked(cell).map((text) => /^[\w.]+\$?/.exec(text)?.[0] ?? text);
const firstColumn = (text: string) => tableRows(text).flatMap(([cell]) => names(cell));

test('docs/membership.md has every member of a cluster, and no other', () => {
  const cluster = createCluster();
  const methods = Object.getOwnPropertyNames(Object.getPrototypeOf(cluster));
  const members = [...methods.filter((name) => name !== 'constructor'), ...Object.keys(cluster)];
  expect(firstColumn(section(read('membership'), 'The cluster object')).sort()).toEqual(
    members.sort(),
  );
  expect(Object.getPrototypeOf(Object.getPrototypeOf(Cluster))).toBe(
    Object.getPrototypeOf(cluster),
  );
});

test('docs/membership.md has every reason of a ConnectError, and says which are temporary', () => {
  const reasons: Record<ConnectReason, true> = {
    timeout: true,
    refused: true,
    unreachable: true,
    auth: true,
    certificate: true,
    plaintext: true,
    version: true,
    cluster_name: true,
    self: true,
    already_connected: true,
    name_conflict: true,
    leaving: true,
    busy: true,
    stale: true,
    wrong_peer: true,
    protocol: true,
  };
  const isReason = (name: string): name is ConnectReason => name in reasons;
  const rows = tableRows(section(read('membership'), 'Single connections'));
  const listed = rows.flatMap(([cell]) => names(cell));
  expect([...listed].sort()).toEqual(Object.keys(reasons).sort());

  const later = rows.filter(([, advice = '']) => /try later|the same/.test(advice));
  const retryable = listed.filter((name) => isReason(name) && new ConnectError('', name).retryable);
  expect(later.flatMap(([cell]) => names(cell))).toEqual(retryable);
});
