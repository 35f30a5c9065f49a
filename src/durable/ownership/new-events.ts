/**
 * Finds the event types of one kind that the machines of other nodes handle, but this node's
 * machine does not, as during a rolling deploy. Such an event is not refused, but waits. This node
 * then yields: it announces that the kind's shards should move to those other nodes.
 */
import type { Clock } from '../../ports.ts';
import type { LeaseId } from '../store/entity-store.ts';
import { type Served, servedIn } from '../store/served.ts';
import { hashOfType, type MachineEvents, onlyIn } from './event-lists.ts';
import type { LeaseTable } from './lease-table.ts';
import type { Peers } from './peers.ts';
import { versionOf } from './ranks.ts';

/**
 * After another node's lease has ended, events that only its machine handles keep waiting for this
 * long, since that node may restart.
 */
const REMEMBERED_MS = 60_000;
/**
 * How long an event from the inbox waits for another node before it is refused. The time restarts
 * while a running step attempt keeps the entity's shard from moving.
 */
const MAX_WAIT_MS = 300_000;
/** How long a peer may take to list a kind in its lease, after it has announced that kind. */
const LISTING_MS = 5_000;

export interface NewEventsNeeds {
  readonly clock: Clock;
  readonly leases: LeaseTable;
  readonly peers: Peers;
  /** Whether the shard is being handed over, and only has to wait for a running attempt. */
  awaitsAttempt(shard: number): boolean;
  /**
   * Called when the first event has to wait for `node`. This node may have begun to yield, which it
   * must announce in its lease.
   */
  waiting(type: string, node: string): void;
}

/**
 * Another node whose machine handles additional event types, and takes precedence over this node's
 * machine.
 */
interface Newer {
  readonly node: string;
  /** The hashes of the event types that the other node handles, and this node does not. */
  readonly types: ReadonlySet<string>;
  /**
   * The lease's renewal count when this node first saw it. If the count never increases, the lease
   * may be a leftover of a process that has died.
   */
  readonly firstBeat: number;
  /**
   * True if the other node runs the later machine. It is false during a deploy that removes an
   * event type, since the machine with the additional type is then the older one.
   */
  readonly isSuccessor: boolean;
  isAlive: boolean;
  hasLeft: boolean;
  /** When this entry is removed, by `clock.now()`. Null until the lease has ended. */
  forgetAtMs: number | null;
}

export class NewEvents {
  readonly #kind: string;
  readonly #version: number;
  readonly #own: MachineEvents;
  readonly #needs: NewEventsNeeds;
  readonly #startedAt: number;
  readonly #newer = new Map<LeaseId, Newer>();
  /**
   * The peers that have announced the kind, but whose leases this node has not read yet. Each maps
   * to the time at which this node stops waiting for its lease.
   */
  readonly #unlisted = new Map<string, number>();
  /** When the first event had to wait, in milliseconds since 1970. Null if none has. */
  #waitingSince: number | null = null;
  /**
   * For each shard, the last time at which a running step attempt was found to delay its move, in
   * milliseconds since 1970.
   */
  readonly #delayedAt = new Map<number, number>();
  #yields = false;

  constructor(kind: string, version: number, own: MachineEvents, needs: NewEventsNeeds) {
    this.#kind = kind;
    this.#version = version;
    this.#own = own;
    this.#needs = needs;
    this.#startedAt = Math.floor(needs.clock.wallNow());
  }

  get announced(): Pick<Served, 'events' | 'startedAt' | 'yields'> {
    return {
      events: this.#own.list,
      startedAt: this.#startedAt,
      ...(this.#yields && { yields: true }),
    };
  }

  /**
   * Whether an event may have to wait for another node. It is false while all nodes handle the same
   * event types, so that events need not be checked.
   */
  get areExpected(): boolean {
    return this.#newer.size + this.#unlisted.size > 0;
  }

  /**
   * Called when a peer has announced that it serves the kind. Its first events can arrive before
   * this node has read the peer's event types from its lease, so unknown events wait until then.
   */
  expect(node: string): void {
    this.#unlisted.set(node, this.#needs.clock.now() + LISTING_MS);
    this.#dropListed();
  }

  /**
   * Whether an event of this type must wait for another node. For an event from the inbox,
   * `storedAt` is the time at which it was stored.
   */
  holds(type: string, storedAt: number | undefined, shard: number): boolean {
    if (this.#own.knows(type)) return false;
    const hash = hashOfType(type);
    const knowing = [...this.#newer.values()].filter(({ types }) => types.has(hash));
    const [newer] = knowing;
    if (newer === undefined) {
      this.#dropListed();
      return this.#unlisted.size > 0;
    }
    const now = this.#needs.clock.wallNow();
    if (this.#waitingSince === null) {
      this.#waitingSince = now;
      this.#yields = true;
      this.#needs.waiting(type, newer.node);
    }
    // Extend the wait while a running step attempt keeps the shard from moving. That ends with the
    // attempt's timeout, since a shard that must move starts no new attempts.
    const isAwaited = knowing.some((each) => each.isSuccessor && each.forgetAtMs === null);
    if (isAwaited && this.#needs.awaitsAttempt(shard)) this.#delayedAt.set(shard, now);
    const delayedAt = this.#delayedAt.get(shard) ?? 0;
    return now < Math.max(storedAt ?? now, this.#waitingSince, delayedAt) + MAX_WAIT_MS;
  }

  /** Called after each read of the leases, and after each message about a lease. */
  update(areLeasesChanged: boolean): void {
    const { clock, leases } = this.#needs;
    if (areLeasesChanged) this.#compare();
    this.#dropListed();
    for (const [leaseId, newer] of this.#newer) {
      const row = leases.get(leaseId);
      newer.isAlive ||= row !== undefined && row.beat > newer.firstBeat;
      newer.hasLeft ||= leases.isLeaving(leaseId);
      // Wait for the node to restart only if it was seen alive. If it has stopped gracefully, it
      // must also have run the later machine.
      const isAwaited = newer.isAlive && (newer.isSuccessor || !newer.hasLeft);
      if (!row) newer.forgetAtMs ??= clock.now() + (isAwaited ? REMEMBERED_MS : 0);
      if (clock.now() >= (newer.forgetAtMs ?? Number.POSITIVE_INFINITY))
        this.#newer.delete(leaseId);
    }
    if (this.#newer.size > 0) return;
    this.#waitingSince = null;
    this.#delayedAt.clear();
    this.#yields = false;
  }

  #compare(): void {
    const { leases } = this.#needs;
    const own = this.#own.list;
    const others = leases.rows.flatMap((row) => {
      const served = servedIn(row.serves, this.#kind);
      const { events = '', startedAt = 0, yields, version = 0 } = served ?? {};
      const lead = served?.events === undefined ? -1 : versionOf(version) - this.#version;
      return row.life === leases.own ? [] : { ...row, events, startedAt, yields, lead };
    });
    const running = (list: string) =>
      others.filter((each) => each.lead === 0 && each.events === list);
    // Decide which machine is later by the start time of the oldest node that runs each one.
    // Otherwise the restart of an old node would look like a rollback.
    const startOf = (list: string) => Math.min(...running(list).map(({ startedAt }) => startedAt));
    const isLater = (list: string) => startOf(list) > Math.min(this.#startedAt, startOf(own));
    for (const { life, name, beat, events, lead } of others) {
      const types = new Set(lead < 0 ? [] : onlyIn(events, own));
      const isSuccessor = lead > 0 || isLater(events);
      // After an event type is renamed, each of the two machines lacks a type of the other. Only
      // the nodes with the earlier machine then yield.
      if (types.size > 0 && (isSuccessor || onlyIn(own, events).length === 0)) {
        const seen = this.#newer.get(life) ?? { firstBeat: beat, isAlive: false, hasLeft: false };
        this.#newer.set(life, { ...seen, node: name, types, isSuccessor, forgetAtMs: null });
      } else this.#newer.delete(life);
    }
    // If one node yields, all nodes with the same machine do. Otherwise the shards would return to
    // them when the first yielding node stops.
    this.#yields ||= running(own).some(({ yields }) => yields);
  }

  #dropListed(): void {
    const { clock, leases, peers } = this.#needs;
    const listsKind = (leaseId: LeaseId) =>
      leases.get(leaseId)?.serves.some(({ kind }) => kind === this.#kind);
    for (const [node, untilMs] of this.#unlisted)
      if (clock.now() >= untilMs || peers.leaseIdsOf(node).some(listsKind))
        this.#unlisted.delete(node);
  }
}
