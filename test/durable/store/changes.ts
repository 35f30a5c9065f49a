/** Lets tests change a store from outside. */
import type { EntityStore, StoreSession } from '../../../src/durable/store/entity-store.ts';

/** Wraps a store or a session as an application should: all other members are forwarded. */
export function wrapped<T extends EntityStore | StoreSession>(inner: T, changes: Partial<T>): T {
  return new Proxy(inner, {
    get(target, name) {
      const value: unknown = Reflect.get(name in changes ? changes : target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

/** Sets the retention that `clean` applies to the history of a kind, without a grace period. */
export async function keepHistory(session: StoreSession, kind: string, historyMs: number) {
  const [row] = (await session.readRetention([kind])).rows;
  await session.swapRetention({ kind, was: row?.tag ?? 0, body: row?.body ?? '', historyMs });
}
