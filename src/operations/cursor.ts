/** Cursors are part of the console's addresses, so they may arrive truncated or edited. */
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { preview } from '../errors.ts';

/**
 * Parses a cursor that is a JSON array.
 *
 * @throws InvalidEntityOptionError
 */
export function parseCursor<TCursor>(text: string, fits: (parts: unknown[]) => boolean): TCursor {
  try {
    const parts: unknown = JSON.parse(text);
    if (Array.isArray(parts) && fits(parts)) return parts as TCursor;
  } catch {
    // Text that is not JSON gets the same error.
  }
  throw new InvalidEntityOptionError(`after must be a cursor of this list, got ${preview(text)}`);
}
