/**
 * Names for the actions of a machine, so that another process finds the function of a stored
 * effect. Actions of `setup` keep their names; an inline one is named by its place and its text.
 */
import type {
  ActionArgs,
  AnyActorRef,
  AnyStateMachine,
  EventObject,
  ExecutableActionObject,
  MachineContext,
} from 'xstate';
import { UnreadableRecordError, UnstorableMachineError } from '../../../errors/durable.ts';
import { spawnedBy } from '../../../xstate/logic.ts';
import type { StoredAction } from '../../record/entity-record.ts';
import type { Effect, EffectHost } from './effects.ts';
import { type ActorPlace, endedActor, withActors } from './places.ts';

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

export class ActionNames {
  readonly #functions = new Map<string, Exec>();
  readonly #names = new Map<Exec, string>();

  add(action: Exec, name: string): void {
    this.#names.set(action, name);
    this.#functions.set(name, action);
  }

  /**
   * The call of a stored action.
   *
   * @throws UnreadableRecordError when the machine has no action of the name
   */
  again(
    stored: StoredAction,
    host: EffectHost,
    actorAt: (place: Pick<ActorPlace, 'path' | 'id'>) => AnyActorRef,
  ): Effect {
    const { name, key, step, at, id } = stored;
    const exec = this.#functions.get(name);
    if (exec === undefined) {
      throw new UnreadableRecordError(
        `the machine has no action '${name}' any more, which has to run`,
      );
    }
    const self = at === null ? endedActor(id) : actorAt({ path: at, id });
    const event = withActors(stored.event, actorAt);
    const context = stored.context
      ? withActors(stored.context.value, actorAt)
      : self.getSnapshot().context;
    const info = { context, event, self, system: self.system };
    const params = withActors(stored.params, actorAt);
    return this.effect(exec, { host, self, step, info, params, key });
  }

  /** The call of an action, to run once the record is stored. */
  effect(exec: Exec, { host, self, step, info, params, key = host.nextKey() }: Call): Effect {
    const name = this.#names.get(exec);
    // `key` is documented for actions of entities, and unknown to the types of XState.
    const run = () => exec(Object.assign({}, info, { key }), params);
    const store = (): StoredAction | null => {
      // A function that was made while an action ran has no name, and cannot be found again.
      if (name === undefined) return null;
      const { event } = info;
      const at = host.pathOf(self);
      const isPresent = at !== null && self.getSnapshot().context === info.context;
      const context = isPresent ? null : { value: info.context };
      return { kind: 'action', name, key, step, event, params, at, id: self.id, context };
    };
    return { self, step, kind: 'other', run, store };
  }
}

/** @throws UnstorableMachineError for a state that spawns logic without a name */
export function nameActions(machine: AnyStateMachine, name: string, names: ActionNames): void {
  type Node = AnyStateMachine['root'];
  const visit = (node: Node): void => {
    const transitions = [
      ...node.transitions.values(),
      node.always ?? [],
      node.initial ?? [],
    ].flat();
    const actions: readonly unknown[] = [
      ...node.entry,
      ...node.exit,
      ...transitions.flatMap((transition) => transition.actions),
    ];
    actions.forEach((action, place) => {
      refuseInlineSpawn(action, machine, `state '${node.id}' of '${name}'`);
      if (isExec(action)) names.add(action, `${name}:${node.id}:${place}:${digest(action)}`);
    });
    for (const child of Object.values<Node>(node.states)) visit(child);
  };
  visit(machine.root);
  for (const [key, action] of Object.entries(machine.implementations.actions)) {
    refuseInlineSpawn(action, machine, `action '${key}' of '${name}'`);
    if (isExec(action)) names.add(action, `${name}:${key}`);
  }
}

function isExec(action: unknown): action is Exec {
  return typeof action === 'function';
}

function refuseInlineSpawn(
  action: unknown,
  { implementations }: AnyStateMachine,
  where: string,
): void {
  const spawned = spawnedBy(action);
  if (spawned === null) return;
  const { src } = spawned;
  if (typeof src === 'string' && src in implementations.actors) return;
  throw new UnstorableMachineError(`${where} spawns logic that is not in setup({ actors })`);
}

/** A changed function gets another name, so that no release runs its own in place of an old one. */
function digest(action: Exec): string {
  let sum = 7;
  for (const char of String(action)) sum = (Math.imul(sum, 31) + (char.codePointAt(0) ?? 0)) | 0;
  return (sum >>> 0).toString(36);
}
