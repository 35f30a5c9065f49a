/**
 * Implements `Statistics` in memory. Each function takes the rows of one kind, without those of
 * deleted entities.
 */

import { isExcused } from '../../record/due-times.ts';
import { compareStrings } from '../comparators.ts';
import {
  FIRST_DELAY,
  type HaltedGroup,
  type KindTrouble,
  type StuckCount,
  type StuckQuery,
  type TroubleQuery,
  type VersionPage,
  type VersionQuery,
} from '../statistics.ts';
import type { Message } from './inbox.ts';
import type { Row } from './row.ts';

const isActive = ({ columns }: Row) => columns.halted === null && columns.status !== 'done';
const isUnreadable = ({ columns }: Row) => columns.status === 'unreadable';
const byAge = (a: Row, b: Row) => a.columns.since - b.columns.since;

export function troubleOf(
  rows: readonly Row[],
  messages: readonly Message[],
  { dueBefore, sentBefore, maxRows, maxGroups }: TroubleQuery,
): Omit<KindTrouble, 'deadLetters'> {
  const stopped = rows.filter(({ columns }) => columns.halted !== null).sort(byAge);
  const unreadable = stopped.filter(isUnreadable).length;
  const delays = rows
    .filter(isActive)
    .flatMap(({ key, due: at }) =>
      at !== null && at >= FIRST_DELAY && at < dueBefore ? { key, at } : [],
    )
    .slice(0, maxRows);
  const stoppedKeys = new Set(stopped.map(({ key }) => key));
  const late = [
    ...delays,
    ...messages.filter(({ key, at }) => at < sentBefore && !stoppedKeys.has(key)),
  ];
  return {
    halted: stopped.length - unreadable,
    unreadable,
    groups: groupsOf(stopped.slice(0, maxRows)).slice(0, maxGroups),
    late: Math.min(new Set(late.map(({ key }) => key)).size, maxRows),
    lateSince: late.length === 0 ? null : late.reduce((a, b) => (a.at < b.at ? a : b)).at,
  };
}

function groupsOf(rows: readonly Row[]): readonly HaltedGroup[] {
  const groups = new Map<string, HaltedGroup>();
  for (const row of rows) {
    const cause = { halted: row.columns.halted ?? '', isUnreadable: isUnreadable(row) };
    const name = JSON.stringify(cause);
    const { count = 0, key = row.key } = groups.get(name) ?? {};
    const first = compareStrings(key, row.key) < 0 ? key : row.key;
    groups.set(name, { ...cause, count: count + 1, key: first });
  }
  return [...groups.values()].sort((a, b) => b.count - a.count || compareStrings(a.key, b.key));
}

export function countStuck(rows: readonly Row[], query: StuckQuery): StuckCount {
  const { states, before, maxRows } = query;
  const old = rows
    .filter(({ columns }) => states.includes(columns.state) && columns.since < before)
    .sort(byAge)
    .slice(0, maxRows);
  const count = old.filter((row) => isActive(row) && !isExcused(row.due, before)).length;
  return { count, isCut: old.length === maxRows };
}

export function versionsOf(rows: readonly Row[], query: VersionQuery): VersionPage {
  const { version, after, maxRows } = query;
  const page = rows
    .filter(({ key }) => compareStrings(key, after) > 0)
    .sort((a, b) => compareStrings(a.key, b.key))
    .slice(0, maxRows);
  const older = page.filter(({ columns }) => columns.version < version).length;
  return { older, next: page[maxRows - 1]?.key ?? null };
}
