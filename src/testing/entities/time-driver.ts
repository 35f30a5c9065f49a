/**
 * Advances the virtual time of a `TestNode` while the test waits for something. One loop serves all
 * waits, because the test's calls may overlap, while a simulation allows only one call at a time to
 * advance its clock.
 */
import { TEST_ENTITIES } from '../../limits/explore.ts';
import { systemClock } from '../../system/clock.ts';
import { SimulationError } from '../clock/simulation-error.ts';
import { EndlessWait } from './endless-wait.ts';
import type { TestNode } from './test-node.ts';

interface Wait {
  /** A call has timers of its own on the node, so time must not jump while it is pending. */
  readonly type: 'call' | 'result' | 'skip';
  /** The virtual time that a jump must not pass. */
  readonly untilMs: number;
  isOver(): boolean;
  /** Returns the error of a wait that would never end. Called each time before time passes. */
  problem?(): Error | null;
  resolve(): void;
  reject(error: unknown): void;
}

export class TimeDriver {
  readonly #node: TestNode;
  readonly #waits = new Set<Wait>();
  #isRunning = false;
  #isStopped = false;

  constructor(node: TestNode) {
    this.#node = node;
  }

  /**
   * Settles like the promise, but only after the entities have finished the work that the call has
   * caused.
   */
  async call<T>(promise: Promise<T>): Promise<T> {
    await this.#wait({
      type: 'call',
      untilMs: Number.POSITIVE_INFINITY,
      isOver: settledCheck(promise),
    });
    return promise;
  }

  /** Like `call`, but jumps from deadline to deadline. `timeoutMs` is NaN if there is none. */
  async result<T>(promise: Promise<T>, entity: string, timeoutMs: number): Promise<T> {
    const node = this.#node;
    const untilMs = node.nowMs + (timeoutMs >= 0 ? timeoutMs : Number.POSITIVE_INFINITY);
    const endless = new EndlessWait(node);
    let restingSinceMs = node.nowMs;
    const cannotFinish = (why: string, remedy: string) => {
      const message = `result() cannot finish: ${entity} is in the state ${node.stateOf(entity)}, and ${why}. ${remedy}`;
      return new SimulationError('not_in_time', message);
    };
    const problem = () => {
      if (!node.isAtRest || Number.isFinite(untilMs)) restingSinceMs = node.nowMs;
      const fake = Number.isFinite(untilMs) ? undefined : node.blockingFake;
      if (fake !== undefined) {
        const why = `the fake '${fake}' keeps a permit although it was aborted`;
        return cannotFinish(
          why,
          'Make the fake settle when its signal aborts, or set releaseAfterMs',
        );
      }
      const isStuck = node.nowMs - restingSinceMs > TEST_ENTITIES.awakeMs;
      const why = isStuck ? 'no step runs and no deadline is ahead' : endless.next();
      if (why === null) return null;
      // The entity may wait for a halted child, or for the reply of a halted entity.
      const [halt] = node.halts;
      const remedy = halt
        ? `${halt}. If it waits for that entity, call retry() or resolve() on that entity`
        : 'Send it an event, or use skip() and snapshot()';
      return cannotFinish(why, remedy);
    };
    await this.#wait({ type: 'result', untilMs, isOver: settledCheck(promise), problem });
    return promise;
  }

  skip(ms: number): Promise<void> {
    const untilMs = this.#node.nowMs + ms;
    return this.#wait({ type: 'skip', untilMs, isOver: () => this.#node.nowMs >= untilMs });
  }

  stop(): void {
    this.#isStopped = true;
    this.#node.stop();
    this.#rejectAll(disposed());
  }

  #wait(wait: Omit<Wait, 'resolve' | 'reject'>): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#isStopped) throw disposed();
      this.#waits.add({ ...wait, resolve, reject });
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waits.size > 0) await this.#round().catch((error) => this.#rejectAll(error));
    this.#isRunning = false;
  }

  async #round(): Promise<void> {
    await this.#node.work();
    const waits = [...this.#waits];
    const over = waits.filter((wait) => wait.isOver());
    for (const wait of over) this.#end(wait, null);
    // Let the test make its next call, before a pending `result()` skips to the next deadline.
    if (over.length > 0) return new Promise((resolve) => systemClock.afterPoll(resolve));
    for (const wait of waits) {
      const problem = wait.problem?.();
      if (problem) return this.#end(wait, problem);
    }
    if (waits.length === 0) return;
    const { nowMs } = this.#node;
    const ahead = waits.map(({ untilMs }) => untilMs - nowMs);
    const maySkip = waits.every(({ type, untilMs }) => type !== 'call' && untilMs > nowMs);
    const hasChanged = () =>
      this.#waits.size !== waits.length || waits.some((each) => each.isOver());
    await this.#node.pass(Math.min(...ahead.filter((ms) => ms > 0)), maySkip, hasChanged);
  }

  #end(wait: Wait, error: unknown): void {
    this.#waits.delete(wait);
    if (error === null) wait.resolve();
    else wait.reject(error);
  }

  #rejectAll(error: unknown): void {
    for (const wait of this.#waits) this.#end(wait, error);
  }
}

function settledCheck(promise: Promise<unknown>): () => boolean {
  let isSettled = false;
  const settled = () => {
    isSettled = true;
  };
  promise.then(settled, settled);
  return () => isSettled;
}

function disposed(): SimulationError {
  return new SimulationError('no_process', 'dispose() has ended these entities');
}
