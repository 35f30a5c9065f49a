import { keyFault } from '../durable/store/storable.ts';
import { InvalidWebOptionError } from '../errors/web.ts';
import { WEB } from '../limits/web.ts';
import type { Clock } from '../ports.ts';

/**
 * The authenticated user behind a request. Add fields such as roles with
 * `declare module 'chartmesh/web'`.
 */
export interface Caller {
  /** Identifies the user, in at most 256 bytes. The machine receives it as `event.by`. */
  readonly id: string;
  /**
   * When the login expires, in milliseconds since 1970. The caller's streams close at that time.
   */
  readonly until?: number | undefined;
}

/** @throws InvalidWebOptionError */
export function checkCaller({ id, until = 0 }: Caller): void {
  if (keyFault(id) !== null || Buffer.byteLength(id) > WEB.maxCallerBytes) {
    const rule = `a string of 1 to ${WEB.maxCallerBytes} bytes`;
    throw new InvalidWebOptionError(`the id of a caller must be ${rule}`);
  }
  // A login with a non-numeric expiry would never expire.
  if (typeof until !== 'number' || Number.isNaN(until)) {
    throw new InvalidWebOptionError('`until` of a caller must be milliseconds since 1970');
  }
  // Catch seconds passed by mistake (years 2001 to 2286): read as milliseconds they fall in 1970,
  // and nobody could log in.
  if (until >= 1e9 && until < 1e10) {
    throw new InvalidWebOptionError(
      '`until` of a caller is in seconds: multiply it by 1,000, because it must be in milliseconds',
    );
  }
}

/** The time until the login ends; 0 or less after that. */
export function remainingMs({ until = Number.POSITIVE_INFINITY }: Caller, clock: Clock): number {
  return until - clock.wallNow();
}
