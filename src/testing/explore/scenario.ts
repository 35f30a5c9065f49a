/** What a user passes to `explore`, and what it returns. */
import type { AnyActorLogic, InputFrom, OutputFrom } from 'xstate';
import type { EntitiesOf, StateOf } from '../../durable/entities.ts';
import type { AnyKind } from '../../durable/kind.ts';
import type { StepArgs } from '../../durable/machine/attempts.ts';

/** The current run, as invariants see it. */
export interface RunState<TWorld, TKinds extends AnyKind = AnyKind> {
  /** This run's copy of the scenario's `world`. */
  readonly world: TWorld;
  /** The stored state of an entity; undefined if it does not exist. */
  state<TKind extends TKinds>(kind: TKind, key: string): StateOf<TKind> | undefined;
}

/** The current run, as `start` and the fakes see it. */
export interface Play<TWorld, TKinds extends AnyKind = AnyKind> extends RunState<TWorld, TKinds> {
  /** The entities of a kind. Call it at each use, because a crash replaces the node. */
  of<TKind extends TKinds>(kind: TKind): EntitiesOf<TKind>;
  /** Adds an action that happens for certain, but perhaps late or twice. */
  will(name: string, act: () => unknown): void;
  /** Adds an action that happens at any moment, or never. It counts as a fault if it happens. */
  may(name: string, act: () => unknown): void;
  /** Returns false in one run and true in another. True counts as a fault. */
  maybe(name: string): boolean;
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

type FakesOf<TActors, TPlay> = {
  readonly [TActor in TActors as TActor extends [infer TName extends string, unknown]
    ? TName
    : never]?: TActor extends [unknown, infer TLogic extends AnyActorLogic]
    ?
        | ((
            args: StepArgs<InputFrom<TLogic>>,
            play: TPlay,
          ) => OutputFrom<TLogic> | PromiseLike<OutputFrom<TLogic>>)
        | TLogic
    : never;
};

/** Conditions by name. Each has to return true. */
type Invariants<TState> = Readonly<Record<string, (run: TState) => boolean>>;

export interface Scenario<TKinds extends AnyKind = AnyKind, TWorld = unknown> {
  /** All kinds that take part. */
  readonly kinds: readonly TKinds[];
  /** Creates the plain data in which the fakes keep everything that they remember. */
  readonly world?: () => TWorld;
  /**
   * A fake for each step and invoked promise, by its name in `setup({ actors })`. A step keeps its
   * options. For a callback or an observable, pass the logic that replaces it.
   */
  readonly steps?: NoInfer<FakesOf<ActorsOf<TKinds['machine']>, Play<TWorld, TKinds>>>;
  /** Sets up each run. Faults begin once it has resolved. */
  readonly start: (play: NoInfer<Play<TWorld, TKinds>>) => unknown;
  /** Invariants that are checked whenever the node is idle. */
  readonly always?: NoInfer<Invariants<RunState<TWorld, TKinds>>>;
  /** Invariants that are checked when nothing more can happen. */
  readonly atEnd?: NoInfer<Invariants<RunState<TWorld, TKinds>>>;
  /** Ends each run after this much virtual time. Machines that never stop need it. */
  readonly forMs?: number;
}

export interface ExploreOptions {
  /** The most faults in one run. Default: 1. */
  readonly faults?: number;
  /** The search fails as `incomplete` if it needs more runs than this. Default: 10,000. */
  readonly maxRuns?: number;
  /** The token of an `ExploreError`. Only that run is executed. */
  readonly replay?: string;
  /** Whether a run stops in a state that an earlier run has reached. Default: true. */
  readonly prune?: boolean;
  /** Ends the search, which then rejects. Pass the signal of the test, so that its timeout does. */
  readonly signal?: AbortSignal;
  /**
   * Called before each run. The search is complete for fewer `faults` than the current number, and
   * at least `waiting` runs with that number are still to come.
   */
  readonly onProgress?: (progress: { faults: number; runs: number; waiting: number }) => void;
}

export interface ExploreResult {
  readonly runs: number;
  /** The states that no run has entered, such as `orders.refunding`. */
  readonly unreached: readonly string[];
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
