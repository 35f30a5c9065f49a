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
  type SystemPart,
} from '../association/system.ts';
import type { SystemSend } from '../association/system-messages.ts';

interface IncomingMonitor {
  readonly association: Association;
  /** The number that the monitoring node has chosen. */
  readonly token: number;
  readonly actor: number;
}

/** How actors ended, by monitor token. Outputs are not kept. */
type ReportedEnds = LRUCache<number, readonly [reason: EndReason | 'no_actor', errorText?: string]>;

/** The bytes of a message `down` without an error. */
const DOWN_BYTES = 16;

/** The progress of a resync, in which a node resends all its monitors. */
interface ResyncProgress {
  /** The highest token when the resync began. Higher tokens belong to new monitors. */
  readonly last: number;
  /** The known monitors that the node has not resent yet. */
  readonly unconfirmed: Set<number>;
  count: number;
}

/** `limits.maxMonitors` applies per node, both to its monitors and to its queued messages. */
type Host = Pick<PartHost, 'table' | 'limits' | 'retryQueue' | 'requestResync'>;

/** A message to a monitoring node, without the error or the output of the actor. */
type MonitorMessage =
  | readonly [name: 'restarting', token: number]
  | readonly [name: 'down', token: number, reason: EndReason | 'no_actor'];

export class IncomingMonitors extends NodePart<Host> implements SystemPart {
  readonly #byAssociation = new Map<Association, Map<number, IncomingMonitor>>();
  readonly #byActor = new Map<number, Set<IncomingMonitor>>();
  /** The ends recently reported to each node, kept in case a replaced link has lost the reports. */
  readonly #reportedEnds = new Map<Association, ReportedEnds>();
  readonly #resyncs = new Map<Association, ResyncProgress>();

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
      const unconfirmed = new Set(tokens.filter((token) => token <= last));
      this.#resyncs.set(association, { last, unconfirmed, count: 0 });
    },
    'watches.end': ([count], association) => {
      const resync = this.#resyncs.get(association);
      this.#resyncs.delete(association);
      // Part of the resync was lost. That loss triggers another resync, so remove nothing now.
      if (!resync || count !== resync.count) return;
      for (const token of resync.unconfirmed) this.#remove(association, token);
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

  /** Reports a restart. The actor lives on, so the report is dropped if the queue is full. */
  restarting(number: number, error: unknown): void {
    for (const { association, token } of this.#byActor.get(number) ?? []) {
      if (!this.#isFull(association)) this.#send(association, ['restarting', token], error);
    }
  }

  /**
   * Reports the end of an actor to its monitors. It is called after the actor's last message, so
   * the report arrives after all of the actor's messages.
   */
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

  /**
   * If `detail` cannot be serialized, an error is sent as its message, and an output is omitted.
   */
  #send(association: Association, message: MonitorMessage, detail: unknown): void {
    const { retryQueue } = this.node;
    if (detail === undefined) return retryQueue.sendToSystem(association, message);
    const isOutput = message[2] === 'normal';
    const fallback: SystemSend = isOutput ? message : [...message, new ThrownText(detail)];
    retryQueue.sendToSystem(association, [...message, detail], fallback);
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
    this.#resyncs.delete(association);
  }

  stopped(): void {
    this.#byAssociation.clear();
    this.#reportedEnds.clear();
    this.#resyncs.clear();
    this.#byActor.clear();
  }

  #add(monitor: IncomingMonitor): void {
    const { association, token, actor } = monitor;
    const ofNode = this.#byAssociation.get(association) ?? new Map<number, IncomingMonitor>();
    const resync = this.#resyncs.get(association);
    if (resync && token <= resync.last) {
      resync.unconfirmed.delete(token);
      resync.count += 1;
    }
    if (ofNode.has(token)) return;
    // A peer that respects its own `maxMonitors` and reads its messages never fills the queue. If
    // the queue is full anyway, ask the peer to resend the monitor later.
    if (this.#isFull(association)) return this.node.requestResync(association);
    const { table, limits, retryQueue } = this.node;
    if (!table.get(actor)) {
      const [reason, errorText] = this.#reportedEnds.get(association)?.peek(token) ?? ['no_actor'];
      const error = errorText === undefined ? undefined : new ThrownText(errorText);
      return this.#send(association, ['down', token, reason], error);
    }
    if (ofNode.size >= limits.maxMonitors)
      return retryQueue.sendToSystem(association, ['down', token, 'full']);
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

/** A cache of reported ends, large enough for all reports that one replaced link can lose. */
function reportedEnds(): ReportedEnds {
  return new LRUCache({
    maxSize: FIXED.maxDataAheadBytes,
    sizeCalculation: ([, errorText = '']) => DOWN_BYTES + errorText.length,
  });
}
