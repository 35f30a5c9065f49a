/**
 * The requests of one sender for one entity, in order. At any time one node at most has some of
 * them: when the entity moves, all come back before they leave for the next node.
 */
import type { Clock, Timer } from '../../ports.ts';
import { BriefMap } from '../containers/brief-map.ts';
import { type EntityAnswer, type EntityRequest, isRepeated, type Sequence } from './frames.ts';

/** Before requests leave again: doubles with each further try. */
const FIRST_RETRY_MS = 5;
const MAX_RETRY_MS = 80;
/** For a message to an entity that has halted, and waits for a person. */
const HALTED_RETRY_MS = 2_000;
/** A node fails with these before it can see whether the record holds the event. */
const UNSEEN: readonly string[] = ['not_served', 'halted', 'store', 'unreadable', 'timeout'];

export interface Exchange {
  readonly request: EntityRequest;
  /** By `clock.now`: the request is given up. Infinite for what a record holds. */
  readonly until: number;
  /** `hasCopy`: the request may still reach the node that had it before. */
  answered(answer: EntityAnswer, hasCopy: boolean): void;
  /** `mayHaveRun`: a node has the request, or had it and gave no answer. */
  timedOut(mayHaveRun: boolean): void;
  /** The request cannot be sent at all. */
  refused(error: unknown): void;
  /** No node serves the entity before the problem is solved. `mayHaveRun`: see `timedOut`. */
  unserved(problem: unknown, mayHaveRun: boolean): void;
}

interface Pending {
  readonly exchange: Exchange;
  readonly order: number;
  /** How often it has left for a node. */
  departures: number;
  /** A node that may only be silent has had the request. */
  hasCopy: boolean;
  /** A node has run the request, and does not know whether the store has its record. */
  mayHaveRun: boolean;
}

export interface ChannelHost {
  readonly clock: Clock;
  readonly number: number;
  /** The node that serves the entity, if this node knows one. */
  owner(): string | undefined;
  /** Any node that may know the owner. */
  guess(): string | undefined;
  /** Why there is none, and none may be expected; else undefined. */
  problem(): unknown;
  /**
   * False when the request cannot leave now. `done` gets the answer; null: the node is gone. Throws
   * for a request that can never be sent.
   */
  send(
    node: string,
    request: EntityRequest,
    sequence: Sequence,
    done: (answer: EntityAnswer | null) => void,
  ): boolean;
  /** Before requests leave again; when it rejects, another node sends them. */
  readonly confirm?: (() => Promise<unknown>) | undefined;
  /** Calls `expire` at that time. */
  expect(until: number): void;
  /** The last open request was given up. */
  givenUp(): void;
  /** The channel is not used any more. */
  stopped(): void;
}

export class Channel {
  readonly #host: ChannelHost;
  /** In their order. */
  #queue: Pending[] = [];
  #underWay = new BriefMap<Pending, Pending>();
  /** The node that has them. */
  #node: string | null = null;
  /** A request came back: nothing leaves before the others are back. */
  #isMoving = false;
  #isHalted = false;
  /** What came back may leave again at this moment. */
  #isConfirmed = false;
  #turn = 0;
  #place = 0;
  #tries = 0;
  #retry: Timer = null;
  #last = 0;

  constructor(host: ChannelHost) {
    this.#host = host;
  }

  /** Returns a function to give the request up. It says whether the request may have been run. */
  ask(exchange: Exchange): () => boolean {
    if (this.isIdle) this.#begin();
    this.#last += 1;
    const order = this.#last;
    const pending = { exchange, order, departures: 0, hasCopy: false, mayHaveRun: false };
    if (exchange.until !== Number.POSITIVE_INFINITY) this.#host.expect(exchange.until);
    this.#queue.push(pending);
    this.#pump();
    return () => this.#remove(pending);
  }

  /** Nothing of earlier requests counts any more. */
  #begin(): void {
    this.#host.clock.clearTimeout(this.#retry);
    this.#retry = null;
    this.#isMoving = false;
    this.#isHalted = false;
    this.#tries = 0;
  }

  get isIdle(): boolean {
    return this.#queue.length === 0 && this.#underWay.size === 0;
  }

  /** Gives up the requests whose time is over, and returns when the next one's is. */
  expire(now: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const pending of [...this.#queue, ...this.#underWay.values()]) {
      const { until, timedOut } = pending.exchange;
      if (until > now) next = Math.min(next, until);
      else timedOut(this.#remove(pending));
    }
    return next;
  }

  /**
   * Some owners have become known. A former owner may be silent; what it still has can change
   * nothing, as its writes are refused.
   */
  routed(): void {
    if (this.isIdle) return;
    const owner = this.#host.owner();
    if (owner === undefined || this.#isHalted) return;
    if (this.#underWay.size > 0 && this.#node !== owner) {
      for (const pending of this.#underWay.values()) pending.hasCopy = true;
      this.#return(this.#underWay.values());
      this.#underWay = new BriefMap();
    }
    if (this.#host.confirm) return this.#pump();
    this.#host.clock.clearTimeout(this.#retry);
    this.#retry = null;
    this.#pump();
  }

  /** Gives everything up without a word. */
  stop(): void {
    this.#host.clock.clearTimeout(this.#retry);
    this.#queue = [];
    this.#underWay = new BriefMap();
    this.#host.stopped();
  }

  #pump(): void {
    if (this.#queue.length === 0) return;
    if (this.#retry !== null || (this.#isMoving && this.#underWay.size > 0)) return;
    if (this.#isMoving && this.#host.confirm && !this.#isConfirmed) return this.#pumpLater();
    const present = this.#underWay.size > 0 ? this.#node : null;
    const node = this.#host.owner() ?? present ?? this.#host.guess();
    if (node === undefined) return this.#isUnserved() ? undefined : this.#pumpLater();
    // The entity has moved, and its former node still has requests.
    if (this.#underWay.size > 0 && this.#node !== node) return;
    // A node that has started anew knows nothing of the turn before.
    if (this.#isMoving || this.#underWay.size === 0) {
      this.#turn += 1;
      this.#place = 0;
    }
    this.#node = node;
    this.#isMoving = false;
    while (this.#queue[0] && this.#retry === null) this.#depart(node, this.#queue[0]);
  }

  /** What a record holds waits for as long as it takes. */
  #isUnserved(): boolean {
    const { confirm, problem } = this.#host;
    const found = confirm ? undefined : problem();
    if (found === undefined) return false;
    for (const pending of this.#queue.splice(0)) {
      pending.exchange.unserved(found, isInDoubt(pending));
    }
    return true;
  }

  #depart(node: string, pending: Pending): void {
    const { clock, number } = this.#host;
    const { request, until, refused } = pending.exchange;
    // Whole, as on the wire: a fraction would change the shape of all requests.
    const leftMs = Math.max(1, Math.ceil(until - clock.now()));
    const isTimed = request.type === 'ask' && leftMs !== Number.POSITIVE_INFINITY;
    const sent = isTimed ? { ...request, timeoutMs: leftMs } : request;
    const sequence = { channel: number, turn: this.#turn, place: this.#place };
    this.#queue.shift();
    this.#underWay.set(pending, pending);
    pending.departures += 1;
    const departure = pending.departures;
    try {
      const isSent = this.#host.send(node, sent, sequence, (answer) =>
        this.#answered(pending, answer, departure),
      );
      if (isSent) {
        this.#place += 1;
        return;
      }
      this.#underWay.delete(pending);
      this.#queue.unshift(pending);
      this.#pumpLater();
    } catch (error) {
      this.#underWay.delete(pending);
      refused(error);
    }
  }

  #answered(pending: Pending, answer: EntityAnswer | null, departure: number): void {
    if (answer?.type === 'moved' && answer.mayHaveRun) pending.mayHaveRun = true;
    // A former owner sends back what has left for the next one.
    const isBack = answer === null || answer.type === 'moved';
    if (isBack && departure !== pending.departures) return;
    if (!this.#underWay.delete(pending)) return;
    const isHalted = answer !== null && isRepeated(pending.exchange.request, answer);
    // The node may only be silent.
    if (answer === null) pending.hasCopy = true;
    if (isBack || isHalted) {
      this.#return([pending]);
      this.#isHalted = isHalted;
      return this.#pumpLater();
    }
    this.#tries = 0;
    pending.exchange.answered(isInDoubt(pending) ? doubted(answer) : answer, pending.hasCopy);
    this.#pump();
  }

  #return(requests: readonly Pending[]): void {
    this.#queue = [...this.#queue, ...requests].sort((a, b) => a.order - b.order);
    this.#isMoving = true;
  }

  #pumpLater(): void {
    const { clock, confirm } = this.#host;
    if (this.#retry !== null) return;
    const delayMs = Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** this.#tries);
    this.#tries += 1;
    const pump = () => {
      this.#retry = null;
      this.#isConfirmed = true;
      this.#pump();
      this.#isConfirmed = false;
    };
    this.#retry = clock.setTimeout(
      // Without a confirmation nothing leaves any more, and `stop` follows.
      () => (confirm ? void confirm().then(pump, () => {}) : pump()),
      this.#isHalted ? HALTED_RETRY_MS : delayMs,
    );
  }

  #remove(pending: Pending): boolean {
    this.#queue = this.#queue.filter((each) => each !== pending);
    const isUnderWay = this.#underWay.delete(pending);
    this.#pump();
    if (this.isIdle) this.#host.givenUp();
    return isUnderWay || isInDoubt(pending);
  }
}

/** An earlier node may have stored the event. */
function isInDoubt({ hasCopy, mayHaveRun }: Pending): boolean {
  return hasCopy || mayHaveRun;
}

/** The node that answers can only say that it has not run the event itself. */
function doubted(answer: EntityAnswer): EntityAnswer {
  if (answer.type !== 'failed' || answer.delivered !== 'no') return answer;
  return UNSEEN.includes(answer.reason) ? { ...answer, delivered: 'maybe' } : answer;
}
