import type { Life, LifeRow } from '../store/entity-store.ts';
import { hasFixedLease, leaseOf } from './lease.ts';
import { OWNERSHIP_TIMING, type OwnershipTiming } from './timing.ts';

interface Watched {
  readonly row: LifeRow;
  /** The time at which this node learned of the present beat. */
  readonly sinceMs: number;
  /** The time at which this node learned of the life. */
  readonly newAtMs: number;
}

/**
 * The living lives as of this node's last renewal, and how long each beat has stood still.
 *
 * Only the monotonic clock of this process counts. A date, here or in the store, may jump, and
 * would end lives that renew.
 */
export class LifeTable {
  /** The life of this node; null while it has none. */
  own: Life | null = null;
  readonly #timing: OwnershipTiming;
  #lives: ReadonlyMap<Life, Watched> = new Map();
  #readAtMs = Number.NEGATIVE_INFINITY;
  /** Ended lives that the reply to an earlier renewal may still contain. */
  #ended: ReadonlySet<Life> = new Set();
  readonly #leaving = new Set<Life>();

  constructor(timing: OwnershipTiming) {
    this.#timing = timing;
  }

  get rows(): readonly LifeRow[] {
    return [...this.#lives.values()].map(({ row }) => row);
  }

  /** The lives that take shards. */
  get staying(): readonly LifeRow[] {
    return this.rows.filter(({ life }) => !this.#leaving.has(life));
  }

  get(life: Life): LifeRow | undefined {
    return this.#lives.get(life)?.row;
  }

  /** Takes the reply to a renewal. True when a life came, went, or serves different kinds. */
  read(found: readonly LifeRow[], nowMs: number): boolean {
    const rows = found.filter(({ life }) => !this.#ended.has(life));
    this.#ended = new Set(found.map(({ life }) => life).filter((life) => this.#ended.has(life)));
    const gapMs = nowMs - this.#readAtMs;
    this.#readAtMs = nowMs;
    const before = this.#lives;
    this.#lives = new Map(
      rows.map((row) => {
        const known = before.get(row.life);
        const isAfterGap = gapMs > this.#maxGapMs(row);
        const hasStoodStill = known !== undefined && known.row.beat === row.beat && !isAfterGap;
        // The lives of the first reply are older than this node.
        const newAtMs = before.size === 0 ? Number.NEGATIVE_INFINITY : nowMs;
        const sinceMs = hasStoodStill ? known.sinceMs : nowMs;
        return [row.life, { row, sinceMs, newAtMs: known?.newAtMs ?? newAtMs }];
      }),
    );
    for (const life of this.#leaving) if (!this.#lives.has(life)) this.#leaving.delete(life);
    return rows.length !== before.size || rows.some((row) => !isSame(before.get(row.life), row));
  }

  /** The life has begun since this node renews, and only a moment ago. */
  isNew(life: Life, nowMs: number): boolean {
    const { newAtMs = nowMs } = this.#lives.get(life) ?? {};
    return nowMs - newAtMs < this.#timing.warmMs;
  }

  /** False when this node was away from the store, and its view of other lives may be old. */
  isFresh(nowMs: number): boolean {
    return nowMs - this.#readAtMs <= this.#timing.gapMs;
  }

  /** The life is leaving: it hands its shards over and takes none. */
  leave(life: Life): void {
    this.#leaving.add(life);
  }

  /** The life has ended. False when this node knew that already. */
  end(life: Life): boolean {
    const rest = new Map(this.#lives);
    const wasThere = rest.delete(life);
    this.#lives = rest;
    this.#ended = new Set([...this.#ended, life]);
    return wasThere;
  }

  /** The other lives whose lease has expired. */
  silent(nowMs: number): readonly LifeRow[] {
    return this.#others()
      .filter(({ row }) => nowMs - this.#readAtMs <= this.#maxGapMs(row))
      .filter(({ row, sinceMs }) => nowMs - sinceMs >= leaseOf(row))
      .map(({ row }) => row);
  }

  /** The time at which the next lease expires if no beat moves; infinite without other lives. */
  get nextSilenceAtMs(): number {
    return Math.min(...this.#others().map(({ row, sinceMs }) => sinceMs + leaseOf(row)));
  }

  /** A node of a release that does not read lease times, or null. */
  get withFixedLease(): string | null {
    return this.rows.find(hasFixedLease)?.name ?? null;
  }

  /** With a fixed limit, an observer that is often slow would never see a long lease expire. */
  #maxGapMs(row: LifeRow): number {
    return this.#timing.gapMs * Math.max(1, leaseOf(row) / OWNERSHIP_TIMING.leaseMs);
  }

  #others(): readonly Watched[] {
    return [...this.#lives.values()].filter(({ row }) => row.life !== this.own);
  }
}

function isSame(known: Watched | undefined, row: LifeRow): boolean {
  return known !== undefined && isEqual(known.row.serves, row.serves);
}

/** True for the same kinds in the same versions. */
export function isEqual(some: LifeRow['serves'], others: LifeRow['serves']): boolean {
  if (some.length !== others.length) return false;
  return some.every(({ kind, version }) =>
    others.some((other) => other.kind === kind && other.version === version),
  );
}
