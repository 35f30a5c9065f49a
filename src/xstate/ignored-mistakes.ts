/**
 * Observes two mistakes that XState accepts without leaving a trace in the transition: a guard that
 * returns a promise, and a delay with an unknown name inside `enqueueActions`.
 *
 * XState offers no hook for either. So the guards and the `resolve` function of `enqueueActions`
 * are replaced by observers while a transition is computed, and restored afterwards. The observers
 * pass on the same arguments and results, and the machine is unchanged between transitions.
 */
import type { AnyStateMachine } from 'xstate';
import { fieldsOf } from '../fields.ts';
import { delayNameOf } from './actions.ts';
import { coreOf, statesOf } from './machines.ts';

export type IgnoredMistake =
  /** A guard of `setup` has returned a promise. */
  | { readonly type: 'guard'; readonly name: string }
  /** An inline guard has returned a promise. `state` is a path such as `.paying.card`. */
  | { readonly type: 'inline_guard'; readonly state: string }
  | { readonly type: 'delay'; readonly name: string };

type Callable = (...args: unknown[]) => unknown;

/** A property that holds `observer` in place of `original` during a transition. */
interface Slot {
  readonly holder: object;
  readonly key: string | number;
  readonly original: unknown;
  readonly observer: unknown;
}

/** Every transition is observed until a machine has made this many. */
const FIRST_TRANSITIONS = 1_000;
/**
 * Replacing a function costs about 0.3 µs. So later transitions of a large machine are sampled,
 * such that about this many functions are replaced for each transition on average.
 */
const SLOTS_PER_TRANSITION = 16;

export class MistakeWatch {
  #transitions = 0;
  readonly #slots: Slot[] = [];
  /** The listener of the transition that is being computed, if there is one. */
  #report: ((mistake: IgnoredMistake) => void) | null = null;

  constructor(machine: AnyStateMachine) {
    const { root, implementations } = coreOf(machine);
    const { guards, actions } = implementations;
    for (const name of Object.keys(guards)) this.#addGuard(guards, name, { type: 'guard', name });
    const used = new Set<unknown>(Object.keys(actions).map((name) => storedIn(actions, name)));
    for (const [state, { transitions, always = [], entry, exit }] of statesOf(root)) {
      const all = [...transitions.values(), always].flat();
      for (const each of all) this.#addGuard(each, 'guard', { type: 'inline_guard', state });
      for (const action of [entry, exit, ...all.map((each) => each.actions)].flat())
        used.add(action);
    }
    for (const action of used) {
      if (!isEnqueue(action)) continue;
      const observer = this.#observedResolve(action.resolve);
      this.#slots.push({ holder: action, key: 'resolve', original: action.resolve, observer });
    }
  }

  /** Runs `compute`, which must be synchronous, and reports the mistakes that it runs into. */
  during<T>(compute: () => T, report: (mistake: IgnoredMistake) => void): T {
    // A machine that spawns itself computes the child's first transition within its own.
    if (this.#slots.length === 0 || this.#report !== null) return compute();
    this.#transitions += 1;
    const interval = Math.ceil(this.#slots.length / SLOTS_PER_TRANSITION);
    if (this.#transitions > FIRST_TRANSITIONS && this.#transitions % interval !== 0)
      return compute();
    this.#report = report;
    // Leave a property alone if the program has replaced it, as a test does with a mock.
    for (const { holder, key, original, observer } of this.#slots) {
      if (Reflect.get(holder, key) === original) Reflect.set(holder, key, observer);
    }
    try {
      return compute();
    } finally {
      this.#report = null;
      for (const { holder, key, original, observer } of this.#slots) {
        if (Reflect.get(holder, key) === observer) Reflect.set(holder, key, original);
      }
    }
  }

  #addGuard(holder: object, key: string | number, mistake: IgnoredMistake): void {
    const original = storedIn(holder, key);
    if (!isCallable(original)) return;
    if ('check' in original) {
      // This is one of XState's own guards. `and`, `or` and `not` have operands.
      const operands: unknown = Reflect.get(original, 'guards');
      if (!Array.isArray(operands)) return;
      for (const index of operands.keys()) this.#addGuard(operands, index, mistake);
      return;
    }
    // Skip an async function, which is already reported when a node begins to serve the kind.
    if (Object.prototype.toString.call(original) === '[object AsyncFunction]') return;
    const observer = (...args: unknown[]) => {
      const result = original(...args);
      if (typeof result === 'object' && result !== null && isThenable(result))
        this.#report?.(mistake);
      return result;
    };
    // Inspectors read the name of a guard during the transition.
    Object.defineProperty(observer, 'name', { value: original.name });
    this.#slots.push({ holder, key, original, observer });
  }

  /** `resolve` returns the snapshot, the action's parameters, and the enqueued actions. */
  #observedResolve(resolve: Callable): Callable {
    return (...args) => {
      const result = resolve(...args);
      if (!Array.isArray(result) || !Array.isArray(result[2])) return result;
      const [snapshot, params, actions] = result;
      // Machines may share an action, so take the delays of the one that is running it.
      const { delays } = snapshot.machine.implementations;
      return [snapshot, params, actions.map((each: unknown) => this.#observedAction(each, delays))];
    };
  }

  #observedAction(action: unknown, delays: object): unknown {
    const name = delayNameOf(action);
    if (name !== null && !(name in delays)) this.#report?.({ type: 'delay', name });
    if (!isEnqueue(action)) return action;
    // A nested `enqueueActions` is known only now. XState reads its properties, and never calls it.
    return Object.assign(() => {}, action, { resolve: this.#observedResolve(action.resolve) });
  }
}

/** The value of a data property. A getter is not called, since it is the program's own code. */
function storedIn(holder: object, key: string | number): unknown {
  return Object.getOwnPropertyDescriptor(holder, key)?.value;
}

function isCallable(value: unknown): value is Callable {
  return typeof value === 'function';
}

function isThenable(value: object): boolean {
  return 'then' in value && isCallable(value.then);
}

function isEnqueue(action: unknown): action is { readonly resolve: Callable } {
  const { type, resolve } = fieldsOf(action);
  return type === 'xstate.enqueueActions' && isCallable(resolve);
}
