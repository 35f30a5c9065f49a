import { StoreError } from '../../errors/stores.ts';
import type { Clock, Counters } from '../../ports.ts';
import type { EntityName, StoreSession } from './entity-store.ts';
import {
  invoke,
  methodsFor,
  OPERATION_NAMES,
  OPERATIONS,
  type OperationName,
} from './operations.ts';

/**
 * Receives the outcomes of the store calls by which a node judges whether its store is failing
 * (`monitoring: 'health'` in `OPERATIONS`). For `read` and `write`, `entity` says which entity the
 * call was for.
 */
export interface CallWatch {
  succeeded(operation: string, entity?: EntityName): void;
  failed(operation: string, error: unknown, entity?: EntityName): void;
}

/**
 * Wraps a store session so that the outcomes of its calls go to `watch` and to the metrics, as each
 * operation's `monitoring` in `OPERATIONS` specifies. Calls are timed only while metrics are
 * collected (`counters.probe` is set).
 */
export function measured(
  session: StoreSession,
  { clock, counters }: { readonly clock: Clock; readonly counters: Counters },
  watch: CallWatch,
): StoreSession {
  const monitored = <T>(name: OperationName, call: () => Promise<T>, entity?: EntityName) => {
    const { monitoring } = OPERATIONS[name];
    if (monitoring === 'none') return call();
    const health = monitoring === 'health' ? watch : null;
    const { probe } = counters;
    const sentAt = probe ? clock.now() : 0;
    const answered = call();
    answered.then(
      () => {
        health?.succeeded(name, entity);
        probe?.store(name, 'ok', clock.now() - sentAt);
      },
      (error: unknown) => {
        health?.failed(name, error, entity);
        probe?.store(name, StoreError.is(error) ? error.reason : 'failed', clock.now() - sentAt);
      },
    );
    return answered;
  };
  return {
    ...methodsFor(OPERATION_NAMES, (call) =>
      monitored(call.name, () => invoke<OperationName, Promise<unknown>>(session, call)),
    ),
    id: session.id,
    read: (request) => monitored('read', () => session.read(request), request),
    write: (request) => monitored('write', () => session.write(request), request),
    beginFeed: (...args) => session.beginFeed(...args),
    close: () => session.close(),
  };
}
