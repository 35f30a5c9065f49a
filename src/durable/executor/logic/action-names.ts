/**
 * Names for the actions of a machine, so that another process finds the function of a stored
 * effect. A name begins with the way from the root to its machine. Actions of `setup` keep their
 * names behind that; an inline one is named by its place and its text.
 */
import { types } from 'node:util';
import type {
  ActionArgs,
  AnyActorLogic,
  AnyActorRef,
  AnyStateMachine,
  EventObject,
  ExecutableActionObject,
  MachineContext,
} from 'xstate';
import { UnreadableRecordError } from '../../../errors/durable.ts';
import { ActionRejectedError, NotDurableError } from '../../../errors/machines.ts';
import {
  coreOf,
  invokedBy,
  isMachine,
  logicIn,
  type StateNode,
  statesOf,
} from '../../../xstate/machines.ts';
import type { StoredAction } from '../../record/entity-record.ts';
import { contextWatch } from './context-watch.ts';
import type { Effect, EffectHost } from './effects.ts';
import { ActorPlace, withActors } from './places.ts';

type Exec = NonNullable<ExecutableActionObject['exec']>;
type Info = ActionArgs<MachineContext, EventObject, EventObject>;

interface Call {
  readonly host: EffectHost;
  readonly self: AnyActorRef;
  readonly step: number;
  readonly info: Info;
  readonly params: unknown;
  /** Of a stored effect that runs again. */
  readonly key?: string | undefined;
}

/** Enough of the text of a function to find it in a file. */
const SHOWN_CHARS = 80;
/** Places of one kind that are warned of. More would only repeat the advice. */
const MAX_WARNINGS = 100;

/** The actions of one kind of entities. */
export class ActionNames {
  readonly #root: AnyActorLogic;
  readonly #rootName: string;
  readonly #names = new WeakMap<Exec, string>();
  readonly #warned = new Set<string>();

  constructor(root: AnyActorLogic, name: string) {
    this.#root = root;
    this.#rootName = name;
  }

  /** `name` is the way to the machine. */
  add(machine: AnyStateMachine, name: string): void {
    for (const [end, action] of functionsOf(machine)) this.#names.set(action, name + end);
  }

  /**
   * The call of a stored action.
   *
   * @throws UnreadableRecordError when the machine has no action of the name
   */
  again(
    stored: StoredAction,
    host: EffectHost,
    actorAt: (place: ActorPlace) => AnyActorRef,
  ): Effect {
    const { name, key, step, at, id } = stored;
    const exec = this.#find(name, this.#root, this.#rootName);
    if (exec === undefined) {
      throw new UnreadableRecordError(
        `the machine has no action '${name}' any more, which has to run`,
      );
    }
    // The machine of the action may not have been wrapped yet.
    if (!this.#names.has(exec)) this.#names.set(exec, name);
    const self = actorAt(new ActorPlace(at, id));
    const restored = <T>(value: T) => withActors(value, actorAt, (error) => host.warn(error));
    const event = restored(stored.event);
    const context = stored.context ? restored(stored.context.value) : self.getSnapshot().context;
    const info = { context, event, self, system: self.system };
    const params = restored(stored.params);
    return this.effect(exec, { host, self, step, info, params, key });
  }

  has(name: string): boolean {
    return this.#find(name, this.#root, this.#rootName) !== undefined;
  }

  /** Follows the way in the name, so that each way to a shared or recursive machine is valid. */
  #find(name: string, logic: AnyActorLogic, way: string): Exec | undefined {
    if (!isMachine(logic) || !name.startsWith(way)) return undefined;
    let found = functionsOf(logic).get(name.slice(way.length));
    for (const { step, read } of childrenOf(logic)) {
      if (name.startsWith(way + step)) found ??= this.#find(name, read(), way + step);
    }
    return found;
  }

  /** The call of an action, to run once the record is stored. */
  effect(exec: Exec, { host, self, step, info, params, key = host.nextKey() }: Call): Effect {
    const name = this.#names.get(exec);
    if (name === undefined) this.#warnOfNoName(host, exec);
    const run = () => {
      const hasChanged = host.watchesContext ? contextWatch(info.context) : null;
      const look = () => {
        if (hasChanged?.()) this.warnOfChange(host, `The action ${labelOf(exec, name)}`);
      };
      // `key` is documented for actions of entities, and unknown to the types of XState.
      const result: unknown = exec(Object.assign({}, info, { key }), params);
      look();
      // Other objects with `then`, such as query builders, would begin their work at this call.
      if (!types.isPromise(result)) return;
      this.#warnOfPromise(host, labelOf(exec, name));
      result.then(look, (error) => host.warn(new ActionRejectedError(labelOf(exec, name), error)));
    };
    const store = (): StoredAction | null => {
      if (name === undefined) return null;
      const { event } = info;
      const at = host.pathOf(self);
      const isPresent = at !== null && self.getSnapshot().context === info.context;
      const context = isPresent ? null : { value: info.context };
      return { kind: 'action', name, key, step, event, params, at, id: self.id, context };
    };
    return { self, step, kind: 'other', run, store };
  }

  /** `who` has changed a context in place. */
  warnOfChange(host: EffectHost, who: string): void {
    this.#warnOnce(
      host,
      `${who} changes the context in place, so what is stored may differ from what the machine has`,
      'Return new objects from assign(), and change the context nowhere else.',
    );
  }

  /** A function that was made while an action ran cannot be found in another process. */
  #warnOfNoName(host: EffectHost, exec: Exec): void {
    this.#warnOnce(
      host,
      `The enqueued action ${labelOf(exec, undefined)} has no name, so a crash may keep it from running`,
      "Put it into setup({ actions: { name } }), and write enqueue({ type: 'name', params }).",
    );
  }

  #warnOfPromise(host: EffectHost, label: string): void {
    this.#warnOnce(
      host,
      `The action ${label} returns a promise that nothing awaits, so its work is lost if it fails or the process ends`,
      "Invoke the work as a `step` of 'chartmesh/machine', which is stored and retried.",
    );
  }

  #warnOnce(host: EffectHost, what: string, remedy: string): void {
    if (this.#warned.has(what) || this.#warned.size >= MAX_WARNINGS) return;
    this.#warned.add(what);
    host.warn(new NotDurableError(what, remedy));
  }
}

function labelOf(exec: Exec, name: string | undefined): string {
  if (name !== undefined) return `'${name}'`;
  return `\`${String(exec).replace(/\s+/g, ' ').slice(0, SHOWN_CHARS).toWellFormed()}\``;
}

interface Child {
  /** What the child adds to the way of its parent. */
  readonly step: string;
  readonly isGetter: boolean;
  read(): AnyActorLogic;
}

/** The logic in a machine's `setup`, and the logic that its states invoke inline. */
export function childrenOf(machine: AnyStateMachine): readonly Child[] {
  const { root, implementations } = coreOf(machine);
  const { actors } = implementations;
  const named = Object.keys(actors).map((src) => ({
    step: `/${src}`,
    isGetter: Object.getOwnPropertyDescriptor(actors, src)?.get !== undefined,
    read: () => logicIn(Reflect.get(actors, src)),
  }));
  const inline = statesOf(root).flatMap(([path, state]) =>
    invokedBy(state)
      .filter((src) => typeof src !== 'string')
      .map((logic) => ({ step: `${path}/invoke`, isGetter: false, read: () => logic })),
  );
  return [...named, ...inline];
}

/** The actions of a state, in the order that numbers them in stored names. */
export function actionsOf(state: StateNode): readonly unknown[] {
  const transitions = [...state.transitions.values(), state.always ?? [], state.initial ?? []];
  return [...state.entry, ...state.exit, ...transitions.flat().flatMap(({ actions }) => actions)];
}

const functions = new WeakMap<AnyStateMachine, ReadonlyMap<string, Exec>>();

/** The functions of a machine, by the ends of their names. */
function functionsOf(machine: AnyStateMachine): ReadonlyMap<string, Exec> {
  const known = functions.get(machine);
  if (known) return known;
  const { root, implementations } = coreOf(machine);
  const found = new Map<string, Exec>();
  for (const [, state] of statesOf(root)) {
    actionsOf(state).forEach((action, place) => {
      if (isExec(action)) found.set(`:${state.id}:${place}:${digest(action)}`, action);
    });
  }
  for (const [key, action] of Object.entries(implementations.actions)) {
    if (isExec(action)) found.set(`:${key}`, action);
  }
  functions.set(machine, found);
  return found;
}

function isExec(action: unknown): action is Exec {
  return typeof action === 'function';
}

/** A changed function gets another name, so that no release runs its own in place of an old one. */
function digest(action: Exec): string {
  let sum = 7;
  for (const char of String(action)) sum = (Math.imul(sum, 31) + (char.codePointAt(0) ?? 0)) | 0;
  return (sum >>> 0).toString(36);
}
