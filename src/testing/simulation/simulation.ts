/// <reference lib="esnext.disposable" preserve="true" />
/** A whole cluster on a virtual clock and a simulated network. The same seed gives the same run. */

import { systemClock } from '../../system/clock.ts';
import { CALLBACK, CONVERGENCE, SPAN, WAIT } from '../clock/simulation-schema.ts';
import { SimulatedWorld } from './simulated-world.ts';
import type { SimulatedConfig, SimulationOptions } from './simulation-options.ts';
import { convergenceLimitMs, shutdownLimitMs } from './simulation-plan.ts';

/**
 * Creates a simulated cluster. No node runs before `start`. By default the nodes listen on port
 * 4369 at 10.0.0.1, 10.0.0.2 and so on, and each name is also a host name for that address.
 *
 * Connections behave like TCP on Linux. A lost packet delays all data behind it. After `heal`, a
 * link takes some time to recover, at most as long as the cut lasted. A link that stays cut fails
 * after 15 minutes. An unanswered connection attempt is retried after 1, 2, 4 and more seconds, and
 * fails after two minutes. If a TCP reset is lost, the other end stays half open until its next
 * write. There is no congestion window, slow start or keep-alive. A `cut` applies to IP addresses,
 * so a host that gets a new address is no longer cut off.
 *
 * Simultaneous events run in an order that is determined by the simulation's random `seed`, and
 * differs from one value of `seed` to another. For random values of your own, use
 * `seededRandom(sim.seed).fork(label)`. The real time that a simulation takes grows with the square
 * of the number of nodes.
 *
 * If a callback, timer, subscriber or condition throws, the call that advances the clock rejects
 * with a `SimulationError` that has the `cause`, the random seed and the end of the trace. An
 * exception after an `await` in your own code goes to your test runner instead.
 *
 * @example
 * ```ts
 * import { createSimulation } from 'chartmesh/testing';
 *
 * const sim = createSimulation({ seed: 7, nodes: 3 });
 * sim.start();
 * await sim.waitForConvergence();
 * sim.kill('n1', { power: false });
 * await sim.waitForConvergence();
 * console.log(sim.node('n2').cluster.getConnectedNodeCount()); // 1
 * await sim.dispose();
 * ```
 *
 * @throws SimulationError `invalid_argument` for invalid options: unknown names, values outside of
 * their range, nodes with equal names or addresses, and TLS
 * @throws InvalidClusterConfigError for an invalid configuration of a node
 */
export function createSimulation(options: SimulationOptions = {}): Simulation {
  return new Simulation(options);
}

/**
 * How long `skip` lets the nodes run before and after each jump, so that entities can finish their
 * work and nodes can recover from the freeze.
 */
const AWAKE_MS = 10_000;

export interface WaitOptions {
  /**
   * Timeout in virtual ms, finite and not negative. Default: the longest reconnect delay, plus two
   * heartbeat timeouts, plus ten seconds.
   */
  readonly withinMs?: number;
}

export interface ConvergenceOptions extends WaitOptions {
  /**
   * The nodes to wait for. Default: all nodes that are running, are starting or have failed to
   * start, except frozen ones.
   */
  readonly among?: readonly string[];
}

/** A simulated cluster, created by `createSimulation`. */
export class Simulation extends SimulatedWorld {
  #isMoving = false;

  // ---- time -----------------------------------------------------------------------------------

  /**
   * Advances virtual time by the given number of milliseconds, which must be finite and not
   * negative. Pending promises get to settle after each simulated event, so the application under
   * test may use `await`.
   *
   * @throws SimulationError `observer_failed` immediately after an error in the application under
   * test; also `clock_stuck`, `invalid_argument` and `busy`
   */
  async advance(byMs: number): Promise<void> {
    await this.#pass(byMs, () => false);
  }

  /** Like `advance`, but synchronous and faster. No promise settles meanwhile. */
  run(byMs: number): void {
    const endMs = this.#beginMoving(byMs);
    try {
      this.#guardEvents(() => {
        do this.record.throwFailure();
        while (this.clock.runNext(endMs));
        this.clock.advanceTo(endMs);
      });
      this.record.throwFailure();
    } finally {
      this.#isMoving = false;
    }
  }

  /**
   * Fast-forwards through a long time, such as thirty days. All nodes are frozen while no entity
   * has work to do, and each entity's delays still fire on time. The nodes also run when the grace
   * period of a shortened `forgetAfterMs` or `history.keepMs` ends. The application's own timers do
   * not run while the nodes are frozen.
   *
   * @throws SimulationError like `advance`
   */
  async skip(byMs: number): Promise<void> {
    this.record.check('the time to pass', SPAN, byMs);
    const endMs = this.clock.now() + byMs;
    for (let leftMs = byMs; leftMs > 0; leftMs = endMs - this.clock.now()) {
      await this.advance(Math.min(AWAKE_MS, leftMs));
      const machines = this.machines.awake();
      const dates = machines.map(({ clock }) => clock.wallNow());
      const untilSweepMs = this.store.untilSweepMs(endMs - this.clock.now());
      const idleMs = Math.min(this.store.idleMs(dates, AWAKE_MS), untilSweepMs) - AWAKE_MS;
      const isAtWork = this.clock.now() - this.store.lastWriteAtMs < AWAKE_MS;
      if (isAtWork || idleMs <= 0) continue;
      this.note(`skip ${idleMs} ms`);
      for (const machine of machines) machine.freeze();
      await this.advance(idleMs);
      for (const machine of machines) machine.endSkip();
    }
  }

  /**
   * Lets time pass until the condition holds. Checks the condition after every event.
   *
   * @throws SimulationError `not_in_time` after `withinMs`, and all errors of `advance`
   */
  async until(condition: () => boolean, options: WaitOptions = {}): Promise<void> {
    this.record.check('the condition', CALLBACK, condition);
    this.record.check('the options', WAIT, options);
    const { withinMs = this.#longest(convergenceLimitMs) } = options;
    const holds = () => this.record.guard(() => 'the condition (until)', condition);
    if (await this.#pass(withinMs, holds)) return;
    throw this.record.error('not_in_time', `after ${withinMs} ms the condition does not hold`);
  }

  /**
   * Lets time pass until a promise of the application under test settles, and then resolves or
   * rejects with its result. Prevents a warning about an unhandled rejection meanwhile. Also
   * accepts a plain value.
   *
   * @throws the reason of a rejected promise
   * @throws SimulationError `not_in_time` after `withinMs`, and all errors of `advance`
   */
  async settle<T>(value: T | PromiseLike<T>, options: WaitOptions = {}): Promise<T> {
    const promise = Promise.resolve(value);
    let isSettled = false;
    const settled = () => {
      isSettled = true;
    };
    promise.then(settled, settled);
    this.record.check('the options', WAIT, options);
    const { withinMs = this.#longest(convergenceLimitMs) } = options;
    if (await this.#pass(withinMs, () => isSettled)) return promise;
    const advice = 'To wait for a later deadline of an entity, call skip() first';
    const problem = `after ${withinMs} ms the promise is still pending. ${advice}`;
    throw this.record.error('not_in_time', problem);
  }

  /**
   * Lets time pass until the nodes in `among` are all connected to each other, and to no other
   * node.
   *
   * @throws SimulationError `not_in_time` with a list of missing connections, `no_process` if no
   * node runs or starts, and all errors of `advance`
   */
  async waitForConvergence(options: ConvergenceOptions = {}): Promise<void> {
    this.record.check('the options', CONVERGENCE, options);
    const { withinMs = this.#longest(convergenceLimitMs), among } = options;
    this.machines.assertAnyExpected(among);
    this.hasMoved = true;
    const isConverged = () => {
      if (!this.hasMoved) return false;
      this.hasMoved = false;
      return this.machines.agree(among);
    };
    const isDone = await this.#pass(withinMs, isConverged);
    this.machines.assertAnyExpected(among);
    if (isDone) return;
    const who = this.disagreement(among);
    if (who !== null) throw this.record.error('not_in_time', `after ${withinMs} ms ${who}`);
  }

  /** Describes missing and unexpected connections of the running nodes. Null if there are none. */
  disagreement(among?: readonly string[]): string | null {
    return this.machines.disagreement(among);
  }

  // ---- results --------------------------------------------------------------------------------

  /** Adds a line to the trace. */
  note(what: string): void {
    this.record.note('test', what);
  }

  /** The latest lines about calls and events of the simulation, up to `maxTraceLines`. */
  get trace(): readonly string[] {
    return this.record.tail();
  }

  /**
   * A hash of the trace and all events so far. The same seed and calls give the same hash
   * anywhere.
   */
  get traceHash(): string {
    return this.record.hash;
  }

  /** Describes timers and connections left by stopped nodes, and nodes not yet stopped. */
  leftovers(): readonly string[] {
    return this.machines.leftovers();
  }

  /**
   * Ends all network faults, thaws and stops every node, and lets time pass until all nodes have
   * finished.
   *
   * @throws SimulationError `leftovers` for a remaining timer or connection
   */
  async dispose(): Promise<void> {
    this.restore();
    this.thaw();
    this.stop();
    await this.advance(this.#longest(shutdownLimitMs));
    const left = this.leftovers();
    if (left.length > 0) throw this.record.error('leftovers', left.join('; '));
  }

  /** Calls `dispose` at the end of the block that declares this object with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.dispose();
  }

  /** Computed at every call, because a start may change the configuration. */
  #longest(limitMs: (config: SimulatedConfig) => number): number {
    return Math.max(...this.machines.all.map(({ config }) => limitMs(config)));
  }

  /**
   * Lets time pass up to and including `byMs` from now, and stops at the first failure. Resolves to
   * true as soon as the condition holds. Promises settle between events.
   */
  async #pass(byMs: number, condition: () => boolean): Promise<boolean> {
    const endMs = this.#beginMoving(byMs);
    try {
      do {
        // Settles all promises that need no time. The end-of-tick callbacks may settle further
        // promises.
        do await new Promise<void>((resolve) => systemClock.afterPoll(resolve));
        while (this.#guardEvents(() => this.clock.settle()));
        this.record.throwFailure();
        if (condition()) return true;
      } while (this.#guardEvents(() => this.clock.runNext(endMs)));
      this.#guardEvents(() => this.clock.advanceTo(endMs));
      this.record.throwFailure();
      return condition();
    } finally {
      this.#isMoving = false;
    }
  }

  /**
   * Checks that no other call is advancing the clock, and returns the virtual time `byMs` from now.
   */
  #beginMoving(byMs: number): number {
    this.record.check('the time to pass', SPAN, byMs);
    if (this.#isMoving)
      throw this.record.error('busy', 'another call is already advancing the clock');
    this.#isMoving = true;
    return this.clock.now() + byMs;
  }

  #guardEvents<T>(run: () => T): T {
    return this.record.guard(() => {
      const name = this.clock.latest?.name ?? '';
      return name === '' ? 'a callback' : `a callback of ${name}`;
    }, run);
  }
}
