/**
 * One attempt of a step in an entity, from its wait for admission until its outcome is stored. It
 * needs a permit of the step's `concurrency`, and has to pass the gate of its shard.
 */
import type { AnyActorRef, AnyActorScope } from 'xstate';
import { type AbortCause, StepError } from '../../../errors/steps.ts';
import { STEPS } from '../../../limits.ts';
import type { Timer } from '../../../ports.ts';
import { type AttemptArgs, runAttempt, type StepRules } from '../../machine/attempts.ts';
import type { Permit } from '../../machine/permits.ts';
import type { EffectHost } from './effects.ts';
import { sendToSelf } from './invoked-state.ts';

/**
 * The events of a step's actor. Like `GO_ON`, they have a prefix that external events cannot use.
 */
export const STEP_EVENT = {
  admitted: 'xstate.step.admitted',
  reported: 'xstate.step.reported',
  succeeded: 'xstate.step.succeeded',
  failed: 'xstate.step.failed',
  /** The shard is moving: the attempt is left to the next owner. */
  handedOver: 'xstate.step.handedOver',
  /** The step gets all its retries again. */
  reset: 'xstate.step.reset',
} as const;

/** The name of the step in `setup`, or its id if it is inline and so has a generated name. */
export function stepName({ src, id }: AnyActorRef): string {
  return typeof src === 'string' && !src.startsWith('xstate.') ? src : id;
}

export class StepAttempt implements Permit {
  readonly #rules: StepRules;
  readonly #scope: AnyActorScope;
  readonly #host: EffectHost;
  /** Null until `run` has been called. */
  #started: { readonly key: string; readonly attempt: number; readonly at: number } | null = null;
  #abort: ((cause: AbortCause) => void) | null = null;
  #leaveGate: (() => void) | null = null;
  /** The latest encoded progress report, until it is copied into the step's state. */
  #report: Uint8Array | null = null;
  #reportTimer: Timer = null;
  #watchTimer: Timer = null;
  #isReportedAsUnsettled = false;

  constructor(rules: StepRules, scope: AnyActorScope, host: EffectHost) {
    this.#rules = rules;
    this.#scope = scope;
    this.#host = host;
  }

  /** True when the attempt is admitted at once. Otherwise the step gets `admitted` later. */
  request(): boolean {
    const { gate, turns } = this.#host;
    if (!gate.admits(this.#rules.timeoutMs)) gate.wait(this.#resume);
    else if (turns.of(this.#rules).enter(this)) return true;
    else this.#watchPermits();
    return false;
  }

  readonly #resume = (): void => {
    if (this.request()) this.begin();
  };

  /** Called when the attempt gets its permit. */
  begin(): void {
    const { gate, clock } = this.#host;
    clock.clearTimeout(this.#watchTimer);
    if (this.#host.pathOf(this.#scope.self) === null) this.#releasePermit();
    else if (gate.admits(this.#rules.timeoutMs)) this.#send(STEP_EVENT.admitted);
    else {
      gate.wait(this.#resume);
      this.#releasePermit();
    }
  }

  runOnceStored(args: AttemptArgs): void {
    this.#leaveGate = this.#host.gate.enter(this.#rules.timeoutMs);
    this.#hold('start', () => {
      // During the write, the machine may have left the state or the shard may have started to
      // move.
      if (!this.#isActive || this.#leaveGate === null) return;
      if (this.#host.gate.isClosed) this.#send(STEP_EVENT.handedOver);
      else this.#run(args);
    });
    // Clean up if the record is never stored: only `stop` effects run in that case.
    this.#hold('stop', () => this.#started ?? this.#close());
  }

  #run({ input, key, attempt, progress }: AttemptArgs): void {
    const host = this.#host;
    const { clock, attempts, codec } = host;
    const name = { entity: host.id, step: stepName(this.#scope.self) };
    // The step may change its `progress` in place, which must not change the stored state.
    const copy = progress === undefined ? undefined : codec.read(this.#encode(progress));
    this.#started = { key, attempt, at: clock.now() };
    host.openAttempts += 1;
    this.#abort = attempts.begin(name, () =>
      runAttempt(this.#rules, { input, key, attempt, progress: copy }, clock, {
        succeeded: (output) => this.#finish(STEP_EVENT.succeeded, output),
        failed: (error) => this.#finish(STEP_EVENT.failed, error),
        reported: (value) => this.#keepReport(value),
        settled: () => {
          attempts.end(name);
          this.#releasePermit();
        },
      }),
    );
  }

  /** Closes the attempt once the next record, which contains its outcome, is stored. */
  closeOnceStored(): void {
    this.#hold('stop', () => this.#close());
  }

  /** The step's actor has stopped: its state was left, or the execution is being discarded. */
  stopOnceStored(): void {
    this.#hold('stop', () => {
      this.#abortAs(this.#host.abortCause);
      this.#close();
    });
  }

  /** Ends the attempt for a hand-over. Returns whether it had started. */
  handOver(): boolean {
    this.#abortAs('hand_over');
    this.#close();
    return this.#started !== null;
  }

  /**
   * Removes and returns the progress report that is waiting to be stored; null if there is none.
   */
  takeReport(): { readonly progress: unknown } | null {
    const bytes = this.#report;
    this.#dropReport();
    return bytes && { progress: this.#host.codec.read(bytes) };
  }

  #keepReport(value: unknown): void {
    const isFirst = this.#report === null;
    this.#report = this.#encode(value);
    if (!isFirst) return;
    const flush = () => this.#send(STEP_EVENT.reported);
    this.#reportTimer = this.#host.clock.setTimeout(flush, this.#rules.reportMs);
  }

  #dropReport(): void {
    this.#report = null;
    this.#host.clock.clearTimeout(this.#reportTimer);
  }

  /** @throws NotStorableError */
  #encode(progress: unknown): Uint8Array {
    return this.#host.codec.write(progress, STEPS.progressLimits);
  }

  #abortAs(cause: AbortCause): void {
    const started = this.#started;
    if (started === null || this.#leaveGate === null) return;
    this.#abort?.(cause);
    if (cause !== 'hand_over') return;
    this.#host.warn(new StepError(started.key, started.attempt, 'hand_over'));
  }

  /** An attempt that has started keeps its permit until `run` settles. */
  #close(): void {
    this.#host.gate.stopWaiting(this.#resume);
    if (this.#started === null) this.#releasePermit();
    else if (this.#leaveGate) this.#host.openAttempts -= 1;
    this.#leaveGate?.();
    this.#leaveGate = null;
    if (!this.#isActive) this.#dropReport();
  }

  #releasePermit(): void {
    this.#host.clock.clearTimeout(this.#watchTimer);
    this.#host.turns.of(this.#rules).leave(this);
  }

  #hold(kind: 'start' | 'stop', run: () => void): void {
    this.#host.hold({ self: this.#scope.self, step: null, kind, run, store: () => null });
  }

  get #isActive(): boolean {
    return this.#scope.self.getSnapshot().status === 'active';
  }

  #finish(type: string, data: unknown): void {
    if (!this.#isActive) return;
    this.#send(type, data);
    this.#host.releaseDeferred();
  }

  #send(type: string, data?: unknown): void {
    if (!this.#host.isDeaf && this.#isActive) sendToSelf(this.#scope, { type, data });
  }

  /**
   * Runs while this attempt waits for a permit, and reports overdue permit holders. An attempt that
   * ignores its abort signal could keep its permit forever.
   */
  #watchPermits(): void {
    const { clock, turns } = this.#host;
    const check = () => {
      const before = clock.now() - this.#rules.timeoutMs - STEPS.unsettledMs;
      for (const holder of turns.of(this.#rules).running) {
        if (holder instanceof StepAttempt) holder.#reportIfStartedBefore(before);
      }
      if (this.#host.pathOf(this.#scope.self) === null) this.#releasePermit();
      else this.#watchPermits();
    };
    this.#watchTimer = clock.setTimeout(check, STEPS.unsettledMs);
  }

  #reportIfStartedBefore(time: number): void {
    const started = this.#started;
    if (started === null || started.at > time || this.#isReportedAsUnsettled) return;
    this.#isReportedAsUnsettled = true;
    this.#host.warn(new StepError(started.key, started.attempt, 'unsettled'));
  }
}
