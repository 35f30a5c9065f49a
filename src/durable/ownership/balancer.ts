import type { Clock } from '../../ports.ts';
import type { Life, ShardClaim, StoreSession } from '../store/entity-store.ts';
import type { HandOver } from './hand-over.ts';
import type { LifeTable } from './life-table.ts';
import type { Peers } from './peers.ts';
import { evenOut, heirOf } from './placement.ts';
import { candidatesFor } from './ranks.ts';
import type { Shard, ShardTable } from './shard-table.ts';
import type { OwnershipTiming } from './timing.ts';
import { Alarm } from './waits.ts';

export interface BalancerNeeds {
  readonly store: StoreSession;
  readonly clock: Clock;
  readonly timing: OwnershipTiming;
  readonly shards: ShardTable;
  readonly lives: LifeTable;
  readonly peers: Peers;
  readonly handOver: HandOver;
  /** The map has shards of the kind that a node of format 2 has had. */
  readonly marked: (kind: string) => void;
  /** After each look at the map, and after the claims that followed. */
  readonly looked: () => void;
}

/**
 * Brings shards to where they belong. The balancer reads the store's map, claims free shards, and
 * hands over the shards beyond this node's share. An idle cluster gives the balancer nothing to do.
 */
export class Balancer {
  readonly #needs: BalancerNeeds;
  readonly #nextLook: Alarm;
  readonly #nextWeighing: Alarm;
  #isLeaving = false;
  #isLooking = false;
  #mustLook = false;
  /** After a failed hand-over: the time of the next attempt. */
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(needs: BalancerNeeds) {
    this.#needs = needs;
    this.#nextLook = new Alarm(needs.clock, () => this.look());
    this.#nextWeighing = new Alarm(needs.clock, () => this.#weigh());
  }

  /**
   * This node is leaving: it claims nothing more, and every shard gets a successor or becomes free.
   */
  leave(): void {
    this.#isLeaving = true;
    this.#weigh();
  }

  stop(): void {
    this.#nextLook.stop();
    this.#nextWeighing.stop();
  }

  /** Reads the map, because something in the store has changed or is in doubt. */
  look(): void {
    this.#mustLook = true;
    if (!this.#isLooking) void this.#lookAround();
  }

  /** Compares the known owners with the even shares, without a statement to the store. */
  weigh(): void {
    this.#nextWeighing.setWithin(this.#needs.timing.gatherMs);
  }

  /** After a failed hand-over: reads the map at once, and waits before the next attempt. */
  retry(): void {
    const { clock, timing } = this.#needs;
    this.#pausedUntilMs = clock.now() + timing.retryMs;
    this.#nextWeighing.setWithin(timing.retryMs);
    this.look();
  }

  async #lookAround(): Promise<void> {
    const { lives, timing } = this.#needs;
    this.#isLooking = true;
    while (this.#mustLook && lives.own !== null) {
      this.#mustLook = false;
      try {
        const nextMs = await this.#look(lives.own);
        this.#nextLook.set(Math.min(nextMs, timing.mapMs));
      } catch {
        this.#nextLook.set(timing.retryMs);
        break;
      }
    }
    if (lives.own === null) this.stop();
    this.#isLooking = false;
  }

  /** Returns the ms until the next look. */
  async #look(life: Life): Promise<number> {
    const { store, clock, timing, shards, lives, looked } = this.#needs;
    const askedAt = shards.turn();
    const rows = await store.shards();
    const regressed = shards.read(rows, askedAt, clock.now());
    if (lives.own !== life) return 0;
    for (const { kind, isMarked } of rows) if (isMarked) this.#needs.marked(kind);
    if (regressed.length > 0) this.#take(life, await store.give(life, regressed));
    const { wanted, nextMs } = this.#freeShards(life);
    const isComplete = wanted.length === 0 || (await this.#claim(life, wanted));
    looked();
    this.#weigh();
    return isComplete ? nextMs : timing.retryMs;
  }

  /** The free shards that this node may claim now, and the ms until it may claim more. */
  #freeShards(life: Life): { readonly wanted: readonly Shard[]; readonly nextMs: number } {
    const { clock, timing, shards, lives } = this.#needs;
    const wanted: Shard[] = [];
    let nextMs = Number.POSITIVE_INFINITY;
    for (const kind of this.#isLeaving ? [] : shards.kinds) {
      const candidates = candidatesFor(kind, lives.staying);
      if (!candidates.includes(life)) continue;
      for (const shard of shards.ofKind(kind)) {
        if (shard.freeSinceMs === null) continue;
        const restMs = shard.freeSinceMs + timing.heirMs - clock.now();
        if (restMs <= 0 || heirOf(kind, shard.shard, candidates) === life) wanted.push(shard);
        else nextMs = Math.min(nextMs, restMs);
      }
    }
    return { wanted, nextMs };
  }

  /** False when another node was faster, or the store did not reply. */
  async #claim(life: Life, wanted: readonly Shard[]): Promise<boolean> {
    const { store, shards } = this.#needs;
    const claims = wanted.map(({ kind, shard, epoch }) => ({ kind, shard, epoch }));
    for (const { kind, shard } of claims) shards.send(kind, shard, 'claim');
    let taken: readonly ShardClaim[] = [];
    try {
      taken = await store.claim(life, claims);
      return taken.length === claims.length;
    } catch {
      return false;
    } finally {
      this.#take(life, taken);
      for (const { kind, shard } of claims) {
        if (shards.get(kind, shard)?.state === 'claiming') shards.send(kind, shard, 'elsewhere');
      }
    }
  }

  #take(life: Life, taken: readonly ShardClaim[]): void {
    const { shards, peers } = this.#needs;
    for (const claim of taken) shards.learn({ ...claim, life });
    peers.announce(life, taken);
  }

  #weigh(): void {
    const { clock, shards, lives } = this.#needs;
    if (lives.own === null) return;
    const pauseMs = this.#pausedUntilMs - clock.now();
    if (pauseMs > 0) return this.#nextWeighing.setWithin(pauseMs);
    for (const kind of shards.kinds) this.#weighKind(kind, lives.own);
  }

  #weighKind(kind: string, life: Life): void {
    const { shards, lives, peers, handOver } = this.#needs;
    const all = shards.ofKind(kind);
    if (!all.some(({ state }) => state === 'owned' || state === 'preparing')) return;
    // Owning a shard marks it, and the next look at the map may be far.
    this.#needs.marked(kind);
    // Free shards first get an owner. Until then the shares are unknown.
    if (!this.#isLeaving && all.some((shard) => shard.life === null)) return;
    const candidates = candidatesFor(kind, lives.staying, true);
    // A shard on its way fills a place at its successor, who would else get more than its share.
    const owners = all.map((shard) => handOver.successorOf(shard) ?? shard.life);
    const targets = evenOut(kind, owners, candidates);
    // The other lives of a process that stops are about to end, too.
    const isThere = (to: Life) =>
      this.#isLeaving ? peers.nodeOf(to) !== null : peers.isReachable(to);
    for (const [index, shard] of all.entries()) {
      if (shard.state !== 'owned' && shard.state !== 'preparing') continue;
      const to = targets[index] ?? null;
      if (to !== null && to !== life && isThere(to)) handOver.send(shard, to);
      else if (this.#isLeaving) handOver.send(shard, null);
      else if (shard.state === 'preparing') handOver.keep(shard);
    }
  }
}
