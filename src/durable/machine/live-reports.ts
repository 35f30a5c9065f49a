/**
 * Holds the newest progress report of each running attempt in memory, so that web pages can get it
 * before it is stored.
 */

export interface LiveReport {
  /** The path of the step's actor, as in `OpenStep.id`. */
  readonly id: string;
  /** The step's idempotency key. Two steps may compute the same one. */
  readonly key: string;
  readonly attempt: number;
  readonly progress: unknown;
}

/** A report that is decoded only if somebody watches it. */
export interface EncodedReport extends Omit<LiveReport, 'progress'> {
  /** The name of the step in `setup({ actors })`. */
  readonly name: string;
  readonly bytes: number;
  decode(): unknown;
}

export function decodedReport({ id, key, attempt, decode }: EncodedReport): LiveReport {
  return { id, key, attempt, progress: decode() };
}

/** Replaces the stored report of each running step that has a live report of the same attempt. */
export function withLiveReports<TStep extends Omit<LiveReport, 'progress'> & { status: string }>(
  steps: readonly TStep[],
  reports: readonly LiveReport[],
): readonly TStep[] {
  if (reports.length === 0) return steps;
  const byId = new Map(reports.map((report) => [report.id, report]));
  return steps.map((step) => {
    const report = step.status === 'running' ? byId.get(step.id) : undefined;
    const isOwn = report?.key === step.key && report.attempt === step.attempt;
    return isOwn ? { ...step, progress: report.progress } : step;
  });
}

type Listener = (report: EncodedReport) => void;

export class LiveReports {
  /**
   * The newest reports, keyed by entity (`kind/key`), and then by the object that runs the attempt.
   */
  readonly #newest = new Map<string, Map<object, EncodedReport>>();
  readonly #listeners = new Map<string, Set<Listener>>();

  set(entity: string, attempt: object, report: EncodedReport): void {
    const reports = this.#newest.get(entity) ?? new Map<object, EncodedReport>();
    this.#newest.set(entity, reports.set(attempt, report));
    for (const listener of this.#listeners.get(entity) ?? []) listener(report);
  }

  /** Called once the attempt's outcome is stored, or the attempt is abandoned. */
  delete(entity: string, attempt: object): void {
    const reports = this.#newest.get(entity);
    if (reports?.delete(attempt) && reports.size === 0) this.#newest.delete(entity);
  }

  of(entity: string): readonly EncodedReport[] {
    return [...(this.#newest.get(entity)?.values() ?? [])];
  }

  /** Passes on the present reports, and each later one until the returned function is called. */
  listen(entity: string, listener: Listener): () => void {
    const listeners = this.#listeners.get(entity) ?? new Set<Listener>();
    this.#listeners.set(entity, listeners.add(listener));
    for (const report of this.of(entity)) listener(report);
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(entity);
    };
  }
}
