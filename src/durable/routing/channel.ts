/**
 * The requests of this node for one entity, in order. At any time one node at most has some of
 * them: when the entity moves, all come back before they leave for the next node.
 */
import type { Delivered } from '../../errors/actors.ts';
import { Fifo } from '../../node/session/fifo.ts';
import type { Clock, Random, Timer } from '../../ports.ts';
import { ExpiringMap } from '../support/expiring-map.ts';
import type { EntityMesh } from './entity-mesh.ts';
import type { EntityAnswer, EntityRequest } from './frames.ts';

/** Before requests leave again: doubles with each further try. */
const FIRST_RETRY_MS = 5;
const MAX_RETRY_MS = 80;
/**
 * After so many processes were lost with an event, it may be the cause. Such events of a node leave
 * one at a time, and the one that meets a further loss is given up.
 */
const DEATHS_OF_SUSPECT = 2;
/** A node fails with these before it can see whether the record holds the event. */
const UNSEEN: readonly string[] = ['not_served', 'halted', 'store', 'unreadable', 'timeout'];

/** A process that has got a request. */
interface Target {
  readonly node: string;
  readonly uid: string | undefined;
  /** Of the shard at that time; 0 if the node was only a guess. */
  readonly epoch: number;
}

const NO_LOSSES: readonly Target[] = [];

export interface Exchange {
  readonly request: EntityRequest;
  /** By `clock.now`: the request is given up. */
  readonly until: number;
  /** `hasCopy`: the request may still reach the node that had it before. */
  answered(answer: EntityAnswer, hasCopy: boolean): void;
  /** `cause`: what the node of the entity has said that the request waits for. */
  timedOut(delivered: Delivered, cause: unknown): void;
  /** For a request without an event: gets what the node reports while the request waits there. */
  readonly noticed?: ((value: unknown) => void) | undefined;
  /** The request cannot be sent at all. */
  refused(error: unknown): void;
  /** No node serves the entity before the problem is solved. */
  unserved(problem: unknown, delivered: Delivered): void;
}

interface Pending {
  readonly exchange: Exchange;
  isUnderWay: boolean;
  /** How often it has left for a node. */
  departures: number;
  /** A node that may only be silent has had the request. */
  hasCopy: boolean;
  /** What the nodes that have had the request know of its event. */
  delivered: Delivered;
  cause: unknown;
  /** For which the request has last left. */
  target: Target | null;
  /** Those that were lost while they had the request. */
  losses: readonly Target[];
}

export interface ChannelHost {
  readonly clock: Clock;
  readonly random: Random;
  /** The suspect event of this node that is under way. */
  suspect: object | null;
  /** Null while the node does not run. */
  readonly mesh: Pick<EntityMesh, 'ask' | 'routes'> | null;
}

/** The shard of a query, which has no owner. */
export const NO_SHARD = -1;

export interface ChannelEnd {
  readonly kind: string;
  readonly key: string;
  readonly shard: number;
  /** Tells the channels of this node apart. */
  readonly number: number;
}

export class Channel {
  readonly #host: ChannelHost;
  readonly #end: ChannelEnd;
  /** All requests without an outcome, in their order. */
  readonly #open = new ExpiringMap<Pending, Pending>();
  /** Those that have yet to leave in this turn. Some may have been given up. */
  readonly #unsent = new Fifo<Pending>();
  #underWay = 0;
  /** The node that has them. */
  #node: string | null = null;
  /** A request came back: nothing leaves before the others are back. */
  #isMoving = false;
  #turn = 0;
  #place = 0;
  #tries = 0;
  #retry: Timer = null;

  constructor(host: ChannelHost, end: ChannelEnd) {
    this.#host = host;
    this.#end = end;
  }

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** Returns a function to give the request up. It says whether the event has run. */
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

  /** Gives up the requests whose time is over, and returns when the next one's is. */
  expire(now: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const pending of this.#open.values()) {
      const { exchange, cause } = pending;
      if (exchange.until > now) next = Math.min(next, exchange.until);
      else exchange.timedOut(this.#remove(pending), errorIn(cause));
    }
    // While no node takes them, the requests that were given up would keep their events in memory.
    while (this.#unsent.first && !this.#open.get(this.#unsent.first)) this.#unsent.shift();
    this.#pump();
    return next;
  }

  /** Gives up all requests, as if their time were over. */
  giveUp(): void {
    this.expire(Number.POSITIVE_INFINITY);
  }

  /**
   * Some owners have become known. A former owner may be silent; what it still has can change
   * nothing, as its writes are refused.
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
    // The entity has moved, and its former node still has requests.
    if (this.#underWay > 0 && this.#node !== node) return;
    if (this.#isMoving) {
      this.#unsent.take();
      for (const pending of this.#open.values()) this.#unsent.push(pending);
    }
    // A node that has started anew knows nothing of the turn before.
    if (this.#underWay === 0) {
      this.#turn += 1;
      this.#place = 0;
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
    // A store that is away comes back by itself.
    if (problem === undefined || isRetryable(problem)) return false;
    for (const pending of this.#open.values()) {
      pending.exchange.unserved(problem, this.#remove(pending));
    }
    return true;
  }

  /** False when the request cannot leave now. */
  #depart(node: string, pending: Pending): boolean {
    const { clock, mesh } = this.#host;
    const isSuspect = deathsIn(pending.losses) >= DEATHS_OF_SUSPECT && pending.delivered !== 'yes';
    if (mesh === null || (isSuspect && this.#host.suspect !== null)) return false;
    const { kind, key, shard, number } = this.#end;
    const { exchange } = pending;
    const departure = pending.departures + 1;
    const frame = {
      kind,
      key,
      epoch: mesh.routes.epochOf(kind, shard),
      sequence: { channel: number, turn: this.#turn, place: this.#place },
      request: exchange.request,
      // Whole, as on the wire: a fraction would change the shape of all requests.
      timeoutMs: Math.max(1, Math.ceil(exchange.until - clock.now())),
      isRepeated: deliveredOf(pending) !== 'no',
    };
    const uid = mesh.routes.endpointOf(node)?.association.uid;
    try {
      const isSent = mesh.ask(node, frame, {
        answered: (answer) => {
          // A process that answers has only handed the entity over, or has renewed its link.
          if (answer && pending.losses.length > 0) {
            pending.losses = pending.losses.filter((each) => each.uid !== uid);
          }
          this.#answered(node, pending, answer, departure);
        },
        noticed: (delivered, cause) => {
          if (delivered === 'yes' && exchange.noticed) return exchange.noticed(cause);
          if (delivered === 'yes') pending.delivered = delivered;
          if (delivered === 'yes') this.#endTurn(pending);
          pending.cause = cause;
        },
      });
      if (!isSent) return false;
    } catch (error) {
      this.#open.delete(pending);
      exchange.refused(error);
      return true;
    }
    if (isSuspect) this.#host.suspect = pending;
    pending.target = { node, uid, epoch: this.#owner() === node ? frame.epoch : 0 };
    pending.departures = departure;
    pending.isUnderWay = true;
    this.#underWay += 1;
    this.#place += 1;
    return true;
  }

  #answered(node: string, pending: Pending, answer: EntityAnswer | null, departure: number): void {
    if (answer?.type === 'moved') {
      const { kind, shard } = this.#end;
      this.#host.mesh?.routes.redirect(kind, shard, node, answer.node, answer.epoch);
      if (answer.mayHaveRun && pending.delivered === 'no') pending.delivered = 'maybe';
    }
    if (!pending.isUnderWay) return;
    // Of a former owner, only an answer counts: it cannot know what the next one does.
    if (departure !== pending.departures && answer?.type !== 'answer') return;
    if (answer === null || answer.type === 'moved') {
      // The node may only be silent.
      if (answer === null) pending.hasCopy = true;
      this.#return(pending);
      if (answer === null) this.#lost(pending);
      return this.#pumpLater();
    }
    this.#tries = 0;
    pending.isUnderWay = false;
    this.#underWay -= 1;
    const told = doubted(answer, this.#remove(pending), pending.cause);
    pending.exchange.answered(told, pending.hasCopy);
    this.#pump();
  }

  /** An event that ends the process of its entity must not go on to each further node. */
  #lost(pending: Pending): void {
    const { exchange, delivered, target, losses } = pending;
    // The attempts of a stored event are counted in the store.
    if (exchange.request.type !== 'ask' || delivered === 'yes') return;
    if (target === null || losses.some(({ uid }) => uid === target.uid)) return;
    pending.losses = [...losses, target];
    if (deathsIn(pending.losses) <= DEATHS_OF_SUSPECT) return;
    const failure = { reason: 'crashed', delivered: this.#remove(pending), error: undefined };
    exchange.answered({ type: 'failed', ...failure }, true);
  }

  #endTurn(pending: Pending): void {
    if (this.#host.suspect === pending) this.#host.suspect = null;
  }

  #return(pending: Pending): void {
    this.#endTurn(pending);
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
    this.#endTurn(pending);
    if (pending.isUnderWay) this.#underWay -= 1;
    pending.isUnderWay = false;
    if (this.#open.delete(pending) && this.isIdle) {
      // Nothing of earlier requests counts any more.
      if (this.#retry !== null) this.#stopRetry();
      if (this.#unsent.length > 0) this.#unsent.take();
      this.#isMoving = false;
      this.#tries = 0;
    }
    return delivered;
  }
}

/**
 * A node that is cut off loses all others, too. So a loss counts only where the cluster has moved
 * on since the losses before: the shard had a newer owner, or the node a new process.
 */
function deathsIn(losses: readonly Target[]): number {
  if (losses.length === 0) return 0;
  return losses.filter(({ node, epoch }, place) => {
    const before = losses.slice(0, place);
    const isNewOwner = epoch > 0 && before.every((each) => each.epoch < epoch);
    return place === 0 || isNewOwner || before.some((each) => each.node === node);
  }).length;
}

function deliveredOf({ delivered, isUnderWay, hasCopy }: Pending): Delivered {
  return delivered === 'no' && (isUnderWay || hasCopy) ? 'maybe' : delivered;
}

/** The node that answers can only say that it has not run the event itself. */
function doubted(answer: EntityAnswer, delivered: Delivered, cause: unknown): EntityAnswer {
  if (answer.type !== 'failed' || !UNSEEN.includes(answer.reason)) return answer;
  const error = answer.error ?? errorIn(cause);
  const isKnown = answer.delivered === 'yes' || delivered === 'no';
  return isKnown ? { ...answer, error } : { ...answer, delivered, error };
}

/** Notices may have a text, since most are never used and the stack of an error takes long. */
function errorIn(cause: unknown): unknown {
  return typeof cause === 'string' ? new Error(cause) : cause;
}

export function isRetryable(error: unknown): boolean {
  return error instanceof Error && Reflect.get(error, 'retryable') === true;
}
