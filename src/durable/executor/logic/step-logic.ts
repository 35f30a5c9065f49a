/**
 * A `step` in an entity. Its snapshot is that of a promise, with the progress as a further field.
 * So a stored promise goes on as a step, under its key, and migrations treat both alike.
 *
 *             no turn is free
 *   start ─────────────────────▶ queued ──▶ running ──▶ done, error
 *                                  ▲           │
 *                                  └─ paused ◀─┘
 *
 * A record has the number of an attempt before that attempt begins.
 */
import type { AnyActorLogic, AnyActorScope } from 'xstate';
import { explainedText, isError, textOf } from '../../../errors/short-text.ts';
import { StepError } from '../../../errors/steps.ts';
import { STEPS } from '../../../limits.ts';
import type { Timer } from '../../../ports.ts';
import { STOP_EVENT } from '../../../xstate/logic.ts';
import { isLastError, pauseMs, runAttempt, type StepRules } from '../../machine/attempts.ts';
import type { Turn } from '../../machine/turns.ts';
import type { StepProgress } from '../../record/entity-record.ts';
import type { EffectHost } from './effects.ts';
import { hostOf } from './hosts.ts';
import { type CodeState, ended, firstState, GO_ON, tellSelf, without } from './invoked-state.ts';

/** As `GO_ON`, these have the prefix that no event from outside may have. */
const TURN = 'xstate.step.turn';
const SUCCEEDED = 'xstate.step.succeeded';
const FAILED = 'xstate.step.failed';

const UNBEGUN: StepProgress = { status: 'queued', attempt: 0, lastError: null, retryAt: null };

export function wrapStep(rules: StepRules): AnyActorLogic {
  const turns = new WeakMap<object, StepTurn>();

  const queue = (state: CodeState, scope: AnyActorScope): CodeState => {
    const { step = UNBEGUN } = state;
    const host = hostOf(scope);
    const isCutOff = step.status === 'running';
    const error = isCutOff ? new StepError(state.key, step.attempt, 'interrupted') : null;
    const mostAttempts = Math.max(rules.retries + 1, STEPS.attemptsDespiteCrashes);
    // `retry(key)` of a halted entity is good for one more attempt.
    if (error && step.attempt >= mostAttempts && !host.wasHalted) return ended(state, { error });
    const lastError = error ? textOf(error) : step.lastError;
    const queued = { status: 'queued', attempt: step.attempt, lastError, retryAt: null } as const;
    const turn = new StepTurn(rules, scope, host);
    turns.set(scope.self, turn);
    return turn.enter() ? begin({ ...state, step: queued }, scope) : { ...state, step: queued };
  };

  const begin = (state: CodeState, scope: AnyActorScope): CodeState => {
    const { step = UNBEGUN, input, key } = state;
    const attempt = step.attempt + 1;
    turns.get(scope.self)?.runOnceStored(input, key, attempt);
    return { ...state, step: { ...step, status: 'running', attempt } };
  };

  const fail = (state: CodeState, scope: AnyActorScope, error: unknown): CodeState => {
    const { attempt } = state.step ?? UNBEGUN;
    const host = hostOf(scope);
    const retryAt = isLastError(rules, attempt, error)
      ? null
      : host.clock.wallNow() + Math.round(pauseMs(rules, attempt, host.chance()));
    const { src, id } = scope.self;
    // XState gives an inline actor a generated `src`.
    const step = typeof src === 'string' && !src.startsWith('xstate.') ? src : id;
    host.attemptFailed({ step, key: state.key, attempt, error, retryAt });
    if (retryAt === null) return ended(state, { error });
    host.goOnAt(scope.self, retryAt);
    const lastError = explainedText(error, isError(error) ? textOf(error) : '');
    return { ...state, step: { status: 'paused', attempt, lastError, retryAt } };
  };

  return {
    getInitialSnapshot: firstState,
    getPersistedSnapshot: (state) => state,
    restoreSnapshot: (stored) => without(stored, 'asked'),
    start: ({ status, step }: CodeState, scope) => {
      if (status !== 'active') return;
      const host = hostOf(scope);
      // The parent hears nothing while it is restored, so the step goes on after that.
      if (host.isRestoring) host.goOnAt(scope.self, step?.retryAt ?? host.clock.wallNow());
      else tellSelf(scope, { type: GO_ON });
    },
    transition: (state: CodeState, { type, data }, scope) => {
      if (state.status !== 'active') return state;
      const host = hostOf(scope);
      // XState leaves the children of a failed actor running, where no stop would reach them.
      const isOrphan = host.pathOf(scope.self) === null;
      host.touch();
      if (type === STOP_EVENT || isOrphan) {
        turns.get(scope.self)?.stopOnceStored();
        return { ...state, status: 'stopped', input: undefined };
      }
      if (type === GO_ON) return queue(state, scope);
      if (type === TURN) return begin(state, scope);
      if (type === FAILED) return fail(state, scope, data);
      return type === SUCCEEDED ? ended(state, { output: data }) : state;
    },
  };
}

/** One attempt, from its wait for a turn until `run` has settled. */
class StepTurn implements Turn {
  readonly #rules: StepRules;
  readonly #scope: AnyActorScope;
  readonly #host: EffectHost;
  /** Null until the attempt has begun. */
  #running: { readonly key: string; readonly attempt: number; readonly at: number } | null = null;
  #abort: (() => void) | null = null;
  #isTold = false;
  #lookTimer: Timer = null;

  constructor(rules: StepRules, scope: AnyActorScope, host: EffectHost) {
    this.#rules = rules;
    this.#scope = scope;
    this.#host = host;
  }

  /** True when the turn has come at once. */
  enter(): boolean {
    const isFree = this.#host.turns.of(this.#rules).enter(this);
    if (!isFree) this.#lookLater();
    return isFree;
  }

  begin(): void {
    this.#host.clock.clearTimeout(this.#lookTimer);
    if (this.#host.pathOf(this.#scope.self) === null) this.#leave();
    else this.#tell(TURN, undefined);
  }

  runOnceStored(input: unknown, key: string, attempt: number): void {
    const run = () => {
      // The machine may have left the state before the attempt was stored.
      if (this.#scope.self.getSnapshot().status !== 'active') return;
      const { clock } = this.#host;
      this.#running = { key, attempt, at: clock.now() };
      this.#abort = runAttempt(this.#rules, { input, key, attempt }, clock, {
        succeeded: (output) => this.#tell(SUCCEEDED, output),
        failed: (error) => this.#tell(FAILED, error),
        settled: () => this.#leave(),
      });
    };
    this.#hold('start', run);
    // Only stops run when the record is never stored.
    this.#hold('stop', () => this.#running ?? this.#leave());
  }

  stopOnceStored(): void {
    this.#hold('stop', () => (this.#abort ? this.#abort() : this.#leave()));
  }

  #hold(kind: 'start' | 'stop', run: () => void): void {
    this.#host.hold({ self: this.#scope.self, step: null, kind, run, store: () => null });
  }

  #leave(): void {
    this.#host.clock.clearTimeout(this.#lookTimer);
    this.#host.turns.of(this.#rules).leave(this);
  }

  #tell(type: string, data: unknown): void {
    const isHeard = !this.#host.isDeaf && this.#scope.self.getSnapshot().status === 'active';
    if (isHeard) tellSelf(this.#scope, { type, data });
  }

  /** An attempt that ignores its signal may keep its turn for good. Those that wait tell of it. */
  #lookLater(): void {
    const { clock, turns } = this.#host;
    const look = () => {
      const before = clock.now() - this.#rules.timeoutMs - STEPS.unsettledMs;
      for (const turn of turns.of(this.#rules).running) {
        if (turn instanceof StepTurn) turn.#warnIfBefore(before);
      }
      if (this.#host.pathOf(this.#scope.self) === null) this.#leave();
      else this.#lookLater();
    };
    this.#lookTimer = clock.setTimeout(look, STEPS.unsettledMs);
  }

  #warnIfBefore(time: number): void {
    if (this.#running === null || this.#running.at > time || this.#isTold) return;
    this.#isTold = true;
    this.#host.warn(new StepError(this.#running.key, this.#running.attempt, 'unsettled'));
  }
}
