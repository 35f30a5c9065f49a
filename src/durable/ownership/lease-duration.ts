/**
 * Chooses the duration of this node's lease. A step that blocks the event loop for a long time also
 * keeps the node from renewing its lease. Another node then takes over, repeats the step, and loses
 * its lease too. To end that cycle, a node that has lost its lease in this way asks all nodes to
 * use a longer one. It stores that request in its lease row.
 */
import { adoptedLeaseText, type LongLease, longLeaseLines } from '../../inspect/long-lease.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type { Clock } from '../../ports.ts';
import type { Stall } from './stall-watch.ts';
import type { OwnershipTiming } from './timing.ts';

/**
 * The longer lease lasts this many times as long as the event loop was blocked, and at least
 * `MIN_LONG_LEASE_MS`. The margin is needed because the step's next input may be larger.
 */
const BLOCKS_PER_LEASE = 2;
const MIN_LONG_LEASE_MS = 30_000;
/**
 * How long the request for a longer lease lasts after the event loop was last blocked. It expires
 * because a longer lease delays the takeover when a host fails.
 */
const NEEDED_FOR_MS = 3_600_000;
/**
 * A blocked event loop is ignored if it lasts less than this fraction of the lease, since that is
 * too short to make the node lose its lease.
 */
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
  /**
   * The longest block of the event loop since the last lease renewal. The next renewal shows
   * whether it has cost the node its lease.
   */
  #pending: Block | null = null;
  /**
   * The blocks of the event loop in the last hour, oldest first. A block is listed only if it needs
   * a longer lease than all later ones, so the first one determines the duration.
   */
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

  /**
   * Called after the event loop was blocked or the process was paused. `steps` names the steps that
   * ran during that time.
   */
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

  /**
   * Called after each confirmed renewal. `neededMs` is the longest lease that any node has
   * requested.
   */
  renewed(sentAtMs: number, neededMs: number): void {
    const { leaseMs, adaptsLease } = this.#timing;
    if (!adaptsLease) return;
    const nowMs = this.#clock.now();
    this.#blocks = this.#blocks.filter(({ endedAtMs }) => nowMs - endedAtMs < NEEDED_FOR_MS);
    const block = this.#pending;
    if (block && sentAtMs >= block.endedAtMs) {
      this.#pending = null;
      // If the node has survived this block only because of the longer lease, keep requesting that
      // lease. Otherwise the request would expire each hour, and a recurring job would then lose
      // the lease and run twice.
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
