import { StoreError } from '../../errors/stores.ts';
import type { Clock } from '../../ports.ts';
import type { Life, ShardClaim, StoreSession } from '../store/entity-store.ts';
import { type Departure, Departures, STEP_MS } from './departures.ts';
import type { LifeTable } from './life-table.ts';
import type { Peers } from './peers.ts';
import type { ShardHost } from './shard-host.ts';
import type { Shard, ShardTable } from './shard-table.ts';
import type { OwnershipTiming } from './timing.ts';
import { Alarm, atMost } from './waits.ts';

/** A `give` without a reply is repeated. The epochs make the repetition harmless. */
const ATTEMPTS = 3;

export interface HandOverEvents {
  /** Some shards did not go, or the store did not reply. The map has to be read. */
  failed(): void;
  /** Some departures are over. */
  settled(): void;
  /** No shard waits to leave any more. */
  finished(): void;
}

export interface HandOverNeeds {
  readonly store: StoreSession;
  readonly clock: Clock;
  readonly timing: OwnershipTiming;
  readonly host: ShardHost;
  readonly shards: ShardTable;
  readonly lives: LifeTable;
  readonly peers: Peers;
  readonly events: HandOverEvents;
}

/**
 * Hands shards to their successors in small batches. A shard moves when no attempt of a step runs
 * in it, and its promises have ended or used up their grace period. A batch holds requests back,
 * waits for running writes, and writes the new owner to the store.
 */
export class HandOver {
  readonly #needs: HandOverNeeds;
  readonly #departures: Departures;
  readonly #nextStep: Alarm;

  constructor(needs: HandOverNeeds) {
    this.#needs = needs;
    this.#departures = new Departures(needs);
    this.#nextStep = new Alarm(needs.clock, () => this.#step());
  }

  /** Begins the departure of a shard, or changes its successor. */
  send(shard: Shard, to: Life | null): void {
    this.#needs.host.drain?.(shard.kind, shard.shard);
    const known = this.#departures.get(shard);
    if (known?.epoch === shard.epoch) {
      known.to = to;
      return;
    }
    this.#departures.add(shard, to);
    this.#needs.shards.send(shard.kind, shard.shard, 'surplus');
    this.#nextStep.setWithin(0);
  }

  /** Ends the departure of a shard that still serves requests. */
  keep(shard: Shard): void {
    const departure = this.#departures.get(shard);
    if (departure?.stage === 'waiting') this.#stay(departure);
  }

  /** See `Departures.wait`. */
  wait(patienceMs: number, kind: string | null): void {
    this.#departures.wait(patienceMs, kind);
  }

  /** Forgets all departures: this life is over. */
  clear(): void {
    this.#departures.clear();
    this.#nextStep.stop();
  }

  /** Null unless the shard is in a step, where its successor cannot change any more. */
  successorOf(shard: Shard): Life | null {
    return shard.state === 'handing' ? (this.#departures.get(shard)?.to ?? null) : null;
  }

  /** True for a shard that only waits for the end of this life. */
  isReleased(shard: Shard): boolean {
    return this.#departures.get(shard)?.stage === 'released';
  }

  /** Begins a step. When the store is slow, the next one does not wait for its end. */
  #step(): void {
    const step = this.#departures.next();
    if (step.length > 0) void this.#hand(step).then((isDone) => this.#stepped(isDone));
    if (this.#departures.waiting.length > 0) this.#nextStep.set(STEP_MS);
  }

  #stepped(isDone: boolean): void {
    if (this.#departures.waiting.length === 0) return this.#needs.events.finished();
    if (isDone) this.#step();
    else this.#nextStep.set(this.#needs.timing.retryMs);
  }

  /** Resolves when the successor answers: a busy one gets the next shards a moment later. */
  async #catchUp(to: Life | null): Promise<void> {
    const { peers } = this.#needs;
    const node = to === null ? null : peers.nodeOf(to);
    if (node !== null) await peers.probe(node);
  }

  /** False when the shards did not go. */
  async #hand(departures: readonly Departure[]): Promise<boolean> {
    const { clock, timing, host, shards, events } = this.#needs;
    const to = departures[0]?.to ?? null;
    if (to !== null && !this.#isThere(to)) {
      for (const departure of departures) this.#stay(departure);
      events.failed();
      return false;
    }
    for (const departure of departures) {
      departure.stage = 'moving';
      shards.send(departure.kind, departure.shard, 'ready');
    }
    const finished = [...byKind(departures)].map(([kind, some]) => host.finish(kind, some));
    await atMost(clock, timing.finishMs, Promise.allSettled(finished));
    const rest = departures.filter((departure) => this.#departures.isUnderWay(departure));
    let isDone = true;
    if (to === null) for (const departure of rest) departure.stage = 'released';
    else if (rest.length > 0) isDone = await this.#give(to, rest);
    events.settled();
    if (isDone) await this.#catchUp(to);
    return isDone;
  }

  async #give(to: Life, departures: readonly Departure[]): Promise<boolean> {
    const { shards, peers, events } = this.#needs;
    const isUnderWay = (departure: Departure) => this.#departures.isUnderWay(departure);
    const claims = departures.map(({ kind, shard, epoch }) => ({ kind, shard, epoch }));
    const given = await this.#giveInStore(to, claims);
    if (given === 'undone') {
      for (const departure of departures.filter(isUnderWay)) this.#stay(departure);
      events.failed();
      return false;
    }
    // The successor has to know its shards before the held requests arrive.
    peers.announce(to, given);
    for (const claim of given) shards.learn({ ...claim, life: to });
    for (const departure of departures.filter(isUnderWay)) {
      const { kind, shard } = departure;
      this.#departures.forget(departure);
      const isGiven = given.some((claim) => claim.kind === kind && claim.shard === shard);
      if (!isGiven) shards.doubt(kind, shard);
    }
    if (given.length === claims.length) return true;
    events.failed();
    // The reply to an earlier attempt may be lost, and with it the news for the successor: a
    // greeting makes it read the map.
    const { lives } = this.#needs;
    peers.say({ type: 'hello', life: lives.own, isReply: false }, peers.nodeOf(to));
    return false;
  }

  /** Returns the shards given, or `undone` when the store is certain that none was. */
  async #giveInStore(
    to: Life,
    claims: readonly ShardClaim[],
  ): Promise<readonly ShardClaim[] | 'undone'> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      try {
        return await this.#needs.store.give(to, claims);
      } catch (error) {
        // Without a reply the shards may be given. The next attempt then finds newer epochs.
        if (attempt === 0 && StoreError.is(error) && error.outcome === 'undone') return 'undone';
      }
    }
    return [];
  }

  #stay(departure: Departure): void {
    this.#departures.forget(departure);
    this.#needs.shards.send(departure.kind, departure.shard, 'keep');
  }

  #isThere(life: Life): boolean {
    const { lives, peers } = this.#needs;
    return lives.staying.some((row) => row.life === life) && peers.isReachable(life);
  }
}

function byKind(departures: readonly Departure[]): ReadonlyMap<string, readonly number[]> {
  const kinds = new Map<string, number[]>();
  for (const { kind, shard } of departures) {
    const shards = kinds.get(kind);
    if (shards) shards.push(shard);
    else kinds.set(kind, [shard]);
  }
  return kinds;
}
