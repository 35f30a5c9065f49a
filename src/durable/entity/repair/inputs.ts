/**
 * When a repair changes the context, this module updates the inputs that unfinished invocations
 * computed from it. An input may also depend on the event that started the invocation, which is not
 * stored. Such an input cannot be recomputed, so the repair's plan flags it (see `Doubt`), and the
 * operator must confirm or correct it.
 */
import type { AnyStateMachine } from 'xstate';
import { isEqual } from '../../../codec/visible.ts';
import { isPlain } from '../../../fields.ts';
import { coreOf, machineAt, statesOf } from '../../../xstate/machines.ts';
import type { StoredActor, StoredChild } from '../../record/entity-record.ts';
import type { Repair } from '../requests/repair-request.ts';

/**
 * Why a repair cannot work out a new value by itself, so that the operator must decide.
 *
 * - `event`: the child's input function reads the event, which is not stored.
 * - `differs`: running the input function does not confirm the stored value.
 * - `unknown`: the child was spawned, or several `invoke`s could have created it.
 * - `sent`: the child is an `askEntity` whose request has been sent.
 * - `computed`: an action's params, an event or the output may come from the old context.
 * - `copy`: a pending action's own copy of the context conflicts with the repair.
 * - `type`: the operator's change would alter the type of an event.
 */
export type Doubt = 'event' | 'differs' | 'unknown' | 'sent' | 'computed' | 'copy' | 'type';

/**
 * One item of unfinished work that a repair may affect: an invocation, a spawned actor, a pending
 * action, an undelivered event or the entity's output.
 */
export interface RepairItem {
  /**
   * The item's name in the repair plan. For an actor it is the name of its logic, or its id if
   * several actors share that logic. The child of a child machine is named `outer/name`.
   */
  readonly name: string;
  /** The names by which the operator may refer to this item in `Repair.inputs`. */
  readonly names: readonly string[];
  /**
   * Which value of the item the repair changes, such as an action's `params` or an event's
   * `fields`. A child machine or `fromTransition` actor does not store its input, so the repair
   * changes its `context` instead.
   */
  readonly part: 'input' | 'context' | 'params' | 'fields' | 'output';
  readonly from: unknown;
  readonly to: unknown;
  /**
   * Whether the repair changes this work. An action also counts as changed when the context that it
   * sees changes.
   */
  readonly isChanged: boolean;
  /**
   * Why the repair cannot compute the new value (`to`) reliably, so that the operator must confirm
   * or correct it. Null if the value is reliable, or if the operator has already done so.
   */
  readonly doubt: Doubt | null;
  /** The idempotency key. Only invoked code and actions have one; null for the rest. */
  readonly key: { readonly value: string; readonly isNew: boolean } | null;
  /** The event that triggered an action. */
  readonly event?: unknown;
  /** When a delayed event is due, in milliseconds since 1970. */
  readonly due?: number | undefined;
  /** The reference or path of the actor that an event is sent to. A repair never changes it. */
  readonly receiver?: unknown;
}

/**
 * The operator's decisions about unfinished work. Each item that `newKeys` names gets a new
 * idempotency key, `<old key>-<number>`. `number` comes from a counter in the entity's record, so
 * no earlier repair has used it.
 */
export interface Decisions extends Pick<Repair, 'inputs' | 'newKeys'> {
  readonly number: number;
}

/**
 * Returns the stored actor with the new context, and with its children's inputs updated to match.
 * An input is recomputed from the context, and then changed as the operator's `decisions` say.
 * `work` describes the effect on each running child.
 */
export function withContext(
  actor: StoredActor,
  context: unknown,
  machine: AnyStateMachine | null,
  decisions: Decisions,
  prefix = '',
): { readonly actor: StoredActor; readonly work: readonly RepairItem[] } {
  if (actor.children === undefined) return { actor: { ...actor, context }, work: [] };
  const { inputs } = decisions;
  const all = Object.entries(actor.children);
  const uses = new Map<string, number>();
  for (const word of all.flatMap(([id, { src }]) => [...new Set([id, src])])) {
    uses.set(word, (uses.get(word) ?? 0) + 1);
  }
  const isChanged = !isEqual(actor.context, context);
  const work: RepairItem[] = [];
  const children = all.map(([id, child]) => {
    const { snapshot, src } = child;
    if (snapshot.status !== 'active') return [id, child];
    const part = snapshot.key === undefined ? 'context' : 'input';
    const from = snapshot[part];
    const made = isChanged
      ? recomputeInput(child, inputsOf(machine, id, src), actor.context, context)
      : { value: from, doubt: null };
    const names = [prefix + id, prefix + src];
    const name = prefix + (uses.get(src) === 1 ? src : id);
    const given = names.find((each) => Object.hasOwn(inputs, each));
    const key = keyOf(snapshot, names, decisions);
    // Do not change the input of an `askEntity` that has sent its request, unless the repair also
    // gives it a new idempotency key. Under the old key, the request would count as a duplicate,
    // and get the reply that was computed for the old input.
    const { asked, ...unasked } = snapshot;
    const isSent = asked !== undefined && !key?.isNew;
    const to =
      given === undefined ? made.value : decided(isSent ? from : made.value, inputs[given]);
    const doubt = given === undefined ? made.doubt : null;
    if (isSent) {
      const isKept = doubt === null && isEqual(from, to);
      const open = isKept ? null : 'sent';
      work.push({ name, names, part, from, to: from, isChanged: false, doubt: open, key });
      return [id, child];
    }
    work.push({ name, names, part, from, to, isChanged: !isEqual(from, to), doubt, key });
    if (key) return [id, { ...child, snapshot: { ...unasked, input: to, key: key.value } }];
    const inner = withContext(
      snapshot,
      to,
      machine && machineAt(machine, [src]),
      decisions,
      `${name}/`,
    );
    for (const each of inner.work) work.push(each);
    return [id, { ...child, snapshot: inner.actor }];
  });
  return { actor: { ...actor, context, children: Object.fromEntries(children) }, work };
}

export function keyOf(
  { key }: Pick<StoredActor, 'key'>,
  names: readonly string[],
  { newKeys, number }: Decisions,
): RepairItem['key'] {
  if (key === undefined) return null;
  const isNew = names.some((name) => newKeys.includes(name));
  return { value: isNew ? `${key}-${number}` : key, isNew };
}

/** Merges `change` into `present`, recursively. Unless both are plain objects, `change` wins. */
export function merged(present: unknown, change: unknown): unknown {
  if (!isPlain(present) || !isPlain(change)) return change;
  const changed = Object.entries(change).map(([name, part]) => [name, merged(present[name], part)]);
  return { ...present, ...Object.fromEntries(changed) };
}

/**
 * Merges the change that an operator gave to `repair` into an input. The change `{}` means "keep
 * this input", and works even if the input is not an object.
 */
export function decided(input: unknown, change: unknown): unknown {
  return isEqual(change, {}) ? input : merged(input, change);
}

/** The `input` of each `invoke` that may have started the child. A spawned child has none. */
function inputsOf(machine: AnyStateMachine | null, id: string, src: string): readonly unknown[] {
  const invokes = machine ? statesOf(coreOf(machine).root).flatMap(([, node]) => node.invoke) : [];
  const candidates = invokes.filter((each) => each.id === id && each.src === src);
  return [...new Set(candidates.map(({ input }) => input))];
}

function recomputeInput(
  { snapshot }: StoredChild,
  inputs: readonly unknown[],
  oldContext: unknown,
  newContext: unknown,
): { readonly value: unknown; readonly doubt: Doubt | null } {
  const isCode = snapshot.key !== undefined;
  const value = isCode ? snapshot.input : snapshot.context;
  const [inputOf] = inputs;
  if (inputs.length !== 1) return { value, doubt: value === undefined ? null : 'unknown' };
  if (typeof inputOf !== 'function') return { value, doubt: null };
  let readsEvent = false;
  const inputFor = (context: unknown): unknown =>
    inputOf({
      context,
      get event() {
        readsEvent = true;
        return {};
      },
    });
  try {
    const [was, is] = [inputFor(oldContext), inputFor(newContext)];
    // `was` and `is` are the inputs for the old and the new context. The operator need not confirm
    // the result in these cases:
    // - A promise or a step (`isCode`) gets the new input, and `was` equals its stored input.
    // - A child machine is left as it is, and `was` equals `is`.
    const isSure = isEqual(was, isCode ? value : is);
    const doubt = isSure ? null : 'differs';
    return {
      value: isCode ? followed(value, was, is) : value,
      doubt: readsEvent ? 'event' : doubt,
    };
  } catch {
    return { value, doubt: readsEvent ? 'event' : 'differs' };
  }
}

/**
 * A three-way merge that applies the change from `was` to `is` to the value `stored`. Each field of
 * `stored` that still has its value from `was` gets the value from `is`. Other fields stay.
 */
export function followed(stored: unknown, was: unknown, is: unknown): unknown {
  if (isEqual(stored, was)) return is;
  if (isEqual(was, is)) return stored;
  if (!isPlain(stored) || !isPlain(was) || !isPlain(is)) return stored;
  const parts = Object.keys({ ...stored, ...is }).map((name) => [
    name,
    followed(stored[name], was[name], is[name]),
  ]);
  return Object.fromEntries(parts.filter(([, part]) => part !== undefined));
}
