/** Checks the time zone of a `cron`. */
import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';

/**
 * Abbreviations that `Intl` accepts, but that many people use for another place, or for a zone with
 * daylight saving time. Each has the zone that is probably meant.
 */
const MISLEADING = new Map([
  ['ART', 'America/Argentina/Buenos_Aires'],
  ['AST', 'America/Halifax'],
  ['BST', 'Europe/London'],
  ['ECT', 'America/Guayaquil'],
  ['EST', 'America/New_York'],
  ['MST', 'America/Denver'],
  ['NST', 'America/St_Johns'],
  ['SST', 'Asia/Singapore'],
]);

/** A machine may call `cron` in each transition, so each abbreviation is reported once. */
const reported = new Set<string>();

/** Requires a time zone: croner would default to the process's, which may differ between nodes. */
export function checkZone(timeZone: string): void {
  const resolved = typeof timeZone === 'string' ? resolvedZoneOf(timeZone) : null;
  if (resolved === null) {
    const reason = `cron() takes an IANA time zone, such as 'Europe/Prague' or 'UTC', got ${preview(timeZone)}`;
    throw new InvalidArgumentError(reason, 'timeZone');
  }
  const abbreviation = timeZone.toUpperCase();
  const meant = MISLEADING.get(abbreviation);
  if (meant === undefined || reported.has(abbreviation)) return;
  reported.add(abbreviation);
  // Machines also run in browsers, which have no `process`.
  globalThis.process?.emitWarning?.(
    `cron reads the time zone '${abbreviation}' as ${resolved}. Use a full IANA name, such as '${meant}'.`,
    { code: 'CHARTMESH_TIME_ZONE' },
  );
}

function resolvedZoneOf(timeZone: string): string | null {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  } catch {
    return null;
  }
}
