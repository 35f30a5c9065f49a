import type { Clock, Random } from '../../ports.ts';
import { type Life, randomId, type Served, type StoreSession } from '../store/entity-store.ts';
import { isEqual, type LifeTable } from './life-table.ts';
import { isOld, rankOf } from './ranks.ts';
import type { ReachWatch } from './reach-watch.ts';
import type { OwnershipTiming } from './timing.ts';
import { pause } from './waits.ts';

export interface RegistrationNeeds {
  readonly node: string;
  readonly store: StoreSession;
  readonly clock: Clock;
  readonly random: Random;
  readonly timing: OwnershipTiming;
  readonly lives: LifeTable;
  readonly reach: ReachWatch;
  /** The lives of this process, from before the store has them until they are over. */
  readonly siblings: Set<Life>;
  /** The number of shards of each kind. */
  readonly shards: number;
}

/** Keeps the row of this node's life in the store, with its kinds and its lease time. */
export class Registration {
  readonly #needs: RegistrationNeeds;
  /** By kind. */
  readonly #versions = new Map<string, number>();
  /** Kinds that may have records of format 2. */
  readonly #upgraded = new Set<string>();
  #isWriting = false;

  constructor(needs: RegistrationNeeds) {
    this.#needs = needs;
  }

  serve(kind: string, version: number): void {
    this.#versions.set(kind, version);
  }

  upgraded(kind: string): void {
    this.#upgraded.add(kind);
  }

  /** A rank is raised only against a node of format 1, which saves all others a write. */
  get #serves(): readonly Served[] {
    const { leaseMs } = this.#needs.timing;
    const served = this.#needs.lives.rows.flatMap(({ serves }) => serves);
    return [...this.#versions].map(([kind, version]) => {
      const hasOld = served.some((each) => each.kind === kind && isOld(each.version));
      return { kind, version: rankOf(version, hasOld && this.#upgraded.has(kind)), leaseMs };
    });
  }

  /**
   * Resolves with a new life when the store has its row, or with null when the node leaves first.
   */
  async create(isWanted: () => boolean): Promise<Life | null> {
    const { store, clock, random, timing, reach, siblings } = this.#needs;
    const life = randomId(random);
    siblings.add(life);
    for (;;) {
      const sentAtMs = clock.now();
      try {
        await this.#write(life);
        reach.confirm(sentAtMs);
        if (isWanted()) return life;
        siblings.delete(life);
        await store.end(life, null);
        return null;
      } catch (error) {
        if (!isWanted()) {
          siblings.delete(life);
          return null;
        }
        reach.fail(error);
        // The same life again: the store may have its row, although the reply got lost.
        await pause(clock, timing.retryMs);
      }
    }
  }

  /**
   * Corrects the row if its kinds are outdated. The caller repeats this after each renewal. True
   * when the row has changed.
   */
  async update(): Promise<boolean> {
    const { lives } = this.#needs;
    if (this.#isWriting || lives.own === null || !this.#isOutdated()) return false;
    this.#isWriting = true;
    try {
      await this.#write(lives.own);
      return true;
    } catch {
      // The next renewal finds the row outdated again.
      return false;
    } finally {
      this.#isWriting = false;
    }
  }

  #isOutdated(): boolean {
    const { lives } = this.#needs;
    const row = lives.own === null ? undefined : lives.get(lives.own);
    return row !== undefined && !isEqual(row.serves, this.#serves);
  }

  #write(life: Life): Promise<void> {
    const { node, store, shards } = this.#needs;
    return store.join(life, node, this.#serves, shards);
  }
}
