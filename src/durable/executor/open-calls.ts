/** The steps and promises of a restored machine that may have had an effect. */
import type { AnyActorRef } from 'xstate';
import type { StoredStep } from '../record/entity-record.ts';
import type { HaltedCall } from '../record/halted-calls.ts';
import type { ActorTree } from './actor-tree.ts';
import { isInvokedPromise } from './logic/invoked-logic.ts';
import { hasUnknownOutcome, keptOutputOf } from './logic/step-logic.ts';

/** Created before a resolution, it compares the calls of a halted entity with those after it. */
export class OpenCalls {
  readonly #tree: ActorTree;
  readonly #known: readonly HaltedCall[];
  readonly #restored: ReadonlySet<AnyActorRef>;

  constructor(tree: ActorTree, known: readonly HaltedCall[] = []) {
    this.#tree = tree;
    this.#known = known;
    this.#restored = new Set(tree.running(isCall));
  }

  /**
   * `unknown` has the paths of the remaining calls whose outcome is unknown. `calls` is the list
   * for the envelope, in case the entity stays halted.
   */
  remaining(): { readonly unknown: readonly string[]; readonly calls: readonly HaltedCall[] } {
    const unknown: string[] = [];
    const calls: HaltedCall[] = [];
    for (const actor of this.#tree.running(isCall)) {
      const path = this.#tree.pathOf(actor)?.join('/') ?? '';
      const step: StoredStep | undefined = actor.getSnapshot().step;
      if (!this.#restored.has(actor)) {
        // The record of a step says that it has not started, and that of a promise does not.
        if (step === undefined) calls.push({ path, error: null });
        continue;
      }
      if (keptOutputOf(actor)) continue;
      const known = this.#known.find((call) => call.path === path);
      if (known) calls.push(known);
      if (known?.error !== null && (!step || hasUnknownOutcome(step))) unknown.push(path);
    }
    return { unknown, calls };
  }
}

function isCall(actor: AnyActorRef): boolean {
  return 'step' in actor.getSnapshot() || isInvokedPromise(actor);
}
