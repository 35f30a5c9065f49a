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

/**
 * Requires a time zone: croner would default to the process's, which may differ between nodes.
 * `accepted` lists the misleading abbreviations that are not refused.
 */
export function checkZone(timeZone: string, accepted: readonly string[] = []): void {
  const resolved = typeof timeZone === 'string' ? resolvedZoneOf(timeZone) : null;
  if (resolved === null) {
    const reason = `cron() takes an IANA time zone, such as 'Europe/Prague' or 'UTC', got ${preview(timeZone)}`;
    throw new InvalidArgumentError(reason, 'timeZone');
  }
  const abbreviation = timeZone.toUpperCase();
  const meant = MISLEADING.get(abbreviation);
  if (meant === undefined || accepted.includes(abbreviation)) return;
  const reason = `the time zone '${abbreviation}' would mean ${resolved}: use a full IANA name, such as '${meant}'`;
  throw new InvalidArgumentError(reason, 'timeZone');
}

function resolvedZoneOf(timeZone: string): string | null {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  } catch {
    return null;
  }
}
