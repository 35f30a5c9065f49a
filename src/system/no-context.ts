/**
 * Escapes `AsyncLocalStorage` contexts. A timer or a flush serves many callers, and must not run in
 * the context of the first one.
 */
import { AsyncResource } from 'node:async_hooks';

const none = new AsyncResource('CHARTMESH');
// Clear inherited contexts, since a program may import this package while it serves a request.
// Node.js copies them into properties with symbol keys. Its other symbol properties hold numbers.
for (const key of Object.getOwnPropertySymbols(none)) {
  if (typeof Reflect.get(none, key) !== 'number') Reflect.set(none, key, undefined);
}

/**
 * Calls a function without any context, to start a timer or a link. The function must not run user
 * code: on Node.js 20, `enterWith` would change this shared context permanently.
 */
export function withoutContext<TArgs extends readonly unknown[], TResult>(
  start: (...args: TArgs) => TResult,
  ...args: TArgs
): TResult {
  return none.runInAsyncScope(start, undefined, ...args);
}

/** Runs user code at once, without any context. A context entered by the code ends with it. */
export function runWithoutContext<T>(run: () => T): T {
  return withoutContext(() => new AsyncResource('CHARTMESH')).runInAsyncScope(run);
}
