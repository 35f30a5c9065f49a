/** The users of the console, and what each of them may see and do. */
import { keyFault } from '../../durable/store/storable.ts';
import { InvalidConsoleOptionError } from '../../errors/console.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { WEB } from '../../limits/web.ts';
import { Refusal } from '../../web/refusal.ts';
import { type ConsoleRight, type Link, RIGHTS, type Sender } from '../protocol/views.ts';

/** A user of the console. Every user has read access. */
export interface ConsoleUser {
  /** Recorded as `by` in the history of entities, and in the log. At most 256 bytes. */
  readonly id: string;
  /** The user's rights. An empty list makes the console read-only. */
  readonly may: readonly ConsoleRight[];
  /**
   * The only kinds that the user may see and act on. All other kinds are left out of links,
   * problems, counts and searches, and so are actors and the cluster. The contexts, events and
   * errors of a visible entity are not filtered, and may mention other kinds. Default: everything.
   */
  readonly kinds?: readonly string[] | undefined;
}

/**
 * Validates the result of the option `user`, which plain JavaScript does not type-check. For
 * example, `kinds: 'orders'` would grant every kind whose name is a substring of it.
 */
export function checkUser(user: ConsoleUser): void {
  const { id, may, kinds = [] } = fieldsOf(user);
  const invalid = (rule: string) => new InvalidConsoleOptionError(`\`user\` must return ${rule}`);
  if (keyFault(id) !== null || Buffer.byteLength(String(id)) > WEB.maxCallerBytes) {
    throw invalid(`null, or an object whose id is a string of 1 to ${WEB.maxCallerBytes} bytes`);
  }
  if (!Array.isArray(may)) throw invalid('`may`, an array of rights');
  const unknown = may.filter((right) => !RIGHTS.includes(right));
  if (unknown.length > 0) {
    throw invalid(`rights among ${RIGHTS.join(', ')}, got ${preview(unknown[0])}`);
  }
  if (!Array.isArray(kinds)) throw invalid('`kinds` as an array of names, or not at all');
}

/** Refuses a request with an explanation for the user. */
export class Forbidden extends Refusal {
  constructor(message: string) {
    super('forbidden');
    this.message = message;
  }
}

/** @throws Forbidden */
export function requireRight({ may }: ConsoleUser, right: ConsoleRight): void {
  if (!may.includes(right)) throw new Forbidden(`you do not have the right "${right}"`);
}

/** A child machine, such as `entity:orders/fulfil`, belongs to its kind. */
export function seesMachine({ kinds }: ConsoleUser, machine: string): boolean {
  return kinds?.includes(/^entity:([^/]+)/.exec(machine)?.[1] ?? '/') ?? true;
}

/** `id` is `kind/key`. */
export function linkTo(user: ConsoleUser, id: string): Link {
  const slash = id.indexOf('/');
  const kind = id.slice(0, slash);
  return seesMachine(user, `entity:${kind}`) ? { kind, key: id.slice(slash + 1) } : { kind: null };
}

/** The sender in a history or a dead letter is `kind/key` for an entity, and otherwise any text. */
export function senderOf(
  user: ConsoleUser,
  by: string | null | undefined,
  isKind: (name: string) => boolean,
): Sender {
  if (!by?.includes('/')) return by ?? null;
  const link = linkTo(user, by);
  return link.kind === null || isKind(link.kind) ? link : by;
}
