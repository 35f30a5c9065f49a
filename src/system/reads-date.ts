/**
 * Whether synchronous code reads the current date. JavaScript has no other way to observe that than
 * to replace the global `Date` and `Temporal.Now` meanwhile. The code gets the real values.
 */
export function readsDate(run: () => void): boolean {
  const original = Date;
  let hasRead = false;
  const watched = new Proxy(original, {
    get: (target, name) => {
      hasRead ||= name === 'now';
      return Reflect.get(target, name);
    },
    construct: (target, args) => {
      hasRead ||= args.length === 0;
      return Reflect.construct(target, args);
    },
  });
  const temporal = typeof Temporal === 'undefined' ? { Now: {} } : Temporal;
  const { Now } = temporal;
  const watchedNow = new Proxy(Now, {
    get: (target, name) => {
      hasRead = true;
      return Reflect.get(target, name);
    },
  });
  Reflect.set(globalThis, 'Date', watched);
  Reflect.set(temporal, 'Now', watchedNow);
  try {
    run();
  } finally {
    Reflect.set(globalThis, 'Date', original);
    Reflect.set(temporal, 'Now', Now);
  }
  return hasRead;
}
