/** Formats due times, and parses durations such as `10 min` or `1h30m`. */
import { preview } from '../../errors.ts';
import { elapsedText, UNIT_MS } from '../../support/durations.ts';
import { UsageError } from './failures.ts';

const TYPED: Readonly<Record<string, number>> = { ...UNIT_MS, w: 7 * UNIT_MS.d, m: UNIT_MS.min };
const PART = /(\d+(?:\.\d+)?) ?(ms|min|[wdhms]) ?/gy;

/**
 * Formats a due time as `in 5 s` or `5 s overdue`. Less than a second does not count as overdue,
 * since it may just be the latency of the node's answer.
 */
export function dueText(due: number, now: number): string {
  if (now - due >= UNIT_MS.s) return `${elapsedText(now - due)} overdue`;
  return `in ${elapsedText(due - now)}`;
}

/** `1w`, `2d`, `1.5h`, `1h30m`, `10min` or `30s` in milliseconds. Null for any other text. */
export function durationIn(text: string): number | null {
  const parts = [...text.matchAll(PART)];
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== text) return null;
  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (TYPED[unit] ?? 0), 0);
}

/** @throws UsageError */
export function readDuration(option: string, text: string): number {
  const ms = durationIn(text);
  if (ms !== null) return ms;
  throw new UsageError(
    `--${option} takes a time such as 2d, 3h, 10m, 30s, 1h30m or 1w, got ${preview(text)}`,
  );
}
