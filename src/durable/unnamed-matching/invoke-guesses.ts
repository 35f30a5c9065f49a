/**
 * Guesses from the input of a stored child actor which `invoke` it belongs to. This is needed when
 * a changed machine invokes the same actor in several places without ids. The old machine is not
 * stored, but the child's input is, and it often matches only one `invoke`.
 *
 * These heuristics are kept because existing applications rely on them. Do not extend them:
 * applications that need reliable matching should give each `invoke` an id.
 */

import { isEqual } from '../../codec/visible.ts';
import { fieldsOf } from '../../fields.ts';
import { namesInvoke, type StateNode } from '../../xstate/machines.ts';
import type { StoredActor } from '../record/entity-record.ts';

type Definition = StateNode['invoke'][number];

/** An `invoke` of the current chart. */
interface Slot {
  readonly definition: Definition;
  readonly node: StateNode;
  readonly index: number;
}

interface Child {
  readonly id: string;
  readonly snapshot: StoredActor;
  /** The state that the child's generated id names. Null if the id is not generated. */
  readonly byId: { readonly node: StateNode | undefined } | null;
}

/**
 * Pairs stored children with `invoke` entries, where all belong to one state and have the same
 * `src`. By default the first child gets the first entry, and so on. But a new version may have
 * reordered the entries, so a child whose stored input equals the constant `input` of an entry gets
 * that entry, whatever its position.
 */
export function pairsInOrder<TChild extends Child, TSlot extends Slot>(
  duplicates: readonly TChild[],
  slots: readonly TSlot[],
): ReadonlyMap<TChild, TSlot> {
  const pairs = new Map<TChild, TSlot>();
  const free = new Set(slots);
  const pair = (duplicate: TChild, slot: TSlot | undefined) => {
    if (slot && free.delete(slot)) pairs.set(duplicate, slot);
  };
  const suits = ({ snapshot }: TChild, slot: TSlot | undefined) =>
    slot && givesInput(slot.definition, snapshot);
  for (const [at, duplicate] of duplicates.entries()) {
    if (suits(duplicate, slots[at])) pair(duplicate, slots[at]);
  }
  // Next, handle reordered `invoke` entries. If the entry at a child's position has a constant
  // `input` that differs from the child's, look for the entry whose `input` is equal. Input
  // functions are not called here, so a child whose position has one is paired by order below.
  for (const moved of duplicates.filter((each, at) => suits(each, slots[at]) === false)) {
    const [only, ...others] = [...free].filter((slot) => suits(moved, slot));
    if (others.length === 0) pair(moved, only);
  }
  for (const rest of duplicates.filter((each) => !pairs.has(each))) pair(rest, [...free][0]);
  return pairs;
}

/**
 * Whether two of the paired `invoke` entries each compute the stored input of the other's child,
 * and not that of their own. Entries that handle no result can be exchanged without harm.
 */
export function areExchanged(
  pairs: ReadonlyMap<Child, Slot>,
  state: Pick<StoredActor, 'context'>,
): boolean {
  const handles = ({ definition }: Slot) =>
    ['onDone', 'onError', 'onSnapshot'].some((handler) => fieldsOf(definition)[handler]);
  if (![...pairs.values()].some(handles)) return false;
  const fits = (child: Child, slot: Slot) => givesInput(slot.definition, child.snapshot, state);
  const misplaced = [...pairs].filter(([child, slot]) => fits(child, slot) === false);
  return misplaced.some(([one, first]) =>
    misplaced.some(([other, second]) => one !== other && fits(one, second) && fits(other, first)),
  );
}

/** A running child, the `invoke` that it was matched to, and the evidence for that match. */
interface Match {
  readonly child: Child;
  readonly slot: Slot;
  /** Every `invoke` of the child's actor in the current chart. */
  readonly all: readonly Slot[];
  /** The `invoke` of each child of the machine, including this one. */
  readonly matches: ReadonlyMap<Child, Slot>;
  /** Whether the child's id or state is the same as before. */
  readonly hasStayed: boolean;
  /** Whether a migration leads to the state of `slot`. */
  readonly isLedTo: () => boolean;
  /** The argument for `input` functions. Without it, only constant inputs are compared. */
  readonly state: Pick<StoredActor, 'context'> | undefined;
}

/**
 * Finds another `invoke` to which a matched child may belong. A mistake is possible when the
 * machine invokes the same actor in several states, because a new version may have moved that work
 * from one state to another.
 *
 * The check compares the child's stored input with the `input` of each `invoke` of that actor:
 * - If the child's id or a migration names the state of `slot`, the match is probably right. There
 *   is a rival only if the input fits another `invoke` and not `slot`.
 * - Otherwise the match is a guess. It passes only if the input fits `slot` and no other `invoke`.
 *
 * In an unchanged machine the ids match, so ordinary loads find no rival.
 */
export function rivalOf(match: Match): { readonly rival: Slot; readonly isSure: boolean } | null {
  const { child, all, hasStayed, state } = match;
  const { snapshot } = child;
  const { definition, node, index } = match.slot;
  if (all.length < 2 || (state === undefined && !hasFixedInput(definition))) return null;
  const isOwn = givesInput(definition, snapshot, state);
  // A child whose id or state is unchanged (`hasStayed`) belongs to this `invoke` if their inputs
  // are equal (`isOwn`). It is also accepted if it has no stored input, since the new version may
  // have added an `input`.
  if (hasStayed && (isOwn || snapshot.input === undefined)) return null;
  const served = [...match.matches]
    .filter(([other, at]) => other === child || givesInput(at.definition, other.snapshot, state))
    .map(([, at]) => at.definition);
  // Collect the other `invoke` entries to which the child might belong. Skip those in the child's
  // own state that have no id, because pairing them by order already causes a warning.
  const isDuplicate = (other: Slot) =>
    other.node === node && child.byId?.node === node && !namesInvoke(node, other.index);
  const candidates = all.filter((each) => !served.includes(each.definition) && !isDuplicate(each));
  const likely = candidates.filter((each) => givesInput(each.definition, snapshot, state));
  const hasWord = hasStayed || match.isLedTo();
  const matchesHere = hasWord ? isOwn || likely.length === 0 : isOwn && likely.length === 0;
  const rival = likely[0] ?? candidates[0];
  if (matchesHere || rival === undefined) return null;
  // `isSure` is true only if the child's input proves that it belongs to another `invoke`. The
  // proof must be stronger if the child's id or state is unchanged (`hasStayed`):
  // - Both `invoke` entries must have a constant `input`. An input function may return a different
  //   value than it did when the child started.
  // - The child's id must not be the explicit `id` of the matched `invoke`.
  const isSure = hasStayed
    ? likely.some((each) => hasFixedInput(each.definition)) &&
      hasFixedInput(definition) &&
      !(namesInvoke(node, index) && String(definition.id) === child.id)
    : isOwn === false && likely.length > 0;
  return { rival, isSure };
}

/** Whether the input is a constant, and so is the same each time its state is entered. */
function hasFixedInput({ input }: Definition): boolean {
  return typeof input !== 'function';
}

/**
 * Whether the `input` of this `invoke` equals the stored input of the running actor; null if that
 * cannot be determined. If `input` is a function, it is called with `state.context`, the context of
 * the parent machine. Without `state`, the result for a function is null.
 */
function givesInput(
  { input }: Definition,
  actor: StoredActor,
  state?: Pick<StoredActor, 'context'>,
): boolean | null {
  // Only a promise, callback, observable or step has its input stored, and only while it runs.
  // These actors can be recognised by the idempotency `key` in their snapshot.
  if (actor.status !== 'active' || actor.key === undefined) return null;
  if (typeof input !== 'function') return isEqual(input, actor.input);
  if (state === undefined) return null;
  // Call the input function with the stored context. Its original arguments `event` and `self` are
  // not stored, so pass getters that throw. If the function reads either, return null (unknown).
  const unknown = { get: unknowable };
  const args = Object.defineProperties({ ...state }, { event: unknown, self: unknown });
  try {
    return isEqual(Reflect.apply(input, undefined, [args]), actor.input);
  } catch {
    return null;
  }
}

function unknowable(): never {
  throw new Error('only the context is stored');
}
