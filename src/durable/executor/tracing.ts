/**
 * Keeps track of the trace to which an entity's present work belongs. A trace is stored with the
 * work that it has started, such as an invocation, a delay or a deferred event, and is resumed when
 * that work continues. Without telemetry, each method only checks `probe`.
 */
import type { Counters, Work } from '../../ports.ts';
import type { StoredActor } from '../record/entity-record.ts';

/**
 * The maximum age of a trace that a reply may continue. A later reply starts a new, linked trace.
 * Otherwise a parent that sends requests in a loop would extend one trace forever.
 */
const MAX_TRACE_MS = 60_000;

type Traced = Pick<StoredActor, 'trace' | 'tracedAt'>;

export class Tracing {
  /** The span in which the machine is computing. Its effects and messages inherit it. */
  work: Work | null = null;
  /**
   * When the trace that an invocation is continuing began. New invocations inherit this time. It is
   * undefined unless `continuing` is running.
   */
  tracedAt: number | undefined;
  readonly #counters: Pick<Counters, 'probe'>;
  readonly #kind: string;

  constructor(counters: Pick<Counters, 'probe'>, kind: string) {
    this.#counters = counters;
    this.#kind = kind;
  }

  /** The trace of the present work, as a W3C `traceparent`; undefined if there is none. */
  current(): string | undefined {
    const { probe } = this.#counters;
    if (!probe) return undefined;
    return this.work ? this.work.run(() => probe.trace()) : probe.trace();
  }

  /** Runs a computation as part of `work`. */
  during<T>(work: Work | undefined, run: () => T): T {
    const outer = this.work;
    this.work = work ?? null;
    try {
      return run();
    } finally {
      this.work = outer;
    }
  }

  /** Returns a context in which code continues a stored trace. No new span is started. */
  resume(trace: string | undefined): Work | undefined {
    return trace === undefined ? undefined : this.#counters.probe?.resume(trace);
  }

  /** Runs a computation as part of a stored trace. */
  within<T>(trace: string | undefined, run: () => T): T {
    return this.during(this.resume(trace), run);
  }

  /** Starts the span of a step's attempt, within the trace in which the step started. */
  attempt(step: string, attempt: number, trace: string | undefined): Work | undefined {
    return this.#counters.probe?.attempt(this.#kind, step, attempt, trace);
  }

  /**
   * Runs the event of a delay in a new trace, with a link to the trace that scheduled it. A delay
   * may last months, which no trace should.
   */
  delayed(link: string | undefined, run: () => void): void {
    this.#linked('delay', link, run);
  }

  /**
   * Like `continuing`, but for the result of an invocation. If that is the reply to a request whose
   * trace is older than `MAX_TRACE_MS`, it runs in a new trace that links to the old one.
   */
  answered(invocation: Traced & Pick<StoredActor, 'asked'>, now: number, run: () => void): void {
    const { trace, tracedAt = now, asked } = invocation;
    if (asked !== undefined && now - tracedAt > MAX_TRACE_MS) this.#linked('reply', trace, run);
    else this.continuing(invocation, run);
  }

  /**
   * Handles an event of an invocation within that invocation's trace. Invocations that start
   * meanwhile inherit the trace and its start time.
   */
  continuing({ trace, tracedAt }: Traced, run: () => void): void {
    const outer = this.tracedAt;
    this.tracedAt = tracedAt;
    try {
      this.within(trace, run);
    } finally {
      this.tracedAt = outer;
    }
  }

  #linked(cause: 'delay' | 'reply', link: string | undefined, run: () => void): void {
    const work = this.#counters.probe?.fired(this.#kind, link, cause);
    this.during(work, run);
    work?.end(false);
  }
}
