/**
 * Wraps a store, so that each compare-and-swap of a limit's row goes through `around(send, swap)`.
 */
export function aroundSwaps(store, around) {
  return withMethod(store, 'open', async (...args) => {
    const session = await store.open(...args);
    return withMethod(session, 'swapLimit', (swap) => around(() => session.swapLimit(swap), swap));
  });
}

function withMethod(target, name, method) {
  const bound = (value) => (typeof value === 'function' ? value.bind(target) : value);
  return new Proxy(target, { get: (_, key) => (key === name ? method : bound(target[key])) });
}
