/** Entities pass a `key` to each action, of which the types of XState know nothing. */
import type { EventObject, MachineContext } from 'xstate';

declare module 'xstate' {
  interface ActionArgs<
    TContext extends MachineContext,
    TExpressionEvent extends EventObject,
    TEvent extends EventObject,
  > {
    /**
     * Stays the same when a crash makes the action of an entity run again. It is missing outside of
     * entities, and in the functions of `assign`, `sendTo` and other creators of XState.
     */
    readonly key?: string;
  }
}
