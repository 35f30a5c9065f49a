/** Formats and parses durations such as `10 min` or `1h30m`. */
import { preview } from '../../errors.ts';
import { UsageError } from './failures.ts';

const UNITS = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 } as const;
const TYPED: Readonly<Record<string, number>> = { ...UNITS, w: 7 * UNITS.d, m: UNITS.min, ms: 1 };
const PART = /(\d+(?:\.\d+)?) ?(ms|min|[wdhms]) ?/gy;

/** Formats a duration in the largest unit of which it has at least two. */
export function durationText(ms: number): string {
  const [unit, size] = Object.entries(UNITS).find(([, each]) => ms >= 2 * each) ?? ['s', UNITS.s];
  return `${Math.floor(ms / size)} ${unit}`;
}

/**
 * Formats a due time as `in 5 s` or `5 s overdue`. Less than a second does not count as overdue,
 * since it may just be the latency of the node's answer.
 */
export function dueText(due: number, now: number): string {
  if (now - due >= UNITS.s) return `${durationText(now - due)} overdue`;
  return `in ${durationText(Math.max(0, due - now))}`;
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
