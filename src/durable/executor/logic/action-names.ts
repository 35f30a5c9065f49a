/**
 * Gives each action of a machine a name under which it can be stored. After a crash, another
 * process uses that name to find the action's function and run it.
 *
 * A name starts with the machine path: the kind's name, followed by the child machines that lead to
 * the action's machine, such as `orders/worker`. An action from `setup` adds its own name, as in
 * `orders/worker:notify`. An inline action adds its state's id, its index in that state and a hash
 * of its source code (see `unnamed-matching/inline-actions.ts`).
 */
import { types } from 'node:util';
import type {
  ActionArgs,
  AnyActorLogic,
  AnyActorRef,
  AnyStateMachine,
  EventObject,
  MachineContext,
} from 'xstate';
import { UnreadableRecordError } from '../../../errors/durable.ts';
import { ActionRejectedError, NotDurableError } from '../../../errors/machines.ts';
import { childrenOf, coreOf, isMachine, statesOf } from '../../../xstate/machines.ts';
import type { ActionSignature, StoredAction } from '../../record/entity-record.ts';
import {
  type Exec,
  InlineAction,
  inlineActionsOf,
  isExec,
  matchInline,
  withCurrentReplyHash,
} from '../../unnamed-matching/inline-actions.ts';
import { changeBy } from './context-watch.ts';
import type { Effect, EffectHost } from './effects.ts';
import { headerKey } from './header-key.ts';
import { ActorPlaceholder, withActors } from './placeholders.ts';

type Info = ActionArgs<MachineContext, EventObject, EventObject>;

interface Call {
  readonly host: EffectHost;
  readonly self: AnyActorRef;
  readonly transition: number;
  readonly info: Info;
  readonly params: unknown;
  /**
   * The action's idempotency key. It is given only when a stored action runs again, which must keep
   * its original key.
   */
  readonly key?: string | undefined;
}

/**
 * The action of the current machine that corresponds to a stored action. Its name and its signature
 * (a fingerprint of an inline action's code) are those of the current build, and may differ from
 * the stored ones.
 */
export interface ActionMatch {
  readonly name: string;
  readonly signature: ActionSignature | undefined;
  /**
   * True if the action was matched only by its position among the state's actions. The match may
   * then be a different action that a new version has put in that position.
   */
  readonly isByPosition: boolean;
  /** True if the name now belongs to one of XState's own actions, which only a transition runs. */
  readonly isBuiltIn?: boolean;
}

/**
 * The number of characters of an unnamed function's source code that a warning quotes. That is
 * enough to search for the function.
 */
const SHOWN_CHARS = 80;
/** Maximum number of distinct warnings about the actions of one kind. Later ones are dropped. */
const MAX_WARNINGS = 100;

/** Maps between the action functions of one kind and their stored names. */
export class ActionNames {
  readonly #root: AnyActorLogic;
  readonly #rootName: string;
  readonly #names = new WeakMap<Exec, { readonly name: string; readonly action: Action }>();
  readonly #warned = new Set<string>();

  constructor(root: AnyActorLogic, name: string) {
    this.#root = root;
    this.#rootName = name;
  }

  /** Registers the actions of a machine. `name` is its machine path, such as `orders/worker`. */
  add(machine: AnyStateMachine, name: string): void {
    for (const [end, action] of actionsIn(machine)) {
      this.#names.set(action.exec, { name: name + end, action });
    }
  }

  /**
   * Rebuilds the effect of an action that a record lists as not yet done, so that the restored
   * entity can run it.
   *
   * @throws UnreadableRecordError when the machine has no action with that name
   */
  again(
    stored: StoredAction,
    host: EffectHost,
    actorAt: (placeholder: ActorPlaceholder) => AnyActorRef,
  ): Effect {
    const { name, key, step: transition, at, id } = stored;
    const action = this.#find(name, (machine, way) =>
      actionsIn(machine).get(name.slice(way.length)),
    );
    if (action === undefined) {
      throw new UnreadableRecordError(
        `the machine has no action '${name}' any more, but the entity still has to run it`,
      );
    }
    const { exec } = action;
    // Register the name now, since the action's machine may not have been passed to `add` yet.
    if (!this.#names.has(exec)) this.#names.set(exec, { name, action });
    const self = actorAt(new ActorPlaceholder(at, id));
    const restored = <T>(value: T) => withActors(value, actorAt, (error) => host.warn(error));
    const event = restored(stored.event);
    const context = stored.context ? restored(stored.context.value) : self.getSnapshot().context;
    const info = { context, event, self, system: self.system };
    const params = restored(stored.params);
    return this.effect(exec, { host, self, transition, info, params, key });
  }

  /**
   * Finds the action of the current machine that corresponds to a pending action in a record.
   * Returns undefined if there is none, and `ambiguous` if the closest match may be a different
   * action.
   */
  match(name: string, stored: ActionSignature | undefined): ActionMatch | 'ambiguous' | undefined {
    return this.#find(name, (machine, way) => {
      const match = matchIn(machine, name.slice(way.length), stored);
      return typeof match === 'object' ? { ...match, name: way + match.name } : match;
    });
  }

  /**
   * Calls `find` with the machine that an action's `name` belongs to, and with the path of that
   * machine (`way`). For `orders/worker:notify`, these are the child machine `worker` and
   * `orders/worker`. Each call searches from the root. A table of all paths would not work for a
   * machine that is used in several places, or that spawns itself.
   */
  #find<T>(
    name: string,
    find: (machine: AnyStateMachine, way: string) => T | undefined,
    logic = this.#root,
    way = this.#rootName,
  ): T | undefined {
    if (!isMachine(logic) || !name.startsWith(way)) return undefined;
    let found = find(logic, way);
    for (const { step, read } of childrenOf(logic)) {
      if (name.startsWith(way + step)) found ??= this.#find(name, find, read(), way + step);
    }
    return found;
  }

  /** Wraps a call of an action as an effect, which runs once the record is stored. */
  effect(
    exec: Exec,
    { host, self, transition, info, params, key = headerKey(host.nextKey()) }: Call,
  ): Effect {
    const named = this.#names.get(exec);
    const name = named?.name;
    if (name === undefined) this.#warnOfNoName(host, exec);
    const call = () => {
      // An entity's actions also get their idempotency key, `key`, which XState's types do not
      // declare.
      const result: unknown = exec(Object.assign({}, info, { key }), params);
      // Watch the action's result only if it is a native promise. Calling `then` on another
      // thenable, such as a query builder, would start its query.
      if (types.isPromise(result)) this.#watchPromise(host, labelOf(exec, name), result);
    };
    const run = () => {
      const change = changeBy(call, info.context);
      if (change === 'unchanged') return;
      const what = `The action ${labelOf(exec, name)} changes the context in place, but runs after the state is stored`;
      if (change === 'changed') throw new NotDurableError(what, LOST_CHANGE);
      this.warnOnce(host, what, 'Sort or reverse a copy of the array.');
    };
    const store = (): StoredAction | null => {
      if (name === undefined) return null;
      const { event } = info;
      const at = host.pathOf(self);
      const isPresent = at !== null && self.getSnapshot().context === info.context;
      const context = isPresent ? null : { value: info.context };
      const { id } = self;
      const stored = {
        kind: 'action',
        name,
        key,
        step: transition,
        event,
        params,
        at,
        id,
        context,
      } as const;
      const signature = named?.action.signature;
      return signature ? { ...stored, signature } : stored;
    };
    return { self, transition, kind: 'other', run, store };
  }

  /**
   * Warns about an action without a name, such as a function created inside another action. Another
   * process could not find it to run it after a crash.
   */
  #warnOfNoName(host: EffectHost, exec: Exec): void {
    this.warnOnce(
      host,
      `The enqueued action ${labelOf(exec, undefined)} has no name, so a crash may keep it from running`,
      "Put it into setup({ actions: { name } }), and write enqueue({ type: 'name', params }).",
    );
  }

  #watchPromise(host: EffectHost, label: string, promise: Promise<unknown>): void {
    host.attempts.nodeStop?.actions.add(promise);
    promise.catch((error) => host.warn(new ActionRejectedError(label, error)));
    this.warnOnce(
      host,
      `The action ${label} returns a promise that nothing awaits, so its work is lost if it fails or the process ends`,
      "Invoke the work as a `step` from 'chartmesh/machine', which is stored and retried.",
    );
  }

  /** Reports a mistake in the machine, once for all entities of its kind. */
  warnOnce(host: Pick<EffectHost, 'warn'>, what: string, remedy: string): void {
    if (this.#warned.has(what) || this.#warned.size >= MAX_WARNINGS) return;
    this.#warned.add(what);
    host.warn(new NotDurableError(what, remedy));
  }
}

function labelOf(exec: Exec, name: string | undefined): string {
  if (name !== undefined) return `'${name}'`;
  return `\`${String(exec).replace(/\s+/g, ' ').slice(0, SHOWN_CHARS).toWellFormed()}\``;
}

const LOST_CHANGE =
  'Make the change with assign(). A retry does not restore the change that was lost, but `repair` can.';

/** An action from `setup({ actions })`, or one that is written inline in a state. */
type Action = { readonly exec: Exec; readonly signature?: undefined } | InlineAction;

const actions = new WeakMap<AnyStateMachine, ReadonlyMap<string, Action>>();

/**
 * The actions of a machine, keyed by the part of their stored names that follows the path of that
 * machine. For example, the key of `orders/worker:notify` is `:notify`.
 */
function actionsIn(machine: AnyStateMachine): ReadonlyMap<string, Action> {
  const known = actions.get(machine);
  if (known) return known;
  const { root, implementations } = coreOf(machine);
  const found = new Map<string, Action>();
  for (const [, state] of statesOf(root)) {
    for (const action of inlineActionsOf(state)) found.set(action.name, action);
  }
  for (const [key, exec] of Object.entries(implementations.actions)) {
    if (isExec(exec)) found.set(`:${key}`, { exec });
  }
  actions.set(machine, found);
  return found;
}

/**
 * Finds a stored action in one machine. `storedName` is its name without the machine path, such as
 * `:notify` for `orders/worker:notify`.
 */
function matchIn(
  machine: AnyStateMachine,
  storedName: string,
  stored: ActionSignature | undefined,
): ActionMatch | 'ambiguous' | undefined {
  const all = actionsIn(machine);
  const name = all.has(storedName) ? storedName : withCurrentReplyHash(storedName);
  const exact = all.get(name);
  // Match by name alone in two cases:
  // - The stored action has no signature (a fingerprint of its code). Actions from `setup` have
  //   none, and earlier releases stored none for inline actions either.
  // - An action in `setup` has exactly this name.
  if (stored === undefined || (exact && !(exact instanceof InlineAction))) {
    const isBuiltIn = exact !== undefined && 'resolve' in exact.exec;
    return exact && { name, signature: exact.signature, isByPosition: false, isBuiltIn };
  }
  const stateOf = (each: string) => each.replace(/:\d+:\w+$/, '');
  const inState = [...all.values()]
    .filter((action) => action instanceof InlineAction)
    .filter((action) => stateOf(action.name) === stateOf(name));
  const match = matchInline(inState, name, stored);
  if (typeof match !== 'object') return match;
  const { action, isByPosition } = match;
  return { name: action.name, signature: action.signature, isByPosition };
}
