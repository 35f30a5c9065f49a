/**
 * The view is this node's table of the known nodes. A node that is down or has left stays in it for
 * a while as a tombstone. A merge keeps the greater of two entries by `compareEntries`, so the
 * order of updates is irrelevant.
 */
import { hash } from 'node:crypto';
import type { Limits } from '../limits.ts';
import type { NodeId } from './node-id.ts';

export type NodeState = 'alive' | 'down' | 'left';

/**
 * Identifies one run of a node, from a start to a stop. The incarnation orders the runs of one id.
 * A node raises its own incarnation when a peer knows a higher one for that id.
 */
export interface RunIdentity {
  readonly id: NodeId;
  readonly uid: string;
  readonly incarnation: number;
}

export interface ViewEntry extends RunIdentity {
  readonly state: NodeState;
  /** The monotonic time at which the entry became a tombstone; 0 while alive. */
  readonly since: number;
}

export type Retention = Pick<Limits, 'downRetentionMs' | 'leftRetentionMs'>;

const DIGEST_DIGITS = 16;

const STATE_RANK = { alive: 0, down: 1, left: 2 } as const;

/** Compares the claims about a node without their age: by incarnation, then uid, then state. */
export function compareClaims(
  a: Pick<ViewEntry, 'incarnation' | 'uid' | 'state'>,
  b: Pick<ViewEntry, 'incarnation' | 'uid' | 'state'>,
): number {
  if (a.incarnation !== b.incarnation) return a.incarnation < b.incarnation ? -1 : 1;
  if (a.uid !== b.uid) return a.uid < b.uid ? -1 : 1;
  return STATE_RANK[a.state] - STATE_RANK[b.state];
}

/** A total order of the entries about a node: by claim, then by the greater tombstone age. */
export function compareEntries(a: ViewEntry, b: ViewEntry): number {
  const claims = compareClaims(a, b);
  if (claims !== 0 || a.state === 'alive' || a.since === b.since) return claims;
  return a.since < b.since ? 1 : -1;
}

/** How long the view keeps a tombstone. An entry of a live node stays for ever. */
export function retentionMs(state: NodeState, retention: Retention): number {
  if (state === 'alive') return Number.POSITIVE_INFINITY;
  return state === 'left' ? retention.leftRetentionMs : retention.downRetentionMs;
}

export class View {
  readonly #maxNodes: number;
  readonly #entries = new Map<NodeId, ViewEntry>();
  readonly #tombstones = new Map<NodeId, ViewEntry>();
  #sorted: readonly ViewEntry[] | null = null;
  /** The XOR of the fingerprints of all live nodes. */
  #fingerprint = NO_FINGERPRINT;
  #digest: string | null = null;

  constructor(maxNodes: number) {
    this.#maxNodes = maxNodes;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(id: NodeId): ViewEntry | undefined {
    return this.#entries.get(id);
  }

  /**
   * Whether the view already has this run as alive, with this incarnation. Such a claim needs no
   * further validation.
   */
  holds(claim: Pick<ViewEntry, 'uid' | 'incarnation'> & { readonly id: string }): boolean {
    const known = this.#entries.get(claim.id as NodeId);
    if (known?.state !== 'alive') return false;
    return known.uid === claim.uid && known.incarnation === claim.incarnation;
  }

  /**
   * Keeps the newer entry. Returns false if nothing but the age has changed, or the view is full.
   */
  merge(entry: ViewEntry): boolean {
    const before = this.#entries.get(entry.id);
    if (before === undefined && this.#entries.size >= this.#maxNodes) return false;
    if (before !== undefined && compareEntries(entry, before) <= 0) return false;
    this.put(entry);
    return before === undefined || compareClaims(before, entry) !== 0;
  }

  /**
   * Stores an entry without comparing it with the present one. Use it for what this node has
   * observed itself, which overrides any gossip.
   */
  put(entry: ViewEntry): void {
    // Normalise `since` for live nodes, so that equal views are equal in every field.
    const stored = entry.state === 'alive' ? { ...entry, since: 0 } : entry;
    this.#fingerprint ^= fingerprintOf(this.#entries.get(entry.id)) ^ fingerprintOf(stored);
    this.#entries.set(entry.id, stored);
    if (stored.state === 'alive') this.#tombstones.delete(entry.id);
    else this.#tombstones.set(entry.id, stored);
    this.#forgetDerived();
  }

  delete(id: NodeId): void {
    this.#fingerprint ^= fingerprintOf(this.#entries.get(id));
    this.#tombstones.delete(id);
    if (this.#entries.delete(id)) this.#forgetDerived();
  }

  /** Sorted by id. */
  entries(): readonly ViewEntry[] {
    this.#sorted ??= [...this.#entries.values()].sort(byId);
    return this.#sorted;
  }

  /** The entries of the nodes that are down or have left, in no particular order. */
  tombstones(): Iterable<ViewEntry> {
    return this.#tombstones.values();
  }

  /** 16 hex digits. Tombstones do not count, since nodes forget them at different times. */
  get digest(): string {
    this.#digest ??= textOf(this.#fingerprint);
    return this.#digest;
  }

  /** The digest of this view together with the given run. */
  digestWith(run: RunIdentity): string {
    if (this.holds(run)) return this.digest;
    return textOf(
      this.#fingerprint ^ fingerprintOf(this.#entries.get(run.id)) ^ fingerprintOf(run),
    );
  }

  /** Removes and returns tombstones older than their retention, except the ones to keep. */
  reap(now: number, retention: Retention, keep: (id: NodeId) => boolean): readonly ViewEntry[] {
    const reaped = this.entries().filter(
      (entry) =>
        entry.state !== 'alive' &&
        now - entry.since > retentionMs(entry.state, retention) &&
        !keep(entry.id),
    );
    for (const entry of reaped) this.delete(entry.id);
    return reaped;
  }

  #forgetDerived(): void {
    this.#sorted = null;
    this.#digest = null;
  }
}

function byId(a: Pick<ViewEntry, 'id'>, b: Pick<ViewEntry, 'id'>): number {
  return a.id < b.id ? -1 : 1;
}

const NO_FINGERPRINT = 0n;

/** A cache, since removing an entry needs its fingerprint again. */
const fingerprints = new WeakMap<RunIdentity, bigint>();

/**
 * 64 bits of the hash of a live entry, and 0 for a tombstone. XOR adds and removes fingerprints in
 * any order, so a change costs one hash in a view of any size.
 */
function fingerprintOf(run: (RunIdentity & { readonly state?: NodeState }) | undefined): bigint {
  if (run === undefined || (run.state ?? 'alive') !== 'alive') return NO_FINGERPRINT;
  const known = fingerprints.get(run);
  if (known !== undefined) return known;
  const text = JSON.stringify([run.id, run.uid, run.incarnation]);
  const fingerprint = BigInt(`0x${hash('sha256', text, 'hex').slice(0, DIGEST_DIGITS)}`);
  fingerprints.set(run, fingerprint);
  return fingerprint;
}

function textOf(fingerprint: bigint): string {
  return fingerprint.toString(16).padStart(DIGEST_DIGITS, '0');
}
