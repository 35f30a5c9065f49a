/** Formats durations for people. */

export const UNIT_MS = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1 } as const;

function unitOf(ms: number): readonly [unit: string, size: number] {
  return Object.entries(UNIT_MS).find(([, size]) => ms >= size) ?? ['ms', 1];
}

/** Formats a duration in its largest unit, with at most one decimal: `250 ms`, `1.5 h`, `30 d`. */
export function durationText(ms: number): string {
  const [unit, size] = unitOf(ms);
  return `${Math.round((ms / size) * 10) / 10} ${unit}`;
}

/**
 * Formats a time that is still running, such as an age. It is rounded down to whole units, so that
 * it does not change at every glance. Only below two minutes, hours or days does it keep a decimal.
 */
export function elapsedText(ms: number): string {
  if (ms < UNIT_MS.s) return '0 s';
  const [unit, size] = unitOf(ms);
  const step = unit === 's' || ms >= 2 * size ? size : size / 10;
  return durationText(ms - (ms % step));
}
