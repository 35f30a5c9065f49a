/**
 * Identifies the actions that are written inline in a state. The name of such an action contains
 * its position and a hash of its source code. Both can change although the action does not, as in a
 * minified build. So a record also stores a signature: hashes of the parts of the code that build
 * tools keep. Another build uses it to find the action, or to report an ambiguous match.
 *
 * This heuristic is kept because existing applications rely on it. Do not extend it: applications
 * that need reliable matching should name their actions.
 */
import type { ExecutableActionObject } from 'xstate';
import { answerOf } from '../../actors/refs/reply.ts';
import { fieldsOf } from '../../fields.ts';
import type { StateNode } from '../../xstate/machines.ts';
import type { ActionSignature } from '../record/entity-record.ts';
import { sourceWords } from './source-words.ts';

export type Exec = NonNullable<ExecutableActionObject['exec']>;

/**
 * The fixed hash at the end of the stored name of every `reply()` action. For other inline actions,
 * the hash is computed from their source code. But the source of `reply()` is part of chartmesh, so
 * an upgrade would change the names. This is the value that release 0.1.0-c computed.
 */
const REPLY_HASH = '5lk8k7';

/**
 * Release 0.1.0-b stored the names of `reply()` actions with the hash `1lqko2p` at the end. This
 * function replaces that hash with `REPLY_HASH`, and returns other names unchanged.
 */
export function withCurrentReplyHash(name: string): string {
  return name.replace(/:1lqko2p$/, `:${REPLY_HASH}`);
}

export class InlineAction {
  readonly exec: Exec;
  /**
   * The end of the action's stored name: `:<state id>:<index>:<hash>`. `ActionNames` puts the
   * machine path, such as `orders/worker`, in front of it.
   */
  readonly name: string;
  readonly hash: string;
  /** What runs the action, such as `entry` or `on pay if isValid`. */
  readonly trigger: string;
  /** All inline actions of the state, including this one. */
  readonly #all: readonly InlineAction[];
  #code: Pick<ActionSignature, 'literals' | 'variables'> | undefined;
  #signature: ActionSignature | undefined;

  constructor(exec: Exec, position: string, trigger: string, all: readonly InlineAction[]) {
    this.exec = exec;
    this.hash = answerOf(exec) ? REPLY_HASH : hashOf(String(exec));
    this.name = `${position}:${this.hash}`;
    this.trigger = trigger;
    this.#all = all;
  }

  /**
   * The hashes by which another build of the machine recognises this action. They are computed on
   * first use, so that defining a kind scans no source code.
   */
  get signature(): ActionSignature {
    if (this.#signature) return this.#signature;
    const { literals, variables } = this.#hashes;
    const similar = this.#all.filter((other) => other.#hashes.literals === literals);
    this.#signature = {
      literals,
      variables,
      rank: similar.indexOf(this),
      similar: similar.length,
      isUnique: this.#all.every(({ hash, exec }) => hash !== this.hash || exec === this.exec),
    };
    return this.#signature;
  }

  /**
   * Whether the action's source code contains a property name or a string. Minifiers keep those, so
   * they can identify the action in a minified build. An action without any is identified only by
   * its trigger, such as `entry` or `on pay if isValid`.
   */
  get hasLiterals(): boolean {
    return this.#hashes.literals !== hashOf(this.trigger);
  }

  get #hashes(): Pick<ActionSignature, 'literals' | 'variables'> {
    if (this.#code) return this.#code;
    const { literals, variables } = sourceWords(String(answerOf(this.exec) ?? this.exec));
    this.#code = {
      literals: hashOf([this.trigger, ...literals].join()),
      variables: variables && hashOf(variables.join()),
    };
    return this.#code;
  }
}

/**
 * The actions of a state, each with its trigger, such as `entry` or `on pay if isValid`. An inline
 * action's index in this list is part of its stored name.
 */
export function actionsOf(state: StateNode): readonly (readonly [unknown, string])[] {
  const transitions = [...state.transitions.values(), state.always ?? [], state.initial ?? []];
  return [
    ...state.entry.map((action) => [action, 'entry'] as const),
    ...state.exit.map((action) => [action, 'exit'] as const),
    ...transitions.flat().flatMap((transition) => {
      const { eventType, guard } = fieldsOf(transition);
      // Remove the state's id from event types such as `xstate.after.1000.order.paid`. The action
      // must keep the same trigger text when a migration renames its state.
      const event = String(eventType).replace(`.${state.id}`, '');
      const guardName = typeof guard === 'string' ? guard : (fieldsOf(guard).type ?? typeof guard);
      return transition.actions.map((action) => [action, `on ${event} if ${guardName}`] as const);
    }),
  ];
}

/**
 * The inline actions of a state. XState's built-in actions, such as `assign`, are left out, because
 * they are never stored as pending actions.
 */
export function inlineActionsOf(state: StateNode): readonly InlineAction[] {
  const all: InlineAction[] = [];
  actionsOf(state).forEach(([action, trigger], index) => {
    if (!isExec(action) || 'resolve' in action) return;
    all.push(new InlineAction(action, `:${state.id}:${index}`, trigger, all));
  });
  return all;
}

export function isExec(action: unknown): action is Exec {
  return typeof action === 'function';
}

export interface InlineMatch {
  readonly action: InlineAction;
  /**
   * True if the action was matched only by its position among the state's actions. The match is
   * then wrong if a new version has put a different action in that position.
   */
  readonly isByPosition: boolean;
}

/**
 * Finds a stored action among the inline actions of its state. Returns `ambiguous` if a similar
 * action exists but may be a different one, and undefined if there is none.
 */
export function matchInline(
  actions: readonly InlineAction[],
  name: string,
  stored: ActionSignature,
): InlineMatch | 'ambiguous' | undefined {
  const exact = actions.find((action) => action.name === name);
  if (exact?.signature.isUnique && stored.isUnique) {
    // An action with the stored name exists, but it may be a different one. The name contains a
    // hash of the source code, and all closures from one factory function have the same source. So
    // also compare the hash `literals`, which includes the transition's event and guard.
    //
    // Skip that comparison for `reply()` actions. Their `literals` also includes the code that
    // computes the reply, and a deploy may change that code.
    const isSame = exact.signature.literals === stored.literals || exact.hash === REPLY_HASH;
    return isSame ? { action: exact, isByPosition: false } : 'ambiguous';
  }
  const candidates = actions.filter(
    ({ signature: { literals, variables } }) =>
      literals === stored.literals &&
      (variables === null || stored.variables === null || variables === stored.variables),
  );
  if (candidates.length === 0) return undefined;
  const action = candidates.find(
    ({ signature }) => signature.similar === stored.similar && signature.rank === stored.rank,
  );
  if (action === undefined) return 'ambiguous';
  if (candidates.some(({ exec }) => exec !== action.exec)) {
    // Several different functions match the stored hashes, for example because one factory function
    // has created them. Only their order tells them apart, so accept the match only if the source
    // code is unchanged.
    return name.endsWith(`:${action.hash}`) ? { action, isByPosition: true } : 'ambiguous';
  }
  const isMinified = stored.variables === null || action.signature.variables === null;
  return { action, isByPosition: isMinified && !action.hasLiterals };
}

/** Hashes source code. Stored action names contain this hash, so it must never change. */
function hashOf(text: string): string {
  let sum = 7;
  for (const char of text) sum = (Math.imul(sum, 31) + (char.codePointAt(0) ?? 0)) | 0;
  return (sum >>> 0).toString(36);
}
