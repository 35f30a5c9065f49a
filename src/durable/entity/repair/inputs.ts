/**
 * Propagates a repair of the context to the unfinished invocations whose inputs were computed from
 * it. The record lacks the event that started an invocation, so an input cannot always be
 * recomputed. Such an invocation is in doubt until the operator names it in the repair.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AnyStateMachine } from 'xstate';
import { isPlain } from '../../../fields.ts';
import { coreOf, machineAt, statesOf } from '../../../xstate/machines.ts';
import type { StoredActor, StoredChild } from '../../record/entity-record.ts';
import type { Repair } from './request.ts';

/**
 * Why an input cannot be recomputed. `event`: its function reads the event. `differs`: the old
 * context does not reproduce the stored input. `unknown`: no single `invoke` created it. `sent`: it
 * belongs to an `askEntity` whose request has been sent. The other values are for waiting actions,
 * events and output.
 */
export type Doubt = 'event' | 'differs' | 'unknown' | 'sent' | 'computed' | 'copy' | 'type';

/** Something that a repair may affect: an invocation, a spawned actor, or a waiting value. */
export interface Work {
  /** The name of its logic, or its id if that name is ambiguous. Nested ones are `outer/name`. */
  readonly name: string;
  /** All keys of `inputs` that refer to this item. */
  readonly names: readonly string[];
  /**
   * The part of this work that the repair changes. For a child machine or a reducer it is
   * `context`, because those have already consumed their input.
   */
  readonly part: 'input' | 'context' | 'params' | 'fields' | 'output';
  readonly from: unknown;
  readonly to: unknown;
  /**
   * Whether the repair changes this work. An action also counts as changed when the context that it
   * sees changes.
   */
  readonly isChanged: boolean;
  /** Why the new value is uncertain. Null if it is certain, or if the operator has decided it. */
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
 * The operator's decisions. `number` is a fresh value of the record's counter, which is appended to
 * each idempotency key in `newKeys`.
 */
export interface Decisions extends Pick<Repair, 'inputs' | 'newKeys'> {
  readonly number: number;
}

/** Replaces the actor's context, and updates its children from that and from the decisions. */
export function withContext(
  actor: StoredActor,
  context: unknown,
  machine: AnyStateMachine | null,
  decisions: Decisions,
  prefix = '',
): { readonly actor: StoredActor; readonly work: readonly Work[] } {
  if (actor.children === undefined) return { actor: { ...actor, context }, work: [] };
  const { inputs } = decisions;
  const all = Object.entries(actor.children);
  const uses = new Map<string, number>();
  for (const word of all.flatMap(([id, { src }]) => [...new Set([id, src])])) {
    uses.set(word, (uses.get(word) ?? 0) + 1);
  }
  const isChanged = !isDeepStrictEqual(actor.context, context);
  const work: Work[] = [];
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
    // An `askEntity` whose request was already sent cannot change its input under its old
    // idempotency key, because it would get the reply to the old input.
    const { asked, ...unasked } = snapshot;
    const isSent = asked !== undefined && !key?.isNew;
    const to =
      given === undefined ? made.value : decided(isSent ? from : made.value, inputs[given]);
    const doubt = given === undefined ? made.doubt : null;
    if (isSent) {
      const isKept = doubt === null && isDeepStrictEqual(from, to);
      const open = isKept ? null : 'sent';
      work.push({ name, names, part, from, to: from, isChanged: false, doubt: open, key });
      return [id, child];
    }
    work.push({ name, names, part, from, to, isChanged: !isDeepStrictEqual(from, to), doubt, key });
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
): Work['key'] {
  if (key === undefined) return null;
  const isNew = names.some((name) => newKeys.includes(name));
  return { value: isNew ? `${key}-${number}` : key, isNew };
}

/** Merges objects recursively. Any other value replaces the current one. */
export function merged(present: unknown, change: unknown): unknown {
  if (!isPlain(present) || !isPlain(change)) return change;
  const changed = Object.entries(change).map(([name, part]) => [name, merged(present[name], part)]);
  return { ...present, ...Object.fromEntries(changed) };
}

/** Applies the operator's change. `{}` confirms any input unchanged, even a non-object. */
export function decided(input: unknown, change: unknown): unknown {
  return isDeepStrictEqual(change, {}) ? input : merged(input, change);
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
    // For invoked code, the old context must reproduce the stored input. A child machine has no
    // stored input, so its context is known to be valid only if the input does not change.
    const isSure = isDeepStrictEqual(was, isCode ? value : is);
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
 * A three-way merge: the parts of `stored` that equal the old value `was` take the new one, `is`.
 */
export function followed(stored: unknown, was: unknown, is: unknown): unknown {
  if (isDeepStrictEqual(stored, was)) return is;
  if (isDeepStrictEqual(was, is)) return stored;
  if (!isPlain(stored) || !isPlain(was) || !isPlain(is)) return stored;
  const parts = Object.keys({ ...stored, ...is }).map((name) => [
    name,
    followed(stored[name], was[name], is[name]),
  ]);
  return Object.fromEntries(parts.filter(([, part]) => part !== undefined));
}
