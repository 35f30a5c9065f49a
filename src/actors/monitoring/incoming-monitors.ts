/** Monitors for the actors of this node, made by any node. */
import { LRUCache } from 'lru-cache';
import { textOf } from '../../errors/short-text.ts';
import { FIXED } from '../../limits.ts';
import type { EndReason } from '../association/actor-table.ts';
import type { Association } from '../association/association.ts';
import { ThrownText } from '../association/message-writing.ts';
import {
  NodePart,
  type PartHost,
  type SendHandlers,
  type ServicePart,
} from '../association/service.ts';
import type { ServiceSend } from '../association/service-messages.ts';

interface IncomingMonitor {
  readonly association: Association;
  /** The number that the monitoring node has chosen. */
  readonly token: number;
  readonly actor: number;
}

/** How actors ended, without their output. */
type ReportedEnds = LRUCache<number, readonly [reason: EndReason | 'no_actor', errorText?: string]>;

/** The bytes of a message `down` without an error. */
const DOWN_BYTES = 16;

/** A node repeats its monitors. */
interface Repetition {
  /** The highest token when the repetition began. Higher tokens are new monitors. */
  readonly last: number;
  /** Known monitors that the node has not repeated yet. */
  readonly doubtful: Set<number>;
  count: number;
}

/** `limits.maxMonitors` holds for the monitors of each node, and for its waiting messages. */
type Host = Pick<PartHost, 'table' | 'limits' | 'retryQueue' | 'requestResync'>;

/** A message to a monitoring node, without the error or the output of the actor. */
type MonitorMessage =
  | readonly [name: 'restarting', token: number]
  | readonly [name: 'down', token: number, reason: EndReason | 'no_actor'];

export class IncomingMonitors extends NodePart<Host> implements ServicePart {
  readonly #byAssociation = new Map<Association, Map<number, IncomingMonitor>>();
  readonly #byActor = new Map<number, Set<IncomingMonitor>>();
  /**
   * The last ends that were reported to each node. A replaced link may have lost these messages.
   */
  readonly #reportedEnds = new Map<Association, ReportedEnds>();
  readonly #repetitions = new Map<Association, Repetition>();

  readonly sends = {
    watch: ([token, actor], association) => {
      if (typeof token !== 'number' || typeof actor !== 'number') return;
      this.#add({ association, token, actor });
    },
    unwatch: ([token], association) => {
      if (typeof token === 'number') this.#remove(association, token);
    },
    'watches.anew': ([last], association) => {
      if (typeof last !== 'number') return;
      const tokens = [...(this.#byAssociation.get(association)?.keys() ?? [])];
      const doubtful = new Set(tokens.filter((token) => token <= last));
      this.#repetitions.set(association, { last, doubtful, count: 0 });
    },
    'watches.end': ([count], association) => {
      const repetition = this.#repetitions.get(association);
      this.#repetitions.delete(association);
      // Some monitors were lost on the way. The node will be asked to repeat all.
      if (!repetition || count !== repetition.count) return;
      for (const token of repetition.doubtful) this.#remove(association, token);
    },
  } satisfies SendHandlers;

  get size(): number {
    return [...this.#byActor.values()].reduce((sum, monitors) => sum + monitors.size, 0);
  }

  isMonitoredBy(association: Association, actor: number): boolean {
    return [...(this.#byActor.get(actor) ?? [])].some(
      (monitor) => monitor.association === association,
    );
  }

  /** The actor goes on, so this message may be left out when too many messages wait. */
  restarting(number: number, error: unknown): void {
    for (const { association, token } of this.#byActor.get(number) ?? []) {
      if (!this.#isFull(association)) this.#send(association, ['restarting', token], error);
    }
  }

  /** Called after the last message of the actor: the end arrives behind all its messages. */
  ended(number: number, reason: EndReason, detail?: unknown): void {
    for (const monitor of this.#byActor.get(number) ?? []) {
      this.#delete(monitor);
      const { association, token } = monitor;
      const ends = this.#reportedEnds.get(association) ?? reportedEnds();
      this.#reportedEnds.set(association, ends);
      ends.set(token, reason === 'error' ? [reason, textOf(detail)] : [reason]);
      this.#send(association, ['down', token, reason], detail);
    }
  }

  /** Of a detail that cannot be sent, an error arrives as its text, and an output not at all. */
  #send(association: Association, message: MonitorMessage, detail: unknown): void {
    const { retryQueue } = this.node;
    if (detail === undefined) return retryQueue.sendToService(association, message);
    const isOutput = message[2] === 'normal';
    const fallback: ServiceSend = isOutput ? message : [...message, new ThrownText(detail)];
    retryQueue.sendToService(association, [...message, detail], fallback);
  }

  #isFull(association: Association): boolean {
    const { retryQueue, limits } = this.node;
    return retryQueue.count(association) >= limits.maxMonitors;
  }

  lost(association: Association): void {
    for (const monitor of this.#byAssociation.get(association)?.values() ?? [])
      this.#delete(monitor);
    this.#byAssociation.delete(association);
    this.#reportedEnds.delete(association);
    this.#repetitions.delete(association);
  }

  stopped(): void {
    this.#byAssociation.clear();
    this.#reportedEnds.clear();
    this.#repetitions.clear();
    this.#byActor.clear();
  }

  #add(monitor: IncomingMonitor): void {
    const { association, token, actor } = monitor;
    const ofNode = this.#byAssociation.get(association) ?? new Map<number, IncomingMonitor>();
    const repetition = this.#repetitions.get(association);
    if (repetition && token <= repetition.last) {
      repetition.doubtful.delete(token);
      repetition.count += 1;
    }
    if (ofNode.has(token)) return;
    // A node within its own limit never gets here. A node that does not read its messages has to
    // repeat the monitor later.
    if (this.#isFull(association)) return this.node.requestResync(association);
    const { table, limits, retryQueue } = this.node;
    if (!table.get(actor)) {
      const [reason, errorText] = this.#reportedEnds.get(association)?.peek(token) ?? ['no_actor'];
      const error = errorText === undefined ? undefined : new ThrownText(errorText);
      return this.#send(association, ['down', token, reason], error);
    }
    if (ofNode.size >= limits.maxMonitors)
      return retryQueue.sendToService(association, ['down', token, 'full']);
    this.#byAssociation.set(association, ofNode.set(token, monitor));
    const ofActor = this.#byActor.get(actor) ?? new Set();
    this.#byActor.set(actor, ofActor.add(monitor));
  }

  #remove(association: Association, token: number): void {
    const monitor = this.#byAssociation.get(association)?.get(token);
    if (monitor) this.#delete(monitor);
  }

  #delete(monitor: IncomingMonitor): void {
    this.#byAssociation.get(monitor.association)?.delete(monitor.token);
    const ofActor = this.#byActor.get(monitor.actor);
    ofActor?.delete(monitor);
    if (ofActor?.size === 0) this.#byActor.delete(monitor.actor);
  }
}

/** The last ends reported to a node, by token: as many as a replaced link can have held back. */
function reportedEnds(): ReportedEnds {
  return new LRUCache({
    maxSize: FIXED.maxDataAheadBytes,
    sizeCalculation: ([, errorText = '']) => DOWN_BYTES + errorText.length,
  });
}
