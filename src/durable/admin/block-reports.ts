/**
 * Reports when the event loop is blocked for so long that this node may lose its lease. The report
 * names the `step()` that probably blocked it.
 */
import { EventLoopBlockedError } from '../../errors/blocked.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type { AttemptName, RunningAttempts } from '../machine/running-attempts.ts';
import type { Stall } from '../ownership/stall-watch.ts';

/**
 * A blocked event loop is reported if the block lasts this fraction of the lease duration. A block
 * of 0.75 can already make the lease expire, since the last renewal may be a quarter of a lease
 * ago. The threshold is lower, so that a warning comes before the node loses its lease.
 */
const REPORTED_SHARE = 0.5;
/**
 * Besides the suspected step, a report lists the other steps that were running during the block. It
 * names at most this many, so that it fits on one log line.
 */
const MAX_OTHER_STEPS = 4;
/**
 * The most step names that `stepsSince` returns for a node's diagnostics. A bound is needed because
 * spawned machines may have any number of inline steps.
 */
const MAX_NAMED_STEPS = 64;

export interface BlockReporter {
  troubled(entity: string, error: unknown): void;
  warn(warning: Warning): void;
}

/**
 * Reports blocks of the event loop. All stores of a node share one instance, so a block that each
 * of them detects is reported only once.
 */
export class BlockReports {
  readonly #attempts: RunningAttempts;
  readonly #reporter: BlockReporter;
  /**
   * The `step()` attempt that has blocked the event loop longest. The method `stalled` names it as
   * the likely cause of a block, and then resets this field.
   */
  #longest: { readonly attempt: AttemptName; readonly blockedMs: number } | null = null;
  #handledUntilMs = Number.NEGATIVE_INFINITY;

  constructor(attempts: RunningAttempts, reporter: BlockReporter) {
    this.#attempts = attempts;
    this.#reporter = reporter;
    attempts.onBlocked((attempt, blockedMs) => {
      if (blockedMs > (this.#longest?.blockedMs ?? 0)) this.#longest = { attempt, blockedMs };
    });
  }

  /** The steps that have run since `sinceMs`, each as `kind/step`. */
  stepsSince(sinceMs: number): readonly string[] {
    const nameOf = ({ entity, step }: AttemptName) => `${entity.split('/')[0]}/${step}`;
    return [...new Set(this.#attempts.recent(sinceMs).map(nameOf))].slice(0, MAX_NAMED_STEPS);
  }

  stalled({ sinceMs, forMs, isSkipped }: Stall, leaseMs: number): void {
    if (sinceMs < this.#handledUntilMs) return;
    this.#handledUntilMs = sinceMs + forMs;
    const longest = this.#longest;
    this.#longest = null;
    if (isSkipped || forMs < leaseMs * REPORTED_SHARE) return;
    const running = this.#attempts.recent(sinceMs);
    const attempt = longest?.attempt ?? running[0];
    if (attempt === undefined) {
      if (forMs >= leaseMs) this.#reporter.warn(blockedWarning(forMs, leaseMs));
      return;
    }
    const { entity, step } = attempt;
    // The report names the step that blocked longest as the likely cause. It calls that step the
    // certain cause only if the step's own blocking time reaches the reporting threshold.
    const isCertain = longest !== null && longest.blockedMs >= leaseMs * REPORTED_SHARE;
    const others = new Set(running.map((each) => each.step).filter((name) => name !== step));
    const otherSteps = [...others].slice(0, MAX_OTHER_STEPS);
    const blockedMs = isCertain ? longest.blockedMs : forMs;
    const error = new EventLoopBlockedError({ step, isCertain, otherSteps, blockedMs, leaseMs });
    this.#reporter.troubled(entity, error);
  }
}

function blockedWarning(blockedMs: number, leaseMs: number): Warning {
  const message =
    `the event loop was blocked, or the process paused, for ${(blockedMs / 1_000).toFixed(1)} s ` +
    `while no step was running. Other nodes take over the entities after ${leaseMs} ms. Move ` +
    'synchronous work to a worker thread, or raise leaseMs';
  return { code: 'CHARTMESH_BLOCKED', message };
}
