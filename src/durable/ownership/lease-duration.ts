/**
 * Chooses the duration of this node's lease. A step that blocks the event loop also stops the
 * renewals, so each successor would repeat it and lose its lease in turn. A node that has lost its
 * lease in this way therefore asks all nodes for a longer one, through its lease row.
 */
import { adoptedLeaseText, type LongLease, longLeaseLines } from '../../inspect/long-lease.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type { Clock } from '../../ports.ts';
import type { Stall } from './stall-watch.ts';
import type { OwnershipTiming } from './timing.ts';

/** The next input may be larger, so the lease is a multiple of the block, with a minimum. */
const BLOCKS_PER_LEASE = 2;
const MIN_LONG_LEASE_MS = 30_000;
/** A longer lease delays the takeover from a failed machine, so it ends once the blocks stop. */
const NEEDED_FOR_MS = 3_600_000;
/** A block below this share of the lease cannot explain its loss. */
const MIN_BLOCK_SHARE = 0.5;

interface Block extends LongLease {
  readonly endedAtMs: number;
}

export class LeaseDuration {
  /** The duration for this node's lease row. */
  wantedMs: number;
  readonly #timing: OwnershipTiming;
  readonly #clock: Clock;
  readonly #warn: (warning: Warning) => void;
  /** The longest block that no renewal has followed yet. */
  #pending: Block | null = null;
  /** The blocks of the last hour that need a longer lease than all later ones, oldest first. */
  #blocks: readonly Block[] = [];

  constructor(timing: OwnershipTiming, clock: Clock, warn: (warning: Warning) => void) {
    this.wantedMs = timing.leaseMs;
    this.#timing = timing;
    this.#clock = clock;
    this.#warn = warn;
  }

  /** The lease that this node asks of all nodes, with its cause. */
  get needed(): LongLease | undefined {
    const [block] = this.#blocks;
    return block && { leaseMs: block.leaseMs, blockedMs: block.blockedMs, steps: block.steps };
  }

  /** `steps` names the steps that ran during the stall. */
  stalled({ sinceMs, forMs, isBlock }: Stall, steps: readonly string[]): void {
    if (!this.#timing.adaptsLease || !isBlock || steps.length === 0) return;
    if (forMs < (this.#pending?.blockedMs ?? this.#timing.leaseMs * MIN_BLOCK_SHARE)) return;
    const safeMs = BLOCKS_PER_LEASE * Math.ceil(forMs / 1_000) * 1_000;
    const leaseMs = Math.min(Math.max(safeMs, MIN_LONG_LEASE_MS), DURABLE.maxLeaseMs);
    this.#pending = { leaseMs, blockedMs: Math.round(forMs), steps, endedAtMs: sinceMs + forMs };
  }

  /** Called when a renewal shows that another node has ended this node's lease. */
  lost(): void {
    if (this.#pending) this.#add(this.#pending);
    this.#pending = null;
  }

  /** Called after each confirmed renewal. `neededMs` is the most that any lease row asks for. */
  renewed(sentAtMs: number, neededMs: number): void {
    const { leaseMs, adaptsLease } = this.#timing;
    if (!adaptsLease) return;
    const nowMs = this.#clock.now();
    this.#blocks = this.#blocks.filter(({ endedAtMs }) => nowMs - endedAtMs < NEEDED_FOR_MS);
    const block = this.#pending;
    if (block && sentAtMs >= block.endedAtMs) {
      this.#pending = null;
      // A block that only the longer lease has survived prolongs it. Otherwise a regular job would
      // be repeated once an hour.
      if (this.wantedMs > leaseMs && block.blockedMs >= leaseMs) this.#add(block);
    }
    if (neededMs > this.wantedMs)
      this.#warn({ code: 'CHARTMESH_LONG_LEASE', message: adoptedLeaseText(neededMs) });
    this.wantedMs = Math.max(leaseMs, neededMs, this.needed?.leaseMs ?? 0);
  }

  #add(block: Block): void {
    const isLonger = block.leaseMs > (this.needed?.leaseMs ?? 0);
    this.#blocks = [...this.#blocks.filter(({ leaseMs }) => leaseMs > block.leaseMs), block];
    this.wantedMs = Math.max(this.wantedMs, block.leaseMs);
    if (isLonger)
      this.#warn({ code: 'CHARTMESH_LONG_LEASE', message: longLeaseLines(block).join(' ') });
  }
}
