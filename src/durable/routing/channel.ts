/**
 * A channel: the ordered queue of this node's requests to one entity. To keep their order, it sends
 * to one node at a time. If that node redirects a request, the channel waits for the replies to all
 * other requests in flight, and then resends the unprocessed ones in order. It stops waiting if it
 * learns that the shard has a new owner (see `routed`).
 */
import type { Delivered } from '../../errors/actors.ts';
import type { Clock, Random, Timer } from '../../ports.ts';
import { Fifo } from '../../support/fifo.ts';
import { ShortLivedMap } from '../support/short-lived-map.ts';
import type { Deadline } from './burst-deadline.ts';
import type { EntityMesh } from './entity-mesh.ts';
import type { EntityAnswer, EntityRequest } from './frames.ts';

/** Backoff before requests are sent again. It doubles with each retry. */
const FIRST_RETRY_MS = 5;
const MAX_RETRY_MS = 80;
/**
 * An event that was in flight during this many node crashes is suspected of causing them. The
 * calling node then sends it only while no other suspect event is in flight. After one more crash,
 * the call fails with the reason `crashed`.
 */
const DEATHS_BEFORE_QUARANTINE = 2;
/**
 * Failure reasons for which a reply's `delivered: 'no'` (the event was not stored) cannot be
 * trusted. When a retry fails for one of these reasons, the entity's owner may not have checked
 * whether an earlier attempt stored the event.
 */
const UNSEEN: readonly string[] = ['not_served', 'halted', 'store', 'unreadable', 'timeout'];

/** A process to which a request was sent. */
interface Target {
  readonly node: string;
  readonly uid: string | undefined;
  /**
   * The shard's epoch (fencing token) at the time of sending. It is 0 if the shard's owner was
   * unknown, in which case the request went to a random node.
   */
  readonly epoch: number;
}

const NO_LOSSES: readonly Target[] = [];

export interface Exchange {
  readonly request: EntityRequest;
  /** The deadline of the request, in `clock.now()` time. */
  readonly until: number;
  /** Replaces `until` for a request whose deadline may move. */
  readonly deadline?: Deadline | undefined;
  /**
   * Called with the reply. `hasCopy` is true if an earlier send of this request got no reply, so a
   * node may still process that duplicate.
   */
  answered(answer: EntityAnswer, hasCopy: boolean): void;
  /**
   * Called when the request times out. `cause` is what the request was waiting for, if the entity's
   * owner has reported that.
   */
  timedOut(delivered: Delivered, cause: unknown): void;
  /**
   * Receives the progress notices that the entity's owner sends before its reply. Only requests
   * that carry no event, such as `result()`, set this callback.
   */
  readonly noticed?: ((value: unknown) => void) | undefined;
  /** Called if the request can never be sent, for example because it is not serializable. */
  refused(error: unknown): void;
  /** Called if no node can serve the entity until `problem` is fixed. */
  unserved(problem: unknown, delivered: Delivered): void;
}

interface Pending {
  readonly exchange: Exchange;
  isUnderWay: boolean;
  /** How many times the request has been sent. */
  departures: number;
  /**
   * True if an earlier send got no reply, and its node may still process that copy of the request.
   */
  hasCopy: boolean;
  /**
   * Whether the event was stored (`no`, `maybe` or `yes`), as reported by the nodes that received
   * the request. This ignores sends that got no reply, which may also have stored the event.
   * `deliveredOf` takes those into account.
   */
  delivered: Delivered;
  cause: unknown;
  /** The process to which the request was last sent; null before the first send. */
  target: Target | null;
  /**
   * The processes that this node lost contact with while the request was in flight to them. The
   * request may have crashed them, so it fails after too many losses (see
   * `DEATHS_BEFORE_QUARANTINE`).
   */
  losses: readonly Target[];
}

export interface ChannelHost {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * The suspect request that this node has in flight, or null. A request is suspect if several
   * nodes crashed while they had it (`DEATHS_BEFORE_QUARANTINE`). Only one is sent at a time, so
   * that a further crash can be blamed on it.
   */
  quarantined: object | null;
  /** The connection to other nodes. Null while this node is not running. */
  readonly mesh: Pick<EntityMesh, 'ask' | 'routes'> | null;
}

/**
 * The shard number for queries about a whole kind, such as `list`. They belong to no shard, and so
 * have no owner.
 */
export const NO_SHARD = -1;

export interface ChannelEnd {
  readonly kind: string;
  readonly key: string;
  readonly shard: number;
  /** The channel's number, which is unique on this node. */
  readonly number: number;
}

export class Channel {
  readonly #host: ChannelHost;
  readonly #end: ChannelEnd;
  /** All pending requests, in call order. */
  readonly #open = new ShortLivedMap<Pending, Pending>();
  /** The requests that still have to be sent, in order. Some of them may have been cancelled. */
  readonly #unsent = new Fifo<Pending>();
  #underWay = 0;
  /** The node to which requests are in flight. */
  #node: string | null = null;
  /**
   * True after a request has come back unprocessed, for example because the entity has moved. The
   * channel then waits for the other requests in flight, so that it can resend them in order.
   */
  #isMoving = false;
  #series = 0;
  #index = 0;
  #tries = 0;
  #retry: Timer = null;

  constructor(host: ChannelHost, end: ChannelEnd) {
    this.#host = host;
    this.#end = end;
  }

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** Queues a request. Returns a function that cancels it and returns its delivery status. */
  ask(exchange: Exchange): () => Delivered {
    const pending: Pending = {
      exchange,
      isUnderWay: false,
      departures: 0,
      hasCopy: false,
      delivered: 'no',
      cause: undefined,
      target: null,
      losses: NO_LOSSES,
    };
    this.#open.set(pending, pending);
    this.#unsent.push(pending);
    this.#pump();
    return () => {
      const delivered = this.#remove(pending);
      this.#pump();
      return delivered;
    };
  }

  /** Times out overdue requests, and returns the next deadline. */
  expire(now: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const pending of this.#open.values()) {
      const { exchange, cause } = pending;
      const { until } = exchange.deadline ?? exchange;
      if (until > now) next = Math.min(next, until);
      else exchange.timedOut(this.#remove(pending), errorIn(cause));
    }
    // Remove the expired requests from `#unsent` too. Otherwise their events would stay in memory
    // for as long as no node is available.
    while (this.#unsent.first && !this.#open.get(this.#unsent.first)) this.#unsent.shift();
    this.#pump();
    return next;
  }

  /** Fails all pending requests now, as if they had timed out. */
  giveUp(): void {
    this.expire(Number.POSITIVE_INFINITY);
  }

  /**
   * Called when shard owners have become known. If the entity's shard has a new owner, it resends
   * the requests in flight without waiting for the former owner, which may be unresponsive. That is
   * safe, because fencing rejects the former owner's writes.
   */
  routed(): void {
    const owner = this.isIdle ? undefined : this.#owner();
    if (owner === undefined) return;
    for (const pending of this.#underWay > 0 && this.#node !== owner ? this.#open.values() : []) {
      if (!pending.isUnderWay) continue;
      pending.hasCopy = true;
      this.#return(pending);
      this.#lost(pending);
    }
    this.#stopRetry();
    this.#pump();
  }

  #owner(): string | undefined {
    return this.#host.mesh?.routes.ownerOf(this.#end.kind, this.#end.shard);
  }

  #guess(): string | undefined {
    const { mesh, random } = this.#host;
    const { kind, shard } = this.#end;
    if (shard === NO_SHARD) return mesh?.routes.answererOf(kind, random.float());
    return mesh?.routes.guess(kind, random.float());
  }

  #pump(): void {
    if (this.#retry !== null || (this.#isMoving ? this.#underWay > 0 : this.#unsent.length === 0)) {
      return;
    }
    const present = this.#underWay > 0 ? this.#node : null;
    const node = this.#owner() ?? present ?? this.#guess();
    if (node === undefined) return this.#isUnserved() ? undefined : this.#pumpLater();
    // If the entity has moved, wait for the replies to the requests in flight to its former node.
    // Otherwise newer requests could overtake them.
    if (this.#underWay > 0 && this.#node !== node) return;
    if (this.#isMoving) {
      this.#unsent.take();
      for (const pending of this.#open.values()) this.#unsent.push(pending);
    }
    // Number the requests from 0 again (a new series) whenever none is in flight. The receiver uses
    // the numbers to detect lost requests. After a restart it expects 0, and would reject a higher
    // number.
    if (this.#underWay === 0) {
      this.#series += 1;
      this.#index = 0;
    }
    this.#node = node;
    this.#isMoving = false;
    for (let next = this.#unsent.first; next; next = this.#unsent.first) {
      if (this.#open.get(next) && !this.#depart(node, next)) return this.#pumpLater();
      this.#unsent.shift();
    }
  }

  #isUnserved(): boolean {
    const problem = this.#host.mesh?.routes.problemOf(this.#end.kind);
    // Keep waiting if the problem is temporary, such as an unavailable store.
    if (problem === undefined || isRetryable(problem)) return false;
    for (const pending of this.#open.values()) {
      pending.exchange.unserved(problem, this.#remove(pending));
    }
    return true;
  }

  /** Sends a request. Returns false if it cannot be sent now. */
  #depart(node: string, pending: Pending): boolean {
    const { clock, mesh } = this.#host;
    const isQuarantined =
      deathsIn(pending.losses) >= DEATHS_BEFORE_QUARANTINE && pending.delivered !== 'yes';
    if (mesh === null || (isQuarantined && this.#host.quarantined !== null)) return false;
    const { kind, key, shard, number } = this.#end;
    const { exchange } = pending;
    const departure = pending.departures + 1;
    const epoch = mesh.routes.epochOf(kind, shard);
    const formerEpoch = pending.target?.epoch ?? 0;
    const hasMoved = formerEpoch > 0 && formerEpoch < epoch;
    if (hasMoved && exchange.request.type === 'ask') exchange.deadline?.moved?.(clock.now());
    const frame = {
      kind,
      key,
      epoch,
      sequence: { channel: number, series: this.#series, index: this.#index },
      request: exchange.request,
      // Round to an integer, for speed. A single fraction would make V8 store this field as a
      // float, which changes the hidden class of all such objects.
      timeoutMs: Math.max(1, Math.ceil((exchange.deadline ?? exchange).until - clock.now())),
      isRepeated: deliveredOf(pending) !== 'no',
    };
    const uid = mesh.routes.endpointOf(node)?.association.uid;
    try {
      const isSent = mesh.ask(node, frame, {
        answered: (answer) => {
          // A reply proves that the request did not crash the receiving process, so remove that
          // process from the suspected crashes (`losses`). It is listed there if the shard moved to
          // another node before this reply arrived (see `routed`).
          if (answer && pending.losses.length > 0) {
            pending.losses = pending.losses.filter((each) => each.uid !== uid);
          }
          this.#answered(node, pending, answer, departure);
        },
        noticed: (delivered, cause) => {
          if (delivered === 'yes' && exchange.noticed) {
            // A former owner may still send notices, which must not mix with those of the new one.
            const isCurrent = pending.isUnderWay && departure === pending.departures;
            return isCurrent ? exchange.noticed(cause) : undefined;
          }
          if (delivered === 'yes') pending.delivered = delivered;
          if (delivered === 'yes') this.#endQuarantine(pending);
          pending.cause = cause;
        },
      });
      if (!isSent) return false;
    } catch (error) {
      this.#open.delete(pending);
      exchange.refused(error);
      return true;
    }
    if (isQuarantined) this.#host.quarantined = pending;
    pending.target = { node, uid, epoch: this.#owner() === node ? epoch : 0 };
    pending.departures = departure;
    pending.isUnderWay = true;
    this.#underWay += 1;
    this.#index += 1;
    return true;
  }

  #answered(node: string, pending: Pending, answer: EntityAnswer | null, departure: number): void {
    if (answer?.type === 'moved') {
      const { kind, shard } = this.#end;
      this.#host.mesh?.routes.redirect(kind, shard, node, answer.node, answer.epoch);
      if (answer.mayHaveRun && pending.delivered === 'no') pending.delivered = 'maybe';
    }
    if (!pending.isUnderWay) return;
    // Ignore a late reply to an earlier send of this request, unless it is a success. The request
    // has been sent again, and may still succeed at the entity's new owner.
    if (departure !== pending.departures && answer?.type !== 'answer') return;
    if (answer === null || answer.type === 'moved') {
      // Null means that no reply will come. The node may still be running, though, and may process
      // the request later.
      if (answer === null) pending.hasCopy = true;
      this.#return(pending);
      if (answer === null) this.#lost(pending);
      return this.#pumpLater();
    }
    this.#tries = 0;
    pending.isUnderWay = false;
    this.#underWay -= 1;
    const reply = withDeliveryStatus(answer, this.#remove(pending), pending.cause);
    pending.exchange.answered(reply, pending.hasCopy);
    this.#pump();
  }

  /**
   * Records that this node has lost contact with the process to which the request was sent, which
   * may mean that the request's event crashed it. After too many probable crashes, the call fails.
   * Without that limit, the retries of such an event would crash every node, one after another.
   */
  #lost(pending: Pending): void {
    const { exchange, delivered, target, losses } = pending;
    // Do not count a crash if the event is already stored. The entity's owner then prevents a crash
    // loop itself: it counts each attempt to process the event in the entity's record.
    if (exchange.request.type !== 'ask' || delivered === 'yes') return;
    if (target === null || losses.some(({ uid }) => uid === target.uid)) return;
    pending.losses = [...losses, target];
    if (deathsIn(pending.losses) <= DEATHS_BEFORE_QUARANTINE) return;
    const failure = { reason: 'crashed', delivered: this.#remove(pending), error: undefined };
    exchange.answered({ type: 'failed', ...failure }, true);
  }

  #endQuarantine(pending: Pending): void {
    if (this.#host.quarantined === pending) this.#host.quarantined = null;
  }

  #return(pending: Pending): void {
    this.#endQuarantine(pending);
    pending.isUnderWay = false;
    this.#underWay -= 1;
    this.#isMoving = true;
  }

  #pumpLater(): void {
    if (this.#retry !== null) return;
    const delayMs = Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** this.#tries);
    this.#tries += 1;
    this.#retry = this.#host.clock.setTimeout(() => {
      this.#retry = null;
      this.#pump();
    }, delayMs);
  }

  #stopRetry(): void {
    this.#host.clock.clearTimeout(this.#retry);
    this.#retry = null;
  }

  #remove(pending: Pending): Delivered {
    const delivered = deliveredOf(pending);
    this.#endQuarantine(pending);
    if (pending.isUnderWay) this.#underWay -= 1;
    pending.isUnderWay = false;
    if (this.#open.delete(pending) && this.isIdle) {
      // Reset the channel, so that the backoff of earlier requests does not delay new ones.
      if (this.#retry !== null) this.#stopRetry();
      if (this.#unsent.length > 0) this.#unsent.take();
      this.#isMoving = false;
      this.#tries = 0;
    }
    return delivered;
  }
}

/**
 * Estimates how many of the processes that this node lost contact with have really crashed. The
 * first loss always counts as a crash. Further losses may only mean that this node is itself cut
 * off from the network. So they count only if one of these shows that it was still connected:
 * - The request went to a newer owner of the shard (a higher epoch).
 * - The request went to a node that was lost before and has restarted since.
 */
function deathsIn(losses: readonly Target[]): number {
  if (losses.length === 0) return 0;
  return losses.filter(({ node, epoch }, index) => {
    const before = losses.slice(0, index);
    const isNewOwner = epoch > 0 && before.every((each) => each.epoch < epoch);
    return index === 0 || isNewOwner || before.some((each) => each.node === node);
  }).length;
}

function deliveredOf({ delivered, isUnderWay, hasCopy }: Pending): Delivered {
  return delivered === 'no' && (isUnderWay || hasCopy) ? 'maybe' : delivered;
}

/**
 * Corrects a failure reply that says that the event was not stored, when an earlier send to another
 * node may have stored it. The replying node cannot know about that send. The argument `delivered`
 * is what this node knows from all sends of the request.
 */
function withDeliveryStatus(
  answer: EntityAnswer,
  delivered: Delivered,
  cause: unknown,
): EntityAnswer {
  if (answer.type !== 'failed' || !UNSEEN.includes(answer.reason)) return answer;
  const error = answer.error ?? errorIn(cause);
  const isKnown = answer.delivered === 'yes' || delivered === 'no';
  return isKnown ? { ...answer, error } : { ...answer, delivered, error };
}

/**
 * Converts a cause that is a string to an `Error`. An entity's owner sends causes as strings,
 * because most causes are never shown, and creating a stack trace is slow.
 */
function errorIn(cause: unknown): unknown {
  return typeof cause === 'string' ? new Error(cause) : cause;
}

export function isRetryable(error: unknown): boolean {
  return error instanceof Error && Reflect.get(error, 'retryable') === true;
}
