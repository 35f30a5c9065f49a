/** What a user passes to `explore`, and what it returns. */
import type { AnyActorLogic, InputFrom, OutputFrom } from 'xstate';
import type { EntitiesOf, StateOf } from '../../../durable/entity-types.ts';
import type { AnyKind } from '../../../durable/kind.ts';
import type { StepArgs } from '../../../durable/machine/attempts.ts';

/** The view of the current run that invariants receive. */
export interface RunState<TWorld, TKinds extends AnyKind = AnyKind> {
  /** This run's copy of the scenario's `world`. */
  readonly world: TWorld;
  /**
   * The stored state of an entity; undefined if it does not exist. If an invariant reads an entity
   * that `forgetAfterMs` has deleted, a search that passes warns with `CHARTMESH_EXPIRED_STATE`.
   */
  state<TKind extends TKinds>(kind: TKind, key: string): StateOf<TKind> | undefined;
}

/** The view of the current run that `start` and the fakes receive. */
export interface Play<TWorld, TKinds extends AnyKind = AnyKind> extends RunState<TWorld, TKinds> {
  /**
   * The entities of a kind. Call it each time that you need them, and do not keep the result,
   * because a simulated crash replaces the node.
   */
  of<TKind extends TKinds>(kind: TKind): EntitiesOf<TKind>;
  /**
   * Adds an action that is certain to happen. Actions happen in the order in which you add them,
   * unless a fault delays or repeats one. Use it for what a customer does, and inside a fake for
   * the provider's webhook.
   *
   * An `EntityError` from `act` appears in the trace, but does not fail the search. If the action's
   * event is refused in the run without faults, the action is also tried at each later moment,
   * which does not count as a fault. The result lists such actions in `refused`. `act` must not
   * wait for real timers or I/O.
   */
  will(name: string, act: () => unknown, options?: WillOptions<TWorld, TKinds>): void;
  /**
   * Adds an action that may happen at any moment, or not at all. It counts as a choice if it
   * happens.
   */
  may(name: string, act: () => unknown): void;
  /**
   * Makes the search try both outcomes: the call returns false in one run and true in another.
   * Returning true counts as a choice.
   */
  maybe(name: string): boolean;
}

export interface WillOptions<TWorld, TKinds extends AnyKind = AnyKind> {
  /**
   * Delays the action until this condition is true. It is checked whenever the node is idle. Later
   * actions do not wait for it. In a run in which the condition stays false, the action does not
   * happen. If the condition stays false in every run, the search fails.
   */
  readonly when?: (run: RunState<TWorld, TKinds>) => boolean | undefined;
}

/** The logic in a machine's `setup({ actors })` and in its child machines, as `[name, logic]`. */
type ActorsOf<TMachine, TDepth extends readonly unknown[] = []> = TDepth['length'] extends 4
  ? never
  : TMachine extends { provide(all: { actors?: infer TActors }): unknown }
    ? {
        [TName in keyof TActors]-?: NonNullable<TActors[TName]> extends { readonly root: unknown }
          ? ActorsOf<NonNullable<TActors[TName]>, [...TDepth, unknown]>
          : [TName, NonNullable<TActors[TName]>];
      }[keyof TActors]
    : never;

/**
 * A fake for each step of the kinds. A fake function gets the arguments `TMore` after those of the
 * step. Its `progress` has the type `unknown`, because the type of a machine does not include the
 * type of a step's progress.
 */
export type Fakes<TKinds extends AnyKind, TMore extends unknown[]> = FakesOf<
  ActorsOf<TKinds['machine']>,
  TMore
>;

type FakesOf<TActors, TMore extends unknown[]> = {
  readonly [TActor in TActors as TActor extends [infer TName extends string, unknown]
    ? TName
    : never]?: TActor extends [infer TName, infer TLogic extends AnyActorLogic]
    ? FakeOf<TLogic, LogicNamed<TActors, TName>, TMore> | TLogic
    : never;
};

type LogicNamed<TActors, TName> = TActors extends [TName, infer TLogic extends AnyActorLogic]
  ? TLogic
  : never;
type Returned<TLogic> = OutputFrom<TLogic> | PromiseLike<OutputFrom<TLogic>>;
type FakeCall<TLogic, TMore extends unknown[]> = (
  args: StepArgs<InputFrom<TLogic>>,
  ...more: TMore
) => Returned<TLogic>;

/** The fake of several steps with one name gets the union of their inputs. */
type FakeOf<TLogic, TAll, TMore extends unknown[]> = [InputFrom<TAll>] extends [InputFrom<TLogic>]
  ? FakeCall<TAll, TMore>
  : FakeCall<TAll, TMore> | AnnotatedFake<TLogic, TMore>;

/**
 * Accepts a fake whose parameters are annotated for only one of several steps with the same name.
 * The type has two signatures that TypeScript cannot combine, which keeps it from being used to
 * infer the parameters of other fakes.
 */
type AnnotatedFake<TLogic, TMore extends unknown[]> = {
  (args: StepArgs<InputFrom<TLogic>>, ...more: TMore): Returned<TLogic>;
  <TArgs extends StepArgs<InputFrom<TLogic>>>(args: TArgs, ...more: TMore): Returned<TLogic>;
};

/** Conditions by name. Each has to return true. It may also throw a failed assertion. */
type Invariants<TState> = Readonly<Record<string, (run: TState) => boolean>>;

export interface Scenario<TKinds extends AnyKind = AnyKind, TWorld = unknown> {
  /** All kinds that take part. */
  readonly kinds: readonly TKinds[];
  /** Creates the plain data in which the fakes keep everything that they remember. */
  readonly world?: () => TWorld;
  /**
   * A fake for each step and invoked promise, by its name in `setup({ actors })`. A faked step
   * keeps its options, such as `retries`. A faked promise times out after a minute. For a callback
   * or an observable, pass the logic that replaces it. The machine must spawn its children by name,
   * as in `spawn('worker')`, or they cannot be faked.
   *
   * Write each fake as if the provider always worked, because the search injects the failures. It
   * must not wait for real timers or I/O. A `TypeError`, a `ReferenceError` or a failed assertion
   * in a fake ends the search. Any other error is treated as an error response from the provider.
   *
   * The actions of a machine are not faked. If an action calls a real service, replace it with
   * `kind.provide({ actions })`.
   */
  readonly steps?: NoInfer<Fakes<TKinds, [play: Play<TWorld, TKinds>]>>;
  /**
   * Sets up each run. The search injects faults only after this function has finished and its
   * promise, if any, has resolved.
   */
  readonly start: (play: NoInfer<Play<TWorld, TKinds>>) => unknown;
  /**
   * Invariants that are checked whenever the node is idle. Messages between entities take time, so
   * an invariant about two entities belongs here only if it must hold even while a message is in
   * transit.
   */
  readonly always?: NoInfer<Invariants<RunState<TWorld, TKinds>>>;
  /** Invariants that are checked when nothing more can happen. */
  readonly atEnd?: NoInfer<Invariants<RunState<TWorld, TKinds>>>;
  /**
   * Ends each run after this much virtual time. The virtual clock starts on 1 January 2026. This
   * option is required for machines that never run out of work, such as those with a repeating
   * delay.
   */
  readonly forMs?: number;
}

export interface ExploreOptions {
  /** The maximum number of faults in one run. Default: 1. */
  readonly faults?: number;
  /**
   * The maximum number of choices in one run. A choice is an action of `may` that happens, or a
   * call of `maybe` that returns true. Without this option, each choice counts as a fault.
   */
  readonly choices?: number;
  /**
   * Searches only the runs with these faults and choices, in this order. Each of them is tried at
   * every moment at which it can occur. To turn a bug that the search has found into a regression
   * test, pass the `only` property of its `ExploreError`. The search fails with the reason
   * `stale_replay` if the listed faults and choices no longer occur. `faults` and `choices` are
   * ignored.
   */
  readonly only?: readonly string[];
  /**
   * The search fails with the reason `incomplete` if it needs more runs than this. Default:
   * 500,000, or 10,000 in the full simulation.
   */
  readonly maxRuns?: number;
  /**
   * The `replay` token of an `ExploreError`. Only that run is executed. A token identifies faults
   * by counting writes and moves, so it rarely stays valid after a change of the machine.
   */
  readonly replay?: string;
  /**
   * Whether a run ends early when it reaches a state that an earlier run has already explored. With
   * false, the search takes no shortcut at all, and so uses the full simulation. Default: true.
   */
  readonly prune?: boolean;
  /**
   * Ends the search, which then rejects. Pass the signal of the test, so that the search ends when
   * the test times out.
   */
  readonly signal?: AbortSignal;
  /**
   * Called before each run. Its argument's `faults` is the number of faults that is being searched
   * now, and all runs with fewer faults are done. At least `waiting` more runs with that number
   * remain. `fallback` has the same meaning as in the result. The counts start again if the search
   * has to switch to a slower method.
   */
  readonly onProgress?: (progress: {
    faults: number;
    runs: number;
    waiting: number;
    fallback?: string;
  }) => void;
}

export interface ExploreResult {
  /** The number of runs in the search. */
  readonly runs: number;
  /** The states that no run has entered, such as `orders.refunding`. */
  readonly unreached: readonly string[];
  /** The transitions that no run has taken, such as `orders.open: cancel -> cancelled`. */
  readonly unreachedTransitions: readonly string[];
  /**
   * The actions of `will` that were refused in the run without faults, and that the search
   * therefore also tried at later moments.
   */
  readonly refused: readonly string[];
  /**
   * Where an entity halted in some run, such as `orders/o-1 in charging: no response`. A `sequence`
   * may stay halted on the unknown outcome of an `atMostOnce` step. In such a run, the `atEnd`
   * invariants are not checked.
   */
  readonly halts: readonly string[];
  /**
   * The events that were refused in some run without their sender learning of it, such as
   * `orders/o-1: settled (no_transition)`.
   */
  readonly deadLetters: readonly string[];
  /**
   * Why the search needed the full simulation, which is many times slower; null if it did not.
   * Unless `prune` is false, the search also prints it once, as the warning
   * `CHARTMESH_SLOW_SEARCH`. The usual causes are:
   *
   * - A call other than `create`, `ask`, `post`, `send`, `deliver` and `retry`, or an option such
   *   as `tx`. To read an entity without causing the fallback, call `play.state` instead of the
   *   entity's `snapshot()`.
   * - An action that makes another call after a `post`. To avoid the fallback, put each `post` in a
   *   separate `will` or `may`.
   * - A fake that is XState actor logic instead of a function, a fake that modifies its input, or a
   *   result that is not plain data.
   *
   * A kind whose machine has actions does not need the full simulation, but its transitions cannot
   * be cached, so each run computes them again. To allow caching, use `kind.provide({ actions })`
   * to replace each of the machine's action functions with `() => {}`. That requires named actions,
   * because `provide` cannot replace an inline function. Keep `reply` and XState's own actions,
   * such as `assign`.
   */
  readonly fallback: string | null;
}

/** A mistake in a function of the scenario, as opposed to a bug in a machine. */
export interface ScenarioFailure {
  readonly summary: string;
  readonly cause?: unknown;
}

export type Fake = (args: StepArgs<unknown>, play: Play<unknown>) => unknown;

/** A scenario without the types of its kinds. */
export interface UntypedScenario extends Omit<Scenario, 'steps'> {
  readonly steps?: Readonly<Record<string, Fake | AnyActorLogic | undefined>>;
}
