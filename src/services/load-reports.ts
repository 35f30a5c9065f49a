/** Reports what overloads one replica: as warnings, and in its report for tools. */
import type { ActorNode } from '../actors/actor-node.ts';
import { preview } from '../errors.ts';
import { RecentCount } from '../inspect/recent-count.ts';
import {
  type LoadCause,
  type MethodOverload,
  RECENT_MINUTES,
  type ReplicaReport,
} from '../inspect/service-reports.ts';
import { SERVICES } from '../limits/services.ts';
import type { Timer } from '../ports.ts';
import type { Slots } from './concurrency.ts';
import { pendingCallsOf } from './replica-health.ts';

const RECENT_MS = RECENT_MINUTES * 60_000;

const ADD_CAPACITY = 'Add replicas, or make the method faster';

/** Each text follows the name of the method. */
const WARNINGS: Record<LoadCause, string> = {
  overloaded: `is overloaded, so calls that cannot start soon are refused as \`busy\`. ${ADD_CAPACITY}`,
  full: `has too many calls that wait for a slot of \`concurrency\`, so further ones are refused as \`busy\`. ${ADD_CAPACITY}, or raise \`limits.maxDataQueueBytes\``,
  overruns:
    'keeps finishing calls after their callers have timed out. If it waits for a pool, pass the size of that pool as `concurrency` to `serve`, so that an overload is detected. Otherwise raise `timeoutMs`, or let the method obey `call.signal`',
  self_calls:
    'cannot start, because no slot of `concurrency` becomes free. If the running calls ask their own service, they may be waiting for each other. In that case, give each method its own number, as in `concurrency: { page: 10, part: 10 }`, or call the other method directly as a function',
};

interface Entry extends Omit<MethodOverload, 'agoMs'> {
  at: number;
  warnedAt: number;
}

export class LoadReports {
  readonly #node: ActorNode;
  readonly #service: string;
  readonly #refusals: RecentCount;
  /** By cause and method. */
  readonly #entries = new Map<string, Entry>();
  readonly #watched = new Map<Slots, Timer>();

  constructor(node: ActorNode, service: string) {
    this.#node = node;
    this.#service = service;
    this.#refusals = new RecentCount(node.ports.clock);
  }

  /**
   * Counts a call that has failed because of its wait. One that has merely expired has no cause.
   */
  refused(method: string, cause: 'overloaded' | 'full' | null): void {
    this.#refusals.add();
    if (cause !== null) this.note(method, cause);
  }

  /** Warns once in `RECENT_MINUTES` for each method and cause. */
  note(method: string, cause: LoadCause): void {
    const { host, ports } = this.#node;
    const at = ports.clock.now();
    const key = `${cause} ${method}`;
    const entry = this.#entries.get(key) ?? { method, cause, at, warnedAt: -Infinity };
    entry.at = at;
    this.#entries.set(key, entry);
    if (at - entry.warnedAt < RECENT_MS) return;
    entry.warnedAt = at;
    const message = `the method ${preview(method)} of the service ${preview(this.#service)} ${WARNINGS[cause]}`;
    // A listener may stop the replica, which must not happen while a call changes its queue.
    ports.clock.endOfTurn(() => host.warn([{ code: 'CHARTMESH_SERVICE_OVERLOADED', message }]));
  }

  /**
   * Reports a deadlock: no slot is released for half of a waiting call's timeout, and this node has
   * a pending call of the service for each slot.
   */
  watchSlots(slots: Slots, method: string, timeoutMs: number): void {
    if (this.#watched.has(slots)) return;
    const { directory, ports } = this.#node;
    const { releases } = slots;
    const check = () => {
      this.#watched.delete(slots);
      const isStuck = slots.releases === releases && slots.queue.first !== undefined;
      if (isStuck && pendingCallsOf(directory.groups, this.#service) >= slots.size)
        this.note(method, 'self_calls');
    };
    this.#watched.set(slots, ports.clock.setTimeout(check, SERVICES.lateShare * timeoutMs));
  }

  stop(): void {
    for (const timer of this.#watched.values()) this.#node.ports.clock.clearTimeout(timer);
  }

  /** Forgets the causes, because the methods have been replaced. */
  clear(): void {
    this.#entries.clear();
  }

  report(): Pick<ReplicaReport, 'recentRefusals' | 'overloads'> {
    const now = this.#node.ports.clock.now();
    const recent = [...this.#entries.values()].filter(({ at }) => now - at < RECENT_MS);
    // More replicas, which is the remedy for `overloaded`, would not end a deadlock.
    const isDeadlock = recent.some(({ cause }) => cause === 'self_calls');
    const overloads = recent
      .filter(({ cause }) => !isDeadlock || cause !== 'overloaded')
      .sort((a, b) => b.at - a.at)
      .slice(0, SERVICES.maxReportedMethods)
      .map(({ method, cause, at }) => ({ method, cause, agoMs: Math.round(now - at) }));
    const recentRefusals = this.#refusals.sum;
    return {
      ...(recentRefusals > 0 && { recentRefusals }),
      ...(overloads.length > 0 && { overloads }),
    };
  }
}
