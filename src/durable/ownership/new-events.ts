/**
 * Finds the event types of one kind that only other nodes know, as during a rolling deploy. Such an
 * event waits, and this node yields: it announces that the kind's shards should go to those nodes.
 */
import type { Clock } from '../../ports.ts';
import type { LeaseId } from '../store/entity-store.ts';
import { type Served, servedIn } from '../store/served.ts';
import { hashOfType, type MachineEvents, onlyIn } from './event-lists.ts';
import type { LeaseTable } from './lease-table.ts';
import type { Peers } from './peers.ts';
import { versionOf } from './ranks.ts';

/** The types of a lost lease still count for this long, since its node may restart. */
const REMEMBERED_MS = 60_000;
/** A post or a message is refused after this time, which excludes attempts that delay the move. */
const MAX_WAIT_MS = 300_000;
/** How long a peer may take to list a kind in its lease, after it has announced that kind. */
const LISTING_MS = 5_000;

export interface NewEventsNeeds {
  readonly clock: Clock;
  readonly leases: LeaseTable;
  readonly peers: Peers;
  /** Whether the shard is being handed over, and only has to wait for a running attempt. */
  awaitsAttempt(shard: number): boolean;
  /** Called for the first event that waits for `node`. `yields` may have changed. */
  waiting(type: string, node: string): void;
}

/** A lease whose machine takes precedence over this node's. */
interface Newer {
  readonly node: string;
  /** The hashes of the types that this node does not list. */
  readonly types: ReadonlySet<string>;
  /** The renewal count at first sight. A lease that keeps it may be left from an earlier run. */
  readonly firstBeat: number;
  /** False for the previous machine, in a deploy that removes an event. */
  readonly isSuccessor: boolean;
  isAlive: boolean;
  hasLeft: boolean;
  /** Null until the lease has ended. */
  forgetAtMs: number | null;
}

export class NewEvents {
  readonly #kind: string;
  readonly #version: number;
  readonly #own: MachineEvents;
  readonly #needs: NewEventsNeeds;
  readonly #startedAt: number;
  readonly #newer = new Map<LeaseId, Newer>();
  /** The peers that serve the kind, until their leases are read, each with the end of that wait. */
  readonly #unlisted = new Map<string, number>();
  /** When the first event had to wait, in milliseconds since 1970. Null if none has. */
  #waitingSince: number | null = null;
  /** For each shard, when an attempt was last seen to delay its move, in the same unit. */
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

  /** False while all nodes have the same types, so that no event needs a look. */
  get areExpected(): boolean {
    return this.#newer.size + this.#unlisted.size > 0;
  }

  /** A peer's first events can arrive before this node has read its lease. */
  expect(node: string): void {
    this.#unlisted.set(node, this.#needs.clock.now() + LISTING_MS);
    this.#dropListed();
  }

  /** Whether the event must wait. `storedAt` is set for one from the inbox. */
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
    // The attempt's timeout bounds this wait, since a shard that must move starts no other attempt.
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
      // A node that has stopped gracefully is awaited only if it has the later machine.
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
    // The oldest node of each machine counts, so that a restart does not look like a rollback.
    const startOf = (list: string) => Math.min(...running(list).map(({ startedAt }) => startedAt));
    const isLater = (list: string) => startOf(list) > Math.min(this.#startedAt, startOf(own));
    for (const { life, name, beat, events, lead } of others) {
      const types = new Set(lead < 0 ? [] : onlyIn(events, own));
      const isSuccessor = lead > 0 || isLater(events);
      // After a rename, each machine lacks a type of the other. Only the earlier one yields.
      if (types.size > 0 && (isSuccessor || onlyIn(own, events).length === 0)) {
        const seen = this.#newer.get(life) ?? { firstBeat: beat, isAlive: false, hasLeft: false };
        this.#newer.set(life, { ...seen, node: name, types, isSuccessor, forgetAtMs: null });
      } else this.#newer.delete(life);
    }
    // All nodes of a machine yield, or the shards would return when the first of them stops.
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
