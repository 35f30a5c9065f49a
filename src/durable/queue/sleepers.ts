/**
 * Tracks the unloaded entities whose steps wait for a permit of `limit()`. Only the steps' tickets
 * (their places in the queues for permits) stay in memory. When a ticket gets its permit, or is
 * about to, the entity is loaded again, and its step takes the ticket back.
 *
 * Tickets are not stored. If they are lost, `BacklogScan` finds the entities in the store again.
 */
import { FIXED } from '../../limits.ts';
import type { Clock, Timer } from '../../ports.ts';
import { shardOf } from '../entity/kind/shard-of.ts';
import type { QueuedSteps } from '../executor/queued-work.ts';
import type { PermitSource } from '../machine/node-permits.ts';
import { Ticket, type TicketHolder } from '../machine/permits.ts';
import { ByShard } from '../support/by-shard.ts';
import type { StoredQueue } from './stored-queue.ts';

export interface SleeperHost {
  readonly clock: Clock;
  readonly permitSource: PermitSource;
  /** Wakes the entity at once, because one of its steps has got a permit. */
  wake(kind: string, key: string): void;
  /** Called when one of the entity's steps should get its permit within about `waitMs`. */
  loadAhead(kind: string, key: string, waitMs: number): void;
  /**
   * Adds the entity to the queue of entities to wake, because one of its delays is due. Returns
   * false if that queue is full.
   */
  wakeDue(kind: string, key: string): boolean;
}

/** The delay before trying again when too many entities wait to be woken. */
const RETRY_MS = 1_000;

export class Sleeper implements TicketHolder {
  readonly #host: SleeperHost;
  readonly #kind: string;
  readonly #key: string;
  #tickets: QueuedSteps['tickets'];
  #timer: Timer = null;

  constructor(host: SleeperHost, kind: string, key: string, { tickets, nextDelay }: QueuedSteps) {
    this.#host = host;
    this.#kind = kind;
    this.#key = key;
    this.#tickets = tickets;
    for (const { ticket } of tickets) {
      ticket.holder = this;
      // Clear the mark `far`, which makes an entity unload immediately. If a call loads the entity
      // again, it should stay in memory, or each further call would cost a read from the store.
      if (ticket.distance === 'far') ticket.distance = null;
    }
    // Set a timer for the entity's next delay. The poll for due entities would not find that delay.
    // While an entity waits for permits, its column `due` says when it began to wait, and not when
    // its next delay fires.
    if (nextDelay !== null) this.#wakeIn(nextDelay - host.clock.wallNow());
  }

  #wakeIn(waitMs: number): void {
    const ring = () => this.#host.wakeDue(this.#kind, this.#key) || this.#wakeIn(RETRY_MS);
    const boundedMs = Math.min(Math.max(0, Math.ceil(waitMs)), FIXED.maxTimerMs);
    this.#timer = this.#host.clock.setTimeout(ring, boundedMs);
  }

  get home(): TicketHolder['home'] {
    return { kind: this.#kind, shard: shardOf(this.#key) };
  }

  get tickets(): QueuedSteps['tickets'] {
    return this.#tickets;
  }

  upcoming(waitMs: number): void {
    this.#host.loadAhead(this.#kind, this.#key, waitMs);
  }

  granted(): void {
    this.#host.wake(this.#kind, this.#key);
  }

  /**
   * Removes and returns the ticket (the place in the queue for permits) of a restored step. `path`
   * identifies the step among the entity's actors.
   */
  claim(path: string): Ticket | undefined {
    const found = this.#tickets.find((each) => each.path === path);
    this.#tickets = this.#tickets.filter((each) => each !== found);
    return found?.ticket;
  }

  releaseTickets(): void {
    const tickets = this.#tickets.map(({ ticket }) => ticket);
    this.#tickets = [];
    // Cancel the steps' pending requests for permits first, and only then give back the permits
    // that were already granted. Otherwise a freed permit could go to another step of this entity.
    for (const ticket of tickets) if (ticket.isWaiting) ticket.release();
    for (const ticket of tickets) ticket.release();
  }

  end(): void {
    this.#host.clock.clearTimeout(this.#timer);
    this.releaseTickets();
  }
}

export class Sleepers {
  readonly #host: SleeperHost;
  readonly #sleepers = new ByShard<Sleeper>();

  constructor(host: SleeperHost) {
    this.#host = host;
  }

  get(kind: string, shard: number, key: string): Sleeper | undefined {
    return this.#sleepers.get(kind, shard, key);
  }

  hasAny(kind: string, shard: number): boolean {
    return this.#sleepers.of(kind, shard).length > 0;
  }

  add(kind: string, shard: number, key: string, steps: QueuedSteps): void {
    this.remove(kind, shard, key);
    this.#sleepers.set(kind, shard, key, new Sleeper(this.#host, kind, key, steps));
  }

  /** Queues the steps of an entity that has not been loaded on this node. */
  addStored(kind: string, shard: number, key: string, { steps, nextDelay }: StoredQueue): void {
    const { permitSource, clock, wake } = this.#host;
    const holder = { granted: () => wake(kind, key) };
    let isGranted = false;
    const tickets = steps.map(({ path, name, rules, position }) => {
      const ticket = new Ticket(permitSource.of(rules, name, clock, kind), position, holder);
      isGranted = ticket.permits.enter(ticket) || isGranted;
      return { path, ticket };
    });
    this.add(kind, shard, key, { tickets, nextDelay });
    if (isGranted) holder.granted();
  }

  /**
   * Stops tracking an entity. Its places in the queues for permits (tickets) are given up, except
   * for those that its restored steps have taken back with `claim`.
   */
  remove(kind: string, shard: number, key: string): void {
    this.#sleepers.delete(kind, shard, key)?.end();
  }

  /**
   * Takes the shard's unloaded entities out of the queues for permits. Called when their steps may
   * no longer start here, because the shard is being handed over or the kind is stopping. The
   * entities' delays still fire. Returns false if the shard has no such entity.
   */
  dequeue(kind: string, shard: number): boolean {
    const sleepers = this.#sleepers.of(kind, shard);
    for (const sleeper of sleepers) sleeper.releaseTickets();
    return sleepers.length > 0;
  }

  removeShard(kind: string, shard: number): void {
    for (const sleeper of this.#sleepers.take(kind, shard)) sleeper.end();
  }

  stop(): void {
    const all = this.#sleepers.all();
    this.#sleepers.clear();
    for (const sleeper of all) sleeper.end();
  }
}
