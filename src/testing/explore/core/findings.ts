/**
 * Collects the states and transitions that the runs of a search have reached, and the problems that
 * violate no invariant, such as halts and dead letters.
 */
import { enqueueActions } from 'xstate';
import { fieldsOf } from '../../../fields.ts';
import type { StateNode } from '../../../xstate/machines.ts';
import { formatEvent } from './format.ts';
import type { ExploreResult } from './scenario.ts';

type Transition = NonNullable<StateNode['always']>[number];

export class Findings {
  /** For each kind, the first invariant that has read one of its expired entities. */
  readonly expiredReads = new Map<string, string>();
  readonly #states = new Set<string>();
  readonly #transitions = new Map<Transition, string>();
  /** The first error with which each entity has halted in each state. */
  readonly #halts = new Map<string, string>();
  readonly #deadLetters = new Set<string>();
  /** For each action with `when`, whether that condition has held in some run. */
  readonly #conditions = new Map<string, boolean>();

  /**
   * Adds actions to a state that report when it is entered and when its transitions are taken. This
   * mutates `state`, so it must belong to a copy of the user's machine.
   */
  watch(name: string, state: StateNode): void {
    if (state.parent && state.type !== 'history') {
      this.#states.add(name);
      // Unlike the stored state, an entry action also reveals a state that is entered and left
      // within one write.
      state.entry.push(enqueueActions(() => void this.#states.delete(name)));
    }
    for (const transition of [...state.transitions.values(), state.always ?? []].flat()) {
      // Skip a transition without a target or actions, because adding an action would change the
      // result of `can()`.
      if (transition.target === undefined && transition.actions.length === 0) continue;
      this.#transitions.set(transition, `${name}: ${describe(transition)}`);
      // The array may be that of the user's config, so it is replaced and not changed.
      const report = enqueueActions(() => void this.#transitions.delete(transition));
      transition.actions = [...transition.actions, report];
    }
  }

  halted(where: string, error: string): void {
    if (!this.#halts.has(where)) this.#halts.set(where, error);
  }

  deadLetter(entity: string, event: string, reason: string): void {
    this.#deadLetters.add(`${entity}: ${event} (${reason})`);
  }

  readExpired(kind: string, invariant: string): void {
    if (!this.expiredReads.has(kind)) this.expiredReads.set(kind, invariant);
  }

  condition(action: string, holds: boolean): void {
    if (!this.#conditions.get(action)) this.#conditions.set(action, holds);
  }

  /** An action whose `when` was false in every run. */
  get neverReady(): string | undefined {
    return [...this.#conditions].find(([, hasHeld]) => !hasHeld)?.[0];
  }

  get lists(): Pick<ExploreResult, 'unreached' | 'unreachedTransitions' | 'halts' | 'deadLetters'> {
    return {
      unreached: [...this.#states],
      unreachedTransitions: [...this.#transitions.values()],
      halts: [...this.#halts].map(([where, error]) => `${where}: ${error}`).sort(),
      deadLetters: [...this.#deadLetters].sort(),
    };
  }
}

/** Formats a transition, for example as `onError [isDefiniteFailure] -> cancelled`. */
function describe({ eventType, guard, target = [] }: Transition): string {
  const name = typeof guard === 'function' ? guard.name : (fieldsOf(guard).type ?? guard);
  const targets = target.map(({ path }) => path.join('.')).join(', ');
  return [
    eventType === '' ? 'always' : formatEvent(eventType),
    ...(guard === undefined ? [] : [`[${name || 'guard'}]`]),
    ...(targets === '' ? [] : [`-> ${targets}`]),
  ].join(' ');
}
