/** The steps and promises of a restored machine that may have had an effect. */
import type { AnyActorRef } from 'xstate';
import type { StoredStep } from '../record/entity-record.ts';
import type { HaltedCall } from '../record/halted-calls.ts';
import type { ActorTree } from './actor-tree.ts';
import { isInvokedPromise } from './logic/invoked-logic.ts';
import { hasUnknownOutcome, keptOutputOf } from './logic/step-logic.ts';

/**
 * Finds the calls of a halted entity whose outcome is still unknown after an operator's `resolve`.
 * Create it before `resolve` is applied, so that it can tell the restored calls from those that
 * start afterwards.
 */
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
   * `unknown` lists the paths of the remaining calls whose outcome is unknown. `calls` is the value
   * to store in `Envelope.haltedCalls` if the entity stays halted.
   */
  remaining(): { readonly unknown: readonly string[]; readonly calls: readonly HaltedCall[] } {
    const unknown: string[] = [];
    const calls: HaltedCall[] = [];
    for (const actor of this.#tree.running(isCall)) {
      const path = this.#tree.pathOf(actor)?.join('/') ?? '';
      const step: StoredStep | undefined = actor.getSnapshot().step;
      if (!this.#restored.has(actor)) {
        // This invocation is new, and has not run yet. A step's stored state shows that, but a
        // promise's does not. So list a promise as a call that has had no effect (`error: null`).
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
