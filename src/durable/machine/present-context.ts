/**
 * Binds a function to the present async context, so that an `AsyncLocalStorage` has the same store
 * whoever calls the function later. `chartmesh/machine` also runs in browsers, which have no such
 * contexts, so this module cannot import `system/no-context.ts`.
 */
export function inPresentContext(run: () => void): () => void {
  const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');
  if (!hooks) return run;
  const resource = new hooks.AsyncResource('CHARTMESH');
  return () => resource.runInAsyncScope(run);
}
