/** The options of handlers with one handler for each key. */
import { MissingKeyHeaderError } from '../../errors/handlers.ts';
import { preview } from '../../errors.ts';
import type { Clock } from '../../ports.ts';
import { errorLine } from '../../redaction/error-redactor.ts';
import { warnProcess } from '../../system/output.ts';
import type { Envelope } from '../envelope/envelope.ts';
import { KEY_HEADER } from '../envelope/headers.ts';
import type { ServerHandler } from '../requests/transport.ts';
import type { KeyHandling, KeyLease } from './key-slot.ts';

/** Creates the handler of a key. If it throws, all messages that are waiting for the key fail. */
export type CreateForKey = (
  key: string,
  lease: KeyLease,
) => ServerHandler | KeyHandling | PromiseLike<ServerHandler | KeyHandling>;

export interface KeyHandlerOptions {
  /**
   * The size of the LRU cache of handlers. Default 1,024; `Infinity` keeps all. Statecharts with a
   * pending delay or promise are evicted last, and their eviction is reported to `onError`.
   */
  readonly cacheSize?: number | undefined;
  /**
   * Idle timeout of a handler, in milliseconds. Statecharts with a pending delay or promise are
   * exempt. Default: none.
   */
  readonly idleMs?: number | undefined;
  /**
   * Handles the messages of a key one at a time, in the order of their arrival. Waiting messages
   * count towards `maxWaitingRequests` of the transport. Default: false.
   */
  readonly serial?: boolean | undefined;
  /** Finds the key of a message. Default: the header `x-clstr-key`. */
  readonly extract?: ((envelope: Envelope) => string) | undefined;
  /**
   * Receives each error from a handler's `close`, and an `ActorEndedError` when an actor fails on
   * its own or `cacheSize` evicts a statechart with a pending delay or promise. Default: a process
   * warning.
   */
  readonly onError?: ((failure: KeyFailure) => void) | undefined;
  /** The clock for `idleMs`. Pass `node.clock` in a simulation. */
  readonly clock?: Clock | undefined;
}

export interface KeyFailure {
  readonly key: string;
  readonly error: unknown;
}

export const KEY_HANDLER_OPTIONS = ['cacheSize', 'idleMs', 'serial', 'extract', 'onError', 'clock'];

/** The default of `extract`. @throws MissingKeyHeaderError */
export function keyOf(envelope: Envelope): string {
  const key = envelope.getHeader(KEY_HEADER);
  if (key === undefined) throw new MissingKeyHeaderError();
  return key;
}

export function warnOfKeyFailure({ key, error }: KeyFailure): void {
  const code = 'CHARTMESH_KEY_HANDLER_FAILED';
  warnProcess(`the handler of ${preview(key)} failed: ${errorLine(error)}`, code);
}
