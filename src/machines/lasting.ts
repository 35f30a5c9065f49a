import type { AnyActorRef } from 'xstate';

/**
 * Creates entry and exit actions for an effect that lasts while a state is active, or until the
 * actor ends. An invoked actor would read better, but takes a quarter of the charts' time with a
 * hundred peers.
 */
export function lasting<Args extends { readonly self: AnyActorRef }>(
  begin: (args: Args) => (() => void) | undefined,
) {
  const ends = new WeakMap<AnyActorRef, () => void>();
  const end = ({ self }: Pick<Args, 'self'>) => {
    ends.get(self)?.();
    ends.delete(self);
  };
  return {
    begin: (args: Args) => {
      const undo = begin(args);
      const subscription = args.self.subscribe({ complete: () => end(args) });
      ends.set(args.self, () => {
        subscription.unsubscribe();
        undo?.();
      });
    },
    end,
  };
}
