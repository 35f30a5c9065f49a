/**
 * Applies a repair to a record's pending actions, undelivered events and output. An earlier
 * transition computed their values, perhaps from the context. So if a repair changes the context,
 * each of them may be out of date. The repair's plan flags such a value (see `Doubt`) until the
 * operator confirms or corrects it in the repair's `inputs`.
 */
import type { EventObject } from 'xstate';
import { isEqual } from '../../../codec/visible.ts';
import { isPlain } from '../../../fields.ts';
import type {
  ActorPath,
  EntityRecord,
  StoredAction,
  StoredActor,
  StoredDelay,
} from '../../record/entity-record.ts';
import { type Decisions, type Doubt, decided, followed, keyOf, type RepairItem } from './inputs.ts';

type Naming = Pick<RepairItem, 'name' | 'names'>;

/**
 * Applies a repair to the record's pending actions, undelivered events and output. Returns the
 * changed record, and a description (`RepairItem`) of each of those items for the repair's plan.
 * The second argument is the root actor with the repair already applied, as `withContext` returns
 * it.
 */
export function withWaiting(
  before: EntityRecord,
  { actor: root, work: invocations }: { actor: StoredActor; work: readonly RepairItem[] },
  kind: string,
  decisions: Decisions,
): { readonly record: EntityRecord; readonly work: readonly RepairItem[] } {
  const { inputs } = decisions;
  const hasNewContext =
    !isEqual(before.root.context, root.context) ||
    invocations.some(({ part, isChanged }) => part === 'context' && isChanged);
  const doubtOf = (value: unknown) => (hasNewContext && value !== undefined ? 'computed' : null);
  const work: RepairItem[] = [];
  const decide = (
    naming: Naming,
    part: RepairItem['part'],
    from: unknown,
    made = from,
    doubt: Doubt | null = doubtOf(from),
  ): RepairItem => {
    const given = naming.names.find((each) => Object.hasOwn(inputs, each));
    const to = given === undefined ? made : decided(made, inputs[given]);
    const isChanged = !isEqual(from, to);
    const open = given === undefined ? doubt : null;
    return { ...naming, part, from, to, isChanged, doubt: open, key: null };
  };

  const actionName = ({ name }: StoredAction) => name.slice(kind.length + 1);
  const nameOf = namerOf([
    ...before.effects.flatMap((effect) => {
      if (effect.kind === 'start') return [];
      if (effect.kind !== 'action') return `event:${effect.event.type}`;
      const copy = effect.context ? [`context:${actionName(effect)}`] : [];
      return [`action:${actionName(effect)}`, ...copy];
    }),
    ...before.delays.map(({ event }) => `event:${event.type}`),
  ]);

  const eventFor = (event: EventObject, receiver: unknown, due?: number): EventObject => {
    const { type, ...fields } = event;
    const from = Object.keys(fields).length > 0 ? fields : undefined;
    // The event's fields and its receiver may have been computed from the old context, and so be
    // wrong for the new one. If the context changes, the operator must therefore confirm or correct
    // each event that has fields or a receiver.
    const doubt = doubtOf(from ?? receiver);
    const each = { ...decide(nameOf(`event:${type}`), 'fields', from, from, doubt), due, receiver };
    const changed = isPlain(each.to) ? { type, ...each.to } : null;
    const isEvent = !each.isChanged || changed?.type === type;
    work.push(isEvent ? each : { ...each, to: from, isChanged: false, doubt: 'type' });
    return each.isChanged && isEvent && changed ? changed : event;
  };

  const copyFor = (action: StoredAction, copy: unknown): RepairItem => {
    const naming = nameOf(`context:${actionName(action)}`);
    if (action.at === null) return decide(naming, 'context', copy);
    const [was, is] = [contextAt(before.root, action.at), contextAt(root, action.at)];
    const doubt = canFollow(copy, was, is) ? null : 'copy';
    return decide(naming, 'context', copy, followed(copy, was, is), doubt);
  };

  const actionFor = (action: StoredAction): StoredAction => {
    const { at, context, event } = action;
    const own = decide(nameOf(`action:${actionName(action)}`), 'params', action.params);
    const copy = context && copyFor(action, context.value);
    const seesChange = copy?.isChanged ?? !isEqual(contextAt(before.root, at), contextAt(root, at));
    const key = keyOf(action, own.names, decisions);
    work.push({ ...own, isChanged: own.isChanged || seesChange, key, event });
    if (copy) work.push(copy);
    const changed = { params: own.to, context: copy && { value: copy.to } };
    return { ...action, ...changed, key: key?.value ?? action.key };
  };

  const effects = before.effects.map((effect) => {
    if (effect.kind === 'start') return effect;
    if (effect.kind === 'action') return actionFor(effect);
    const receiver = effect.kind === 'send' ? effect.to : effect.at.join('/');
    return { ...effect, event: eventFor(effect.event, receiver) };
  });
  const delays = before.delays.map((each) => {
    return { ...each, event: eventFor(each.event, receiverOf(each), each.due) };
  });
  const record = { ...before, root, effects, delays };
  if (root.output === undefined) return { record, work };
  const output = decide({ name: 'output', names: ['output'] }, 'output', root.output);
  return { record: { ...record, root: { ...root, output: output.to } }, work: [...work, output] };
}

/** The receiver of a delayed event; undefined if it is the sender itself or the root machine. */
function receiverOf({ from, to }: StoredDelay): unknown {
  if ('ref' in to) return to.ref;
  return to.length === 0 || isEqual(from, to) ? undefined : to.join('/');
}

/**
 * Returns a function that gives each item a unique name. If several items have the same label, the
 * nth is named `label:n`. The operator can use the bare label to refer to all of them.
 */
function namerOf(labels: readonly string[]): (label: string) => Naming {
  const [totals, numbers] = [new Map<string, number>(), new Map<string, number>()];
  for (const label of labels) totals.set(label, (totals.get(label) ?? 0) + 1);
  return (label) => {
    const number = (numbers.get(label) ?? 0) + 1;
    numbers.set(label, number);
    const name = totals.get(label) === 1 ? label : `${label}:${number}`;
    return { name, names: [name, label] };
  };
}

function contextAt(root: StoredActor, path: ActorPath | null): unknown {
  const step = (actor: StoredActor | undefined, id: string) => actor?.children?.[id]?.snapshot;
  return path?.reduce(step, root)?.context;
}

/**
 * A pending action may store its own `copy` of the context. Returns whether the repair, which
 * changes the context from `was` to `is`, can update that copy without a conflict. In each field
 * that changes, the copy must have either the old or the new value.
 */
function canFollow(copy: unknown, was: unknown, is: unknown): boolean {
  const isSame = isEqual;
  if (isSame(was, is) || isSame(copy, was) || isSame(copy, is)) return true;
  if (!isPlain(copy) || !isPlain(was) || !isPlain(is)) return false;
  return Object.keys(is).every((name) => canFollow(copy[name], was[name], is[name]));
}
