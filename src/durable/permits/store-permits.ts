/**
 * Provides the semaphore of each step, for the entities of one store on this node. A step with a
 * `limit()` gets a semaphore that all nodes share through the store. Other steps get a local one.
 */

import type { AnyActorLogic } from 'xstate';
import { PERMITS } from '../../limits/steps.ts';
import type { AttemptRules } from '../machine/attempts.ts';
import { ALL_LIMITS } from '../machine/limit.ts';
import type { PermitClock } from '../machine/local-permits.ts';
import type { PermitSource } from '../machine/node-permits.ts';
import type { Permits, Ticket } from '../machine/permits.ts';
import { ChosenLimits } from './chosen-limits.ts';
import { type LimitHost, SharedPermits } from './shared-permits.ts';
import { stepsIn } from './steps-in.ts';
import { forbidsTurns, hasOnlyPerNode } from './turns.ts';

export class StorePermits implements PermitSource {
  readonly #local: PermitSource;
  readonly #host: LimitHost;
  readonly #limits = new Map<string, SharedPermits>();
  readonly #chosenByKind = new Map<string, ChosenLimits>();
  /**
   * The limits whose permits must not be reused without a write to the store (see `turns.ts`),
   * because a step of a served machine forbids that. This holds even while that step waits only on
   * other nodes.
   */
  readonly #withoutTurns = new Set<string>();
  /**
   * True if a step that forbids turns chooses its limit from its input, and so could use any limit.
   */
  #mayForbidAny = false;
  /**
   * Turns off the reuse of permits without a write (turns) for all limits. The test tool `explore`
   * sets it.
   */
  readonly #forbidsAllTurns: boolean;
  /** The `perNode` of the fixed limits of served steps, or 0 if a limit has none. */
  readonly #declared = new Map<string, number>();
  #choosesLimits = false;
  /**
   * When `#limits` reaches this size, its idle entries are dropped. It would otherwise grow without
   * bound, since steps can choose any number of limits.
   */
  #dropsAt: number = PERMITS.maxIdleLimits;

  /**
   * `local` provides the semaphores of steps without a `limit()`. It is passed in because all
   * stores of the node must use the same semaphores: a step's option `concurrency` applies to the
   * whole node.
   */
  constructor(local: PermitSource, host: LimitHost, forbidsAllTurns = false) {
    this.#forbidsAllTurns = forbidsAllTurns;
    this.#local = local;
    this.#host = host;
  }

  declare(machine: AnyActorLogic): void {
    for (const step of stepsIn(machine)) {
      const { limit } = step;
      if (typeof limit === 'function') {
        this.#choosesLimits = true;
        this.#mayForbidAny ||= forbidsTurns(step);
      } else if (limit) {
        this.#declared.set(limit.name, limit.perNode ?? 0);
        if (forbidsTurns(step)) this.#withoutTurns.add(limit.name);
      }
    }
  }

  /**
   * The limits for which a step on this node forbids turns (reusing permits without a write). Other
   * nodes must respect that too.
   */
  get withoutTurns(): readonly string[] {
    return [...this.#withoutTurns, ...(this.#mayForbidAny ? [ALL_LIMITS] : [])];
  }

  /** The limits under which steps wait because this node has reached its `perNode`. */
  get fullLimits(): readonly string[] {
    return [...this.#limits.values()].filter((each) => each.hasBacklog).map(({ limit }) => limit);
  }

  backlogOf(limit: string): Iterable<Ticket> {
    return this.#limits.get(limit)?.backlog ?? [];
  }

  /**
   * How many more attempts this node could start under the limit's `perNode`.
   *
   * If steps choose limits from their input, the `perNode` of such a limit is unknown until its
   * first use here, so 1 is assumed. But 0 is assumed if this node has a backlog under another
   * limit, because its own version of the step might choose that full limit instead.
   */
  roomOf(limit: string): number {
    const known = this.#limits.get(limit)?.room ?? this.#declared.get(limit);
    return known ?? (this.#choosesLimits && this.fullLimits.length === 0 ? 1 : 0);
  }

  of(step: AttemptRules, name: string, clock: PermitClock, kind?: string): Permits {
    const { limit } = step;
    if (limit === undefined) return this.#local.of(step, name, clock);
    if (step.isChosen && kind !== undefined) {
      const chosen = this.#chosenByKind.getOrInsertComputed(
        kind,
        () => new ChosenLimits(kind, this.#host),
      );
      chosen.note(limit);
    }
    const permits = this.#limits.get(limit.name) ?? this.#add(limit.name);
    const isForbidden =
      this.#forbidsAllTurns ||
      this.#withoutTurns.has(limit.name) ||
      (this.#mayForbidAny && !hasOnlyPerNode(limit));
    permits.use(limit, !isForbidden && !forbidsTurns(step));
    return permits;
  }

  #add(name: string): SharedPermits {
    if (this.#limits.size >= this.#dropsAt) {
      for (const [each, { isIdle }] of this.#limits) if (isIdle) this.#limits.delete(each);
      this.#dropsAt = Math.max(PERMITS.maxIdleLimits, 2 * this.#limits.size);
    }
    const permits = new SharedPermits(name, this.#host);
    this.#limits.set(name, permits);
    return permits;
  }

  /** Called when another node reports that the limit has free permits that this node can take. */
  notified(limit: string): void {
    this.#limits.get(limit)?.refresh();
  }

  /**
   * Called when another node asks this one to delay its writes to a limit's ledger, because that
   * node's own writes keep losing the compare-and-swap.
   */
  pauseWrites(limit: string, pauseMs: number): void {
    this.#limits.get(limit)?.pauseWrites(pauseMs);
  }

  /** The name of each limit, with the number of steps on this node that wait for its permits. */
  get queues(): readonly (readonly [name: string, length: number])[] {
    return [...this.#limits].map(([name, { queued }]) => [name, queued]);
  }

  async stop(): Promise<void> {
    for (const chosen of this.#chosenByKind.values()) chosen.stop();
    await Promise.all([...this.#limits.values()].map((permits) => permits.stop()));
  }
}
