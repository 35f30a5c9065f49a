/**
 * Chooses the async context, which holds the stores of `AsyncLocalStorage`, in which code runs.
 * Servers keep the user of a request there, and chartmesh handles many requests in one batch. So
 * every call of the application's code must go through one of the three functions below. With
 * each of them, a context that the code enters with `enterWith` ends when the call returns.
 * `docs/reference/contexts.md` says which applies where.
 */
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';

/** Runs code in a context that was chosen earlier. Each call starts from that same context. */
export type InContext = <T>(run: () => T) => T;

/** A resource takes the context in which it is created. */
const createResource = () => new AsyncResource('CHARTMESH');

const none = createResource();
// Clear inherited contexts, since a program may import this package while it serves a request.
// Node.js keeps them in a property with a symbol key. Its other symbol properties hold numbers.
for (const key of Object.getOwnPropertySymbols(none)) {
  if (typeof Reflect.get(none, key) !== 'number') Reflect.set(none, key, undefined);
}

/** Runs code without any context, as for a message, a timer, or a loop that serves many callers. */
export function runWithoutContext<TArgs extends readonly unknown[], TResult>(
  run: (...args: TArgs) => TResult,
  ...args: TArgs
): TResult {
  return none.runInAsyncScope(run, undefined, ...args);
}

/** Runs code in the present context, as for a report about what the present code has done. */
export function runContained<T>(run: () => T): T {
  return createResource().runInAsyncScope(run);
}

/** Keeps the present context, for code of this caller that a shared task runs later. */
export function keepContext(): InContext {
  const kept = createResource();
  return (run) => kept.runInAsyncScope(run);
}

/**
 * Whether `enterWith` permanently changes the resource in which it runs, as it does with the flag
 * `--no-async-context-frame`. The functions above would then pass one caller's context to another.
 */
export function leaksContexts(): boolean {
  const [storage, resource] = [new AsyncLocalStorage<true>(), createResource()];
  resource.runInAsyncScope(() => storage.enterWith(true));
  return resource.runInAsyncScope(() => storage.getStore()) === true;
}
