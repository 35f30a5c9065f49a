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
import type { Permits } from '../machine/permits.ts';
import { ChosenLimits } from './chosen-limits.ts';
import { type LimitHost, SharedPermits } from './shared-permits.ts';
import { stepsIn } from './steps-in.ts';
import { forbidsTurns } from './turns.ts';

export class StorePermits implements PermitSource {
  readonly #local: PermitSource;
  readonly #host: LimitHost;
  readonly #limits = new Map<string, SharedPermits>();
  readonly #chosenByKind = new Map<string, ChosenLimits>();
  /** The limits for which a served step forbids turns, even while that step waits elsewhere. */
  readonly #withoutTurns = new Set<string>();
  /** Set in `explore`, or if such a step chooses its limit, and so could choose any. */
  #forbidsAllTurns: boolean;
  /** The number of limits at which the idle ones are dropped. Steps can choose any number. */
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
      if (!forbidsTurns(step)) continue;
      if (typeof step.limit === 'function') this.#forbidsAllTurns = true;
      else if (step.limit) this.#withoutTurns.add(step.limit.name);
    }
  }

  /** The limits on which other nodes must take no turns either. */
  get withoutTurns(): readonly string[] {
    return this.#forbidsAllTurns ? [ALL_LIMITS] : [...this.#withoutTurns];
  }

  of(step: AttemptRules, name: string, clock: PermitClock, kind?: string): Permits {
    const { limit } = step;
    if (limit === undefined) return this.#local.of(step, name, clock);
    if (step.isChosen && kind !== undefined) {
      const chosen = this.#chosenByKind.get(kind) ?? new ChosenLimits(kind, this.#host);
      this.#chosenByKind.set(kind, chosen);
      chosen.note(limit);
    }
    const permits = this.#limits.get(limit.name) ?? this.#add(limit.name);
    const isForbidden = this.#forbidsAllTurns || this.#withoutTurns.has(limit.name);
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
