/** Formats numbers, times and names. */
import { elapsedText } from '../../../support/durations.ts';
import { parseExactJson } from '../../../support/json.ts';
import { counted } from '../../../support/plurals.ts';
import { quoted } from '../../../support/shell.ts';
import type { Work } from '../../protocol/views.ts';

export const number = new Intl.NumberFormat('en').format;

const compact = new Intl.NumberFormat('en', { notation: 'compact' }).format;

/**
 * Formats a count as `9,475` or `30K`, because the box of a state has room for only five characters
 * beside its name.
 */
export const shortNumber = (count: number): string =>
  count < 10_000 ? number(count) : compact(count);

/** The sign after a count that has stopped at its cap, as in `10,000+`. */
export const capSign = (isCapped = false): string => (isCapped ? '+' : '');

/**
 * A delay is shown as late only beyond this time, because it may have fired since the last poll.
 */
export const OVERDUE_MS = 3_000;

/** `in 1:05`, `in 29 d` or `2 min late`. */
export function countdown(leftMs: number): string {
  if (-leftMs > OVERDUE_MS) return `${elapsedText(-leftMs)} late`;
  const seconds = Math.max(0, Math.ceil(leftMs / 1_000));
  if (seconds >= 600) return `in ${elapsedText(seconds * 1_000)}`;
  return `in ${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}

export const timeOfDay = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' }).format;
export const day = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium' }).format;

/** The date in a field such as `paidAt`, if it holds milliseconds between 2001 and 2286. */
export function dateIn(name: string, value: unknown): string | undefined {
  const isTime = /(?:At|_at)$/.test(name) && typeof value === 'number';
  return isTime && value >= 1e12 && value < 1e13 ? `${day(value)}, ${timeOfDay(value)}` : undefined;
}

export const NODE_CHARTS: Readonly<Record<string, string>> = {
  'node:cluster': 'Node lifecycle',
  'node:peer': 'Peers',
  'node:seed': 'Seeds',
};

export const titleOf = (machine: string): string =>
  NODE_CHARTS[machine] ?? machine.slice(machine.indexOf(':') + 1);

interface Target {
  readonly machine: string;
  readonly key: string;
  readonly nodeName: string | null;
  readonly status: string;
  readonly work?: readonly Pick<Work, 'id' | 'isAbandoned'>[];
}

/** The command that acts on an instance. Null if no command can. */
export function commandFor({ machine, key, nodeName, status, work }: Target): string | null {
  const [, type, kind] = /^(entity|actor):([^/]+)$/.exec(machine) ?? [];
  if (!kind || (status !== 'active' && status !== 'halted')) return null;
  const target = quoted(type === 'actor' ? `${kind}/${key}@${nodeName}` : `${kind}/${key}`);
  const abandoned = work?.find(({ isAbandoned }) => isAbandoned);
  if (abandoned) return `npx chartmesh resolve ${target} ${quoted(abandoned.id)} --output JSON`;
  return `npx chartmesh ${status === 'halted' ? `retry ${target}` : `send ${target} EVENT`}`;
}

/**
 * Parses JSON that a user has typed.
 *
 * @throws Error, whose message names the field `what`
 */
export function parseJson(text: string, what: string): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    throw new Error(`${what} cannot be read as JSON: ${messageOf(error)}`);
  }
}

/** Like `parseJson`, for an object. An empty text is an empty object. */
export function parseObject(text: string, what: string): object {
  const value = text.trim() === '' ? {} : parseJson(text, what);
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value;
  throw new Error(`${what} must be a JSON object, such as { "reason": "duplicate" }`);
}

export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

/** The number of items that a node sends of a long list. */
const SHOWN_ITEMS = 100;

/** The size of a list or an object from a context. */
export function sizeText(value: object): string {
  if (!Array.isArray(value)) return counted(Object.keys(value).length, 'field');
  // The node cuts a long list, and appends an item such as "500 more".
  const [, more] = /^"(\d+) more"$/.exec(JSON.stringify(value[SHOWN_ITEMS]) ?? '') ?? [];
  const isCut = more !== undefined && value.length === SHOWN_ITEMS + 1;
  return counted(isCut ? SHOWN_ITEMS + Number(more) : value.length, 'item');
}

/** `2`, or `2.1` for a kind with a `minorVersion`. */
export function versionText(version: number, minorVersion = 0): string {
  return minorVersion > 0 ? `${version}.${minorVersion}` : `${version}`;
}

/** A count of 0 means that an incomplete search has found none. */
export function blockedText({ count, isAtLeast }: { count: number; isAtLeast: boolean }): string {
  return count === 0 ? 'blocked: not known' : `${number(count)}${capSign(isAtLeast)} blocked`;
}
