/** Turns a node's failures into events, and rate-limits each kind. */
import { NotDurableError } from '../errors/machines.ts';
import { textOf } from '../errors/short-text.ts';
import type { ConnectReason } from '../errors.ts';
import type { NodeId } from '../membership/node-id.ts';
import type { Clock } from '../ports.ts';
import { errorLine } from '../redaction/error-redactor.ts';
import { isBug, thrownLocationOf } from './bug-location.ts';
import type { DeadLetter } from './dead-letter.ts';
import type { ClusterEvent, ExpiredData, FailedAttempt } from './events.ts';
import { troubleCodeOf } from './trouble-code.ts';

type RefusedEvent = Extract<ClusterEvent, { readonly type: 'peer.refused' }>;

/** A failed handshake, and the peer as far as it is known. */
export type RefusedHandshake = Omit<RefusedEvent, 'type' | 'direction' | 'suppressed'>;

export interface ActorException {
  readonly error: unknown;
  /** The message that the actor was handling, if any. */
  readonly message: unknown;
  /** True for a message of `send`, whose sender does not receive the error. */
  readonly isSent: boolean;
}

export interface FailedDial {
  readonly failure: ConnectReason;
  readonly detail: string;
  readonly peer: NodeId | null;
}

/** The reasons that are not reported as refusals: network failures, and routine refusals. */
const UNREMARKABLE: ReadonlySet<ConnectReason> = new Set([
  'timeout',
  'refused',
  'unreachable',
  'already_connected',
  'leaving',
  'busy',
  'stale',
  'self',
]);

/** The number of keys remembered. Bounds the table during a flood from many addresses. */
const MAX_KEYS = 256;
/**
 * The most variants of one key that are reported per interval. More than one is allowed, because
 * several nodes on one host may be refused. The limit keeps made-up node names from filling the
 * log.
 */
const MAX_VARIANTS = 8;
/** After this many suppressed reports, one in as many is examined. A prime avoids cycles. */
const FLOOD = 101;

interface Seen {
  readonly at: number;
  readonly variants: Set<string>;
  suppressed: number;
}

/** Lets one report per key and interval through, and counts the suppressed ones. */
export class ReportLimiter {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #seen = new Map<string, Seen>();

  constructor(clock: Clock, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /**
   * Returns null if this report must be suppressed, and otherwise the number suppressed since the
   * last one. Each new variant of a key also passes, up to `MAX_VARIANTS`.
   */
  admit(key: string, variant = ''): number | null {
    const now = this.#clock.now();
    const seen = this.#seen.get(key);
    if (seen && now - seen.at < this.#intervalMs) {
      if (!seen.variants.has(variant) && seen.variants.size < MAX_VARIANTS) {
        seen.variants.add(variant);
        return 0;
      }
      seen.suppressed += 1;
      return null;
    }
    this.#seen.delete(key);
    if (this.#seen.size >= MAX_KEYS) {
      const [oldest] = this.#seen.keys();
      if (oldest !== undefined) this.#seen.delete(oldest);
    }
    this.#seen.set(key, { at: now, variants: new Set([variant]), suppressed: 0 });
    return seen?.suppressed ?? 0;
  }

  /**
   * Suppresses most reports of a key that is flooding, and returns whether this is one of them.
   * Call it before `admit` if the variant is slow to compute.
   */
  sheds(key: string): boolean {
    const seen = this.#seen.get(key);
    if (!seen || seen.suppressed < FLOOD || seen.suppressed % FLOOD === 0) return false;
    if (this.#clock.now() - seen.at >= this.#intervalMs) return false;
    seen.suppressed += 1;
    return true;
  }

  /** Returns the counts of suppressed reports by key, and resets them. */
  takeSuppressed(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const [key, seen] of this.#seen) {
      if (seen.suppressed > 0) counts.set(key, seen.suppressed);
      seen.suppressed = 0;
    }
    return counts;
  }
}

/**
 * `handled` is the data that the failed code was handling. The event must not contain it, but the
 * logs need it to hide the secrets that the error quotes.
 */
type Emit = (event: ClusterEvent, handled?: unknown) => void;

export class Reporter {
  readonly #limiter: ReportLimiter;
  /** A separate limiter, so that dead letters cannot crowd out the reports of refused peers. */
  readonly #letters: ReportLimiter;
  readonly #flaws: ReportLimiter;
  readonly #exceptions: ReportLimiter;
  readonly #emit: Emit;

  constructor(clock: Clock, intervalMs: number, emit: Emit) {
    this.#limiter = new ReportLimiter(clock, intervalMs);
    this.#letters = new ReportLimiter(clock, intervalMs);
    this.#flaws = new ReportLimiter(clock, intervalMs);
    this.#exceptions = new ReportLimiter(clock, intervalMs);
    this.#emit = emit;
  }

  refused(direction: RefusedEvent['direction'], refusal: RefusedHandshake): void {
    const { address, reason, nodeId, detail } = refusal;
    // Key inbound refusals by host only, since each attempt comes from a new port.
    const origin = direction === 'inbound' ? address.slice(0, address.lastIndexOf(':')) : address;
    const suppressed = this.#limiter.admit(
      `${direction} ${reason} ${origin}`,
      `${nodeId} ${detail}`,
    );
    if (suppressed === null) return;
    this.#emit({ type: 'peer.refused', direction, suppressed, ...refusal });
  }

  /** Rate-limited across all addresses, since a flood may come from many. */
  linkReset(host: string): void {
    const suppressed = this.#limiter.admit('link reset');
    if (suppressed !== null) this.#emit({ type: 'link.reset', host, suppressed });
  }

  /** `seed` is the seed as configured, if the dial was for one. */
  dialFailed(
    address: string,
    { failure: reason, detail, peer: nodeId }: FailedDial,
    seed?: string,
  ): void {
    if (UNREMARKABLE.has(reason)) return;
    const refusal = { reason, address, nodeId, detail };
    this.refused('outbound', seed === undefined ? refusal : { ...refusal, seed });
  }

  seedFailed(seed: string, failure: ConnectReason): void {
    if (failure === 'self') this.#emit({ type: 'seed.self', seed });
    else this.#emit({ type: 'seed.unreachable', seed, failure });
  }

  bug(error: unknown): void {
    const message = `a bug in chartmesh dropped a link or messages; please report it: ${errorLine(error)}`;
    this.#emit({ type: 'warning', code: 'CHARTMESH_INTERNAL', message });
  }

  /** Reports every restart. The restart policy of the actor bounds their number. */
  actorRestarted(behavior: string, number: number, error: unknown, message?: unknown): void {
    this.#emit({ type: 'actor.restarted', behavior, number, error }, message);
  }

  /** Rate-limited per behavior, since any node may start actors that fail. */
  actorFailed(behavior: string, number: number, error: unknown, message?: unknown): void {
    const suppressed = this.#letters.admit(`failed ${behavior}`, textOf(error));
    if (suppressed === null) return;
    this.#emit({ type: 'actor.failed', behavior, number, error, suppressed }, message);
  }

  /** Ignores the ordinary errors of asks, which their callers receive and may well expect. */
  actorThrew(behavior: string, number: number, { error, message, isSent }: ActorException): void {
    if ((!isSent && !isBug(error)) || this.#exceptions.sheds(`actor ${behavior}`)) return;
    const location = thrownLocationOf(error);
    const suppressed = this.#exceptions.admit(`actor ${behavior}`, location);
    if (suppressed === null) return;
    this.#emit({ type: 'actor.threw', behavior, number, error, location, suppressed }, message);
  }

  /** Rate-limited by location, because the messages of one bug often differ in an id. */
  serviceThrew(service: string, method: string, error: unknown, handled: unknown): void {
    const location = thrownLocationOf(error);
    const suppressed = this.#exceptions.admit(`service ${service}`, `${method} ${location}`);
    if (suppressed === null) return;
    this.#emit({ type: 'service.threw', service, method, error, location, suppressed }, handled);
  }

  entityHalted(
    entity: string,
    error: unknown,
    atMostOnceSteps: readonly string[] = [],
    succeededSteps?: readonly string[],
  ): void {
    const steps = atMostOnceSteps.length > 0 && { atMostOnceSteps };
    this.#emit({
      type: 'entity.halted',
      entity,
      error,
      ...steps,
      ...(succeededSteps && { succeededSteps }),
    });
  }

  /** A `NotDurableError` is rate-limited, since a machine may hit the same mistake in a loop. */
  entityTroubled(entity: string, error: unknown): void {
    if (NotDurableError.is(error) && this.#flaws.admit(`${entity} ${error.message}`) === null)
      return;
    this.#emit({ type: 'entity.troubled', code: troubleCodeOf(error), entity, error });
  }

  attemptFailed(entity: string, failure: FailedAttempt): void {
    this.#emit({ type: 'step.failed', entity, ...failure });
  }

  limitPaused(limit: string, until: number, isLong: boolean): void {
    this.#emit({ type: 'limit.paused', limit, until, isLong });
  }

  storeFailed(store: string, error: unknown): void {
    this.#emit({ type: 'store.failed', store, error });
  }

  storeRecovered(store: string): void {
    this.#emit({ type: 'store.recovered', store });
  }

  storeRewound(store: string): void {
    this.#emit({ type: 'store.rewound', store });
  }

  dataExpired(kind: string, data: ExpiredData, count: number): void {
    this.#emit({ type: 'data.expired', kind, data, count });
  }

  nameConflict(nodeId: NodeId, address: string): void {
    if (this.#limiter.admit(`conflict ${nodeId}`) === null) return;
    this.#emit({ type: 'name.conflict', nodeId, address });
  }

  deadLetter(letter: DeadLetter, message?: unknown): void {
    const { reason, from, target } = letter;
    // Counts by node, not by actor: messages to made-up numbers must not fill the log.
    const suppressed = this.#letters.admit(`${reason} ${from} ${target.split('/', 1)[0]}`);
    if (suppressed === null) return;
    this.#emit({ type: 'letter.dead', suppressed, ...letter }, message);
  }

  /** A function of the user threw outside the handling of a message. */
  threw(observer: string, error: unknown): void {
    if (this.#letters.admit(`threw ${observer}`) === null) return;
    this.#emit({ type: 'observer.failed', observer, error });
  }

  addressUnreachable(nodeId: NodeId, advertised: string, observed: string, failure: string): void {
    if (this.#limiter.admit(`address ${nodeId}`) === null) return;
    this.#emit({ type: 'address.unreachable', nodeId, advertised, observed, failure });
  }
}
