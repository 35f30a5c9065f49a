/**
 * Chooses the async context, which holds the stores of `AsyncLocalStorage`, in which code runs.
 * Servers keep the user of a request there, and chartmesh handles many requests in one batch. So
 * every call of the application's code must go through one of the three functions below that run
 * it. With each of them, a context that the code enters with `enterWith` ends when the call
 * returns. `docs/reference/contexts.md` says which applies where.
 */
import { AsyncResource } from 'node:async_hooks';

/** Runs code in a context that was chosen earlier. Each call starts from that same context. */
export type InContext = <T>(run: () => T) => T;

/** A resource takes the context in which it is created. */
const createResource = () => new AsyncResource('CHARTMESH');

const none = createResource();
// Clear inherited contexts, since a program may import this package while it serves a request.
// Node.js copies them into properties with symbol keys. Its other symbol properties hold numbers.
for (const key of Object.getOwnPropertySymbols(none)) {
  if (typeof Reflect.get(none, key) !== 'number') Reflect.set(none, key, undefined);
}

/**
 * Calls a function without any context, to start a timer or a link. The function must not run the
 * application's code: on Node.js 20, `enterWith` would change this shared context permanently.
 */
export function withoutContext<TArgs extends readonly unknown[], TResult>(
  start: (...args: TArgs) => TResult,
  ...args: TArgs
): TResult {
  return none.runInAsyncScope(start, undefined, ...args);
}

/** Runs code without any context, as for a message, or for a loop that serves many callers. */
export function runWithoutContext<T>(run: () => T): T {
  return none.runInAsyncScope(createResource).runInAsyncScope(run);
}

/** Runs code in the present context, as for a report about what the present code has done. */
export function runContained<T>(run: () => T): T {
  return createResource().runInAsyncScope(run);
}

/** Keeps the present context, for code of this caller that a shared task runs later. */
export function keepContext(): InContext {
  const kept = createResource();
  // Each call gets a resource of its own, because `enterWith` changes a resource on Node.js 20.
  return (run) => kept.runInAsyncScope(createResource).runInAsyncScope(run);
}
