/** Makes the record of a finished machine active again, and starts the work of its new states. */
import type { AnyActorRef, AnyStateMachine, EventObject, StateValue } from 'xstate';
import { INIT_EVENT } from '../../../xstate/logic.ts';
import { activeStatesOf, logicAt, statesOf } from '../../../xstate/machines.ts';
import type { EntityRecord, StoredChild } from '../../record/entity-record.ts';
import { ActorTree } from '../actor-tree.ts';
import { hostOf } from '../logic/hosts.ts';
import { aftersOf } from '../migration/reconcile-work.ts';
import { startWork } from '../restore.ts';

/** The event type of a reopening in the history and in feeds. No machine receives it. */
export const REOPEN_EVENT = 'chartmesh.reopen';

/**
 * The fields that the executor and XState inspectors read from every event. Such a read does not
 * mean that the machine uses the event.
 */
const PROBED_FIELDS: readonly string[] = ['replyTo', 'toJSON'];

/**
 * A stand-in for the event that originally led to the state, which is not stored. It throws when
 * the machine reads its payload. Otherwise a payment, for example, could start with the amount
 * `undefined`.
 */
const LOST_EVENT = new Proxy<EventObject>(
  { type: INIT_EVENT },
  {
    get: (_, name) => refuseRead(name),
    has: (_, name) => refuseRead(name),
    ownKeys: () => refuseRead(),
  },
);

export function reopenedRecord(
  record: EntityRecord,
  machine: AnyStateMachine,
  value: StateValue,
  context: unknown,
): EntityRecord {
  const invoked = statesOf(machine.root).flatMap(([, node]) => node.invoke.map(({ id }) => id));
  const spawned = Object.entries(record.root.children ?? {}).filter(
    ([id]) => !invoked.includes(id),
  );
  const children = Object.fromEntries(spawned.map(([id, child]) => [id, stopped(child)]));
  const root = { ...record.root, status: 'active' as const, value, context, children };
  const { failedStep: _, ...kept } = record;
  return { ...kept, root: { ...root, output: undefined }, delays: [], effects: [], spent: [] };
}

/**
 * Marks a child as stopped. Release 0.4.0 may have stored a finished entity with children that are
 * still marked as active.
 */
function stopped(child: StoredChild): StoredChild {
  if (child.snapshot.status !== 'active') return child;
  return { ...child, snapshot: { ...child.snapshot, status: 'stopped' } };
}

/**
 * Starts the delays, runs `always`, and then starts the invocations, so that a state that is left
 * at once invokes nothing.
 *
 * @throws Error if the machine reads the event, and what its inputs and delays throw
 */
export function enterStates(root: AnyActorRef, machine: AnyStateMachine): void {
  const [tree, host] = [new ActorTree(root), hostOf(root)];
  const entered = activeStatesOf(root.getSnapshot());
  startWork({ at: [], delays: entered.flatMap(aftersOf), invocations: [] }, tree, host, LOST_EVENT);
  if (entered.some(({ always }) => always)) runAlways(root);
  const snapshot = root.getSnapshot();
  if (snapshot.status !== 'active') return;
  const invocations = activeStatesOf(snapshot)
    .flatMap((node) => node.invoke.map((definition, index) => ({ definition, node, index })))
    .filter(({ node, definition }) => entered.includes(node) && !snapshot.children[definition.id])
    .map((each) => ({ ...each, logic: logicAt(machine, `${each.definition.src}`) ?? undefined }));
  startWork({ at: [], delays: [], invocations }, tree, host, LOST_EVENT);
}

/**
 * Makes the machine take its `always` transitions, by sending it an event without a payload. Throws
 * if the machine reads a field that this event lacks. Other reads are allowed, because XState and
 * the executor inspect the event too.
 */
function runAlways(root: AnyActorRef): void {
  let field: string | undefined;
  const get = (event: EventObject, name: string | symbol) => {
    if (typeof name === 'string' && !(name in event) && !PROBED_FIELDS.includes(name))
      field ??= name;
    return Reflect.get(event, name);
  };
  // XState selects no transition for this type, not even `*`, and only evaluates `always`.
  root.send(new Proxy({ type: INIT_EVENT }, { get }));
  if (field !== undefined) refuseRead(field);
}

function refuseRead(field?: string | symbol): never {
  const what = typeof field === 'string' ? `event.${field}` : 'its event';
  throw new Error(`the machine reads ${what} there, and that event is not stored`);
}
