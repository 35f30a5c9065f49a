import { createHash } from 'node:crypto';
import type { LocalCluster } from '../../api/cluster.ts';
import type { ClusterEvent } from '../../inspect/events.ts';
import type { TestClock } from '../clock/clock.ts';
import { SimulationError, type SimulationReason } from '../clock/simulation-error.ts';
import { problemOf, type Rules } from '../clock/simulation-schema.ts';
import { catchingSubscribers } from './subscriber-errors.ts';

const ERROR_TRACE_LINES = 20;
/**
 * Trace lines are hashed in batches of this many characters, because a call for each line would
 * cost more than the hashing itself.
 */
const HASHED_AT_ONCE = 65_536;

/** The trace of a simulation, its fingerprint, and the first failure. */
export class SimulationRecord {
  readonly #clock: TestClock;
  readonly #seed: number;
  readonly #maxLines: number;
  #lines: string[] = [];
  /** The hash of all trace lines, including those that were dropped from `#lines`. */
  readonly #hash = createHash('sha256');
  #unhashed = '';
  #failure: SimulationError | null = null;
  /** Errors whose message already has the seed and the trace. */
  readonly #withTrace = new WeakSet<Error>();
  #events = 0;
  #fingerprint = 0;

  constructor(clock: TestClock, seed: number, maxLines: number) {
    this.#clock = clock;
    this.#seed = seed;
    this.#maxLines = maxLines;
  }

  note(who: string, what: string): void {
    const line = `${this.#clock.now()} ${who} ${what}`;
    this.#unhashed += `${line}\n`;
    if (this.#unhashed.length > HASHED_AT_ONCE) {
      this.#hash.update(this.#unhashed);
      this.#unhashed = '';
    }
    this.#lines.push(line);
    if (this.#lines.length > 2 * this.#maxLines) this.#lines = this.tail();
  }

  /** The latest lines of the trace. */
  tail(count = this.#maxLines): string[] {
    return this.#lines.slice(-Math.min(count, this.#maxLines));
  }

  /** Counts every event of the clock, including events without a line in the trace. */
  event(node: number): void {
    this.#events += 1;
    const moment = Math.floor(this.#clock.now() * 1_000) | 0;
    this.#fingerprint = Math.imul(this.#fingerprint ^ moment ^ (node << 24), 16_777_619);
  }

  get hash(): string {
    const events = `${this.#events} ${this.#fingerprint} ${this.#clock.now()}`;
    return this.#hash.copy().update(this.#unhashed).update(events).digest('hex');
  }

  watch(name: string, cluster: LocalCluster): void {
    cluster.onStatusChange((status) => this.note(name, status));
    cluster.onNodeUp(({ id }) => this.note(name, `nodeUp ${id}`));
    cluster.onNodeDown((id, reason) => this.note(name, `nodeDown ${id} ${reason}`));
    cluster.events$.subscribe((event) => this.#noteEvent(name, event));
  }

  throwFailure(): void {
    const failure = this.#failure;
    this.#failure = null;
    if (failure) throw failure;
  }

  /** An error with the seed and the end of the trace, as needed to repeat the run. */
  error(reason: SimulationReason, detail: string, cause?: unknown): SimulationError {
    const where = `at ${this.#clock.now()} ms, seed ${this.#seed}`;
    const lines = this.tail(ERROR_TRACE_LINES);
    const story = lines.length === 0 ? '' : `; the trace ends:\n${lines.join('\n')}`;
    const error = new SimulationError(reason, `${detail} (${where})${story}`, { cause });
    this.#withTrace.add(error);
    return error;
  }

  check(what: string, rules: Rules, value: unknown): void {
    this.refuse(problemOf(what, rules, value));
  }

  refuse(problem: string | null): void {
    if (problem !== null) throw this.error('invalid_argument', problem);
  }

  /** Runs code with callbacks of the user. Reports an error as a failure of `who`. */
  guard<T>(who: () => string, run: () => T): T {
    try {
      return catchingSubscribers(
        (error) => this.#keepFailure(`${who()} (a subscriber)`, error),
        run,
      );
    } catch (error) {
      throw this.#failureOf(who(), error);
    }
  }

  #noteEvent(name: string, event: ClusterEvent): void {
    this.note(name, JSON.stringify({ ...event, error: undefined }));
    if (event.type !== 'observer.failed') return;
    this.#keepFailure(`a callback of ${name} (${event.observer})`, event.error);
  }

  /** Remembers the first failure, which the simulation throws when it next advances the clock. */
  #keepFailure(who: string, error: unknown): void {
    this.#failure ??= this.#failureOf(who, error);
  }

  #failureOf(who: string, error: unknown): SimulationError {
    if (!(error instanceof SimulationError)) {
      return this.error('observer_failed', `${who} threw: ${String(error)}`, error);
    }
    return this.#withTrace.has(error) ? error : this.error(error.reason, error.message, error);
  }
}
