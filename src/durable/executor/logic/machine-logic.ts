/**
 * Wraps a machine. XState computes as in a plain actor, and the effects go to the execution of the
 * entity.
 */
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createMachine,
} from 'xstate';
import { NotStorableError, UnstorableMachineError } from '../../../errors/durable.ts';
import { transitionOf } from '../../../xstate/quick-check.ts';
import { persistedAlone } from '../../../xstate/snapshots.ts';
import { RecordCodec } from '../../record/record-codec.ts';
import { type ActionNames, nameActions } from './action-names.ts';
import { EFFECT_FAILED, type EffectHost } from './effects.ts';
import { HoldingScope } from './holding-scope.ts';
import { hostOf, nameActor } from './hosts.ts';
import { isActor, isOutside } from './outward.ts';

export type WrapLogic = (logic: AnyActorLogic, name: string) => AnyActorLogic;

/** Each reference is fine: which ones a record can hold depends on the node. */
const CONTEXTS = new RecordCodec(
  { toParts: (value) => (isActor(value) || isOutside(value) ? [] : null), fromParts: () => null },
  () => 0,
);

/** Stands for the context while XState writes and reads snapshots. Records hold the real one. */
const NO_CONTEXT = {};

export function wrapMachine(
  machine: AnyStateMachine,
  name: string,
  names: ActionNames,
  wrap: WrapLogic,
): AnyActorLogic {
  refuseContext(machine, name);
  const inner = withWrappedActors(machine, name, wrap);
  nameActions(inner, name, names);
  const step = transitionOf(inner);

  const scopes = new WeakMap<AnyActorScope, HoldingScope>();
  const holding = (scope: AnyActorScope, host: EffectHost): HoldingScope => {
    const known = scopes.get(scope);
    if (known) return known;
    const created = new HoldingScope(scope, host, names);
    scopes.set(scope, created);
    return created;
  };

  /** Runs one transition in a scope that holds the effects. */
  const compute = (
    scope: AnyActorScope,
    before: AnyMachineSnapshot | null,
    next: (inside: AnyActorScope) => AnyMachineSnapshot,
  ): AnyMachineSnapshot => {
    const host = hostOf(scope);
    const held = holding(scope, host);
    try {
      const snapshot = held.finish(next(held.begin()));
      // XState repeats the old snapshot when an event changes nothing.
      if (snapshot !== before) host.touch();
      if (snapshot.status !== 'active') host.cancelAll(scope.self);
      if (snapshot.children !== before?.children) refuseUnnamed(snapshot, name);
      return snapshot;
    } catch (error) {
      host.touch();
      host.cancelAll(scope.self);
      throw error;
    }
  };

  return {
    config: machine.config,
    start: inner.start.bind(inner),
    // The execution puts the stored values back: they may hold references to actors of the entity.
    restoreSnapshot: (stored, scope) =>
      inner.restoreSnapshot(Object.assign({}, stored, { context: NO_CONTEXT }), scope),
    getPersistedSnapshot: (snapshot: AnyMachineSnapshot, options) => {
      const alone = persistedAlone(snapshot);
      if (alone) return alone;
      const { context } = snapshot;
      const bare: AnyMachineSnapshot = { ...snapshot, context: NO_CONTEXT };
      return Object.assign(inner.getPersistedSnapshot(bare, options), { context });
    },
    getInitialSnapshot: (scope, input) => {
      nameActor(scope);
      return compute(scope, null, (inside) => inner.getInitialSnapshot(inside, input));
    },
    transition: (snapshot: AnyMachineSnapshot, event, scope) => {
      // A restored child repeats its snapshot to its parent, which has it already.
      if (hostOf(scope).isRestoring) return snapshot;
      return compute(scope, snapshot, (inside) => {
        if (event.type === EFFECT_FAILED) throw event.error;
        return step(snapshot, event, inside);
      });
    },
  };
}

/** Inline invokes keep their place in the config, where XState looks them up after a restore. */
function withWrappedActors(
  machine: AnyStateMachine,
  name: string,
  wrap: WrapLogic,
): AnyStateMachine {
  const { implementations, config } = machine;
  const { actors } = implementations;
  const wrapInvoke = (invoke: InvokeConfig, where: string): InvokeConfig => {
    const { src } = invoke;
    if (typeof src !== 'string') return { ...invoke, src: wrap(src, `${where}/invoke`) };
    if (!(src in actors)) throw notInSetup(`state '${where}' invokes '${src}'`);
    return invoke;
  };
  const wrapNode = (node: StateConfig, where: string): StateConfig => ({
    ...node,
    ...(node.invoke && { invoke: [node.invoke].flat().map((each) => wrapInvoke(each, where)) }),
    ...(node.states && {
      states: mapValues(node.states, (child, key) => wrapNode(child, `${where}.${key}`)),
    }),
  });
  const wrapped = mapValues(actors, (logic, src) =>
    wrap('src' in logic ? logic.src : logic, `${name}/${src}`),
  );
  const changed: AnyStateMachine = createMachine(wrapNode(config, name) as typeof config);
  return changed.provide({ ...implementations, actors: wrapped });
}

interface InvokeConfig {
  readonly src: string | AnyActorLogic;
}

/** The fields of the config of a state that `withWrappedActors` changes. */
interface StateConfig {
  readonly invoke?: InvokeConfig | readonly InvokeConfig[] | undefined;
  readonly states?: Readonly<Record<string, StateConfig>> | undefined;
}

function mapValues<T, U>(
  object: Readonly<Record<string, T>>,
  change: (value: T, key: string) => U,
): Record<string, U> {
  return Object.fromEntries(
    Object.entries(object).map(([key, value]) => [key, change(value, key)]),
  );
}

/** The context that a function makes is only known when an entity starts. */
function refuseContext({ config }: AnyStateMachine, name: string): void {
  const { context } = config;
  if (typeof context === 'function') return;
  try {
    CONTEXTS.write({ context });
  } catch (error) {
    if (!(error instanceof NotStorableError)) throw error;
    throw new UnstorableMachineError(`${error.path} of '${name}' ${error.reason}`);
  }
}

function refuseUnnamed({ children }: AnyMachineSnapshot, name: string): void {
  for (const child of Object.values<AnyActorRef | undefined>(children)) {
    if (child !== undefined && typeof child.src !== 'string') {
      throw notInSetup(`machine '${name}' spawns '${child.id}'`);
    }
  }
}

function notInSetup(what: string): UnstorableMachineError {
  return new UnstorableMachineError(`${what}, and its setup({ actors }) has no logic of that name`);
}
