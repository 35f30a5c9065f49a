/** The shards that this node hands over, and the order in which they go. */
import type { Clock } from '../../ports.ts';
import type { Life } from '../store/entity-store.ts';
import type { LifeTable } from './life-table.ts';
import type { ShardHost } from './shard-host.ts';
import type { Shard, ShardTable } from './shard-table.ts';

/** So many shards leave in one step at least. Requests wait for one step, not for all shards. */
const MIN_STEP = 4;

/** A step begins when the last one is over, and after this time at the latest. */
export const STEP_MS = 50;

/** After this multiple of the time for promises, the last step has begun. */
const STEPS_SHARE = 1.1;

export interface Departure {
  readonly kind: string;
  readonly shard: number;
  /** Of this node's tenure. A newer epoch of the shard makes the departure void. */
  readonly epoch: number;
  /** The successor. Null: the shard becomes free when this life ends. */
  to: Life | null;
  /** While it waits, the shard is served as before. */
  stage: 'waiting' | 'moving' | 'released';
  /** Running promises get `patienceMs` from then on. */
  sinceMs: number;
  patienceMs: number;
}

export interface DeparturesNeeds {
  readonly clock: Clock;
  readonly host: ShardHost;
  readonly shards: ShardTable;
  readonly lives: LifeTable;
}

export class Departures {
  readonly #needs: DeparturesNeeds;
  readonly #departures = new Map<string, Departure>();
  /** By kind: each has got one before this node owns its shards. */
  readonly #patienceMs = new Map<string, number>();
  /** Of all kinds, while this node leaves. */
  #lastPatienceMs: number | null = null;

  constructor(needs: DeparturesNeeds) {
    this.#needs = needs;
  }

  get({ kind, shard }: Pick<Shard, 'kind' | 'shard'>): Departure | undefined {
    return this.#departures.get(idOf(kind, shard));
  }

  /** Replaces the departure of an earlier tenure. */
  add({ kind, shard, epoch }: Shard, to: Life | null): void {
    const sinceMs = this.#needs.clock.now();
    const times = { sinceMs, patienceMs: this.#patienceOf(kind) };
    this.#departures.set(idOf(kind, shard), { kind, shard, epoch, to, stage: 'waiting', ...times });
  }

  forget({ kind, shard }: Departure): void {
    this.#departures.delete(idOf(kind, shard));
  }

  clear(): void {
    this.#departures.clear();
  }

  /**
   * Sets the time that running promises get from now on, also in departures under way. `kind`: null
   * for all, because this node leaves.
   */
  wait(patienceMs: number, kind: string | null): void {
    if (kind === null) this.#lastPatienceMs = patienceMs;
    else this.#patienceMs.set(kind, patienceMs);
    const sinceMs = this.#needs.clock.now();
    for (const departure of this.#departures.values()) {
      if (kind !== null && departure.kind !== kind) continue;
      departure.sinceMs = sinceMs;
      departure.patienceMs = this.#patienceOf(departure.kind);
    }
  }

  /**
   * False when this node has lost the shard or its life meanwhile. The store does not check who
   * gives a shard away, so this node must never give a shard of another owner.
   */
  isUnderWay(departure: Departure): boolean {
    if (this.get(departure) !== departure) return false;
    const known = this.#needs.shards.get(departure.kind, departure.shard);
    if (known?.epoch === departure.epoch && known.state !== 'remote') return true;
    this.forget(departure);
    return false;
  }

  get waiting(): readonly Departure[] {
    const all = [...this.#departures.values()];
    return all.filter((each) => this.isUnderWay(each) && each.stage === 'waiting');
  }

  /**
   * The shards of the next step; none while promises run in all of them. They have the same
   * successor, as they share a statement.
   */
  next(): readonly Departure[] {
    const { waiting } = this;
    const going = waiting.filter(({ to }) => to !== null);
    if (going.length === 0) return this.#isLast(waiting) ? waiting : [];
    const first = this.#firstOf(going);
    if (first === undefined) return [];
    const size = this.#isNew(first.to) ? 1 : this.#sizeOf(going.length, first);
    const step = [first];
    for (const departure of going) {
      if (step.length >= size) break;
      const isNext = departure !== first && departure.to === first.to;
      if (isNext && this.#isReady(departure)) step.push(departure);
    }
    return step;
  }

  /** Nobody serves these after this node: they stay until all others are gone. */
  #isLast(waiting: readonly Departure[]): boolean {
    for (const { stage } of this.#departures.values()) if (stage === 'moving') return false;
    return waiting.every((each) => this.#isReady(each));
  }

  /** A new node has to wait after its first shard, which should be one that gets requests. */
  #firstOf(going: readonly Departure[]): Departure | undefined {
    const { host, shards } = this.#needs;
    let owners: ReadonlySet<Life | null> | null = null;
    const isOwner = (to: Life | null) => {
      owners ??= new Set(shards.all().map(({ life }) => life));
      return owners.has(to);
    };
    const isFit = (each: Departure) =>
      !(this.#isNew(each.to) && isOwner(each.to)) && this.#isReady(each);
    const isAwake = ({ kind, shard }: Departure) => host.isAwake(kind, shard);
    return going.find((each) => isAwake(each) && isFit(each)) ?? going.find(isFit);
  }

  /** The first requests of a process take long, since its code is compiled meanwhile. */
  #isNew(to: Life | null): boolean {
    const { clock, lives } = this.#needs;
    const isLeaving = this.#lastPatienceMs !== null;
    return !isLeaving && to !== null && lives.isNew(to, clock.now());
  }

  #patienceOf(kind: string): number {
    return this.#lastPatienceMs ?? this.#patienceMs.get(kind) ?? 0;
  }

  #isReady({ kind, shard, sinceMs, patienceMs }: Departure): boolean {
    const { clock, host } = this.#needs;
    if (host.isPinned?.(kind, shard)) return false;
    return clock.now() >= sinceMs + patienceMs || host.isQuiet(kind, shard);
  }

  /** The last step begins in time, however long each of them takes. */
  #sizeOf(count: number, { sinceMs, patienceMs }: Departure): number {
    const now = this.#needs.clock.now();
    const isPatient = now < sinceMs + patienceMs;
    const until = sinceMs + patienceMs * (isPatient ? 1 : STEPS_SHARE);
    const steps = Math.max(1, Math.floor((until - now) / STEP_MS));
    return Math.max(MIN_STEP, Math.ceil(count / steps));
  }
}

function idOf(kind: string, shard: number): string {
  return `${shard} ${kind}`;
}
