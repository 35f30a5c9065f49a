/**
 * Whether synchronous code reads the current date. JavaScript has no other way to observe that than
 * to replace the global `Date` meanwhile. The code gets the real values.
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
  Reflect.set(globalThis, 'Date', watched);
  try {
    run();
  } finally {
    Reflect.set(globalThis, 'Date', original);
  }
  return hasRead;
}
