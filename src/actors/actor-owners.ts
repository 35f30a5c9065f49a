import { InvalidArgumentError } from '../errors/actors.ts';
import { otherCopyProblem, ownedByThisCopy } from '../errors/copies.ts';
import type { WorkLine } from '../load/work-line.ts';
import type { Clock, ClusterStore, Counters, Random } from '../ports.ts';
import type { Actors } from './actors.ts';

/** The parts behind the public object `cluster.actors`. */
export interface ActorInternals {
  readonly actors: Actors;
  readonly clock: Clock;
  readonly line: WorkLine;
  readonly random: Random;
  readonly counters: Counters;
  /**
   * Returns the store that was passed to the last call of `start`, even while that call is pending.
   * Returns null before the first call, and after a call without a store. A simulated node always
   * has the store of its simulation.
   */
  store(): ClusterStore | null;
}

/**
 * The base class of `cluster.actors`. Modules that build on actors get the internals here. The
 * field is private, so user code can neither read nor forge the internals.
 */
export class ActorsOwner {
  readonly #internals: ActorInternals;

  constructor(internals: ActorInternals) {
    this.#internals = internals;
    ownedByThisCopy(this);
  }

  /**
   * Undefined when the value is not the public object.
   *
   * @throws InvalidArgumentError for the object of a second copy of this package
   */
  static internals(owner: unknown): ActorInternals | undefined {
    const problem = otherCopyProblem(owner, 'the cluster');
    if (problem) throw new InvalidArgumentError(problem, 'cluster');
    const isOne = typeof owner === 'object' && owner !== null && #internals in owner;
    return isOne ? owner.#internals : undefined;
  }
}
