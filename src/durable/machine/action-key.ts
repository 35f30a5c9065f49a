/** Extends XState's types with `key`, the idempotency key that entities pass to each action. */
import type { EventObject, MachineContext } from 'xstate';

declare module 'xstate' {
  interface ActionArgs<
    TContext extends MachineContext,
    TExpressionEvent extends EventObject,
    TEvent extends EventObject,
  > {
    /**
     * The action's idempotency key, which stays the same when a crash makes the action run again.
     * The key is undefined outside entities, and in the callbacks of `assign`, `sendTo` and
     * XState's other action creators.
     */
    readonly key?: string;
  }
}
