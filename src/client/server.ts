/** The client's access to the handler: single HTTP requests, and the login that they belong to. */
import { fieldsOf } from '../fields.ts';
import type { Random } from '../ports.ts';
import { AskError } from './ask-error.ts';
import { CLIENT } from './limits.ts';
import { aborted, type ClientClock, type Page, pageOf, realClock, realRandom } from './platform.ts';
import type { Failure } from './protocol.ts';

export interface ConnectOptions {
  /** Returns extra headers. Called for each request, so a token can be refreshed. */
  headers?(): Record<string, string> | Promise<Record<string, string>>;
  readonly credentials?: 'omit' | 'same-origin' | 'include';
  /** Timeout of an event in milliseconds, including retries. Default: 30,000. */
  readonly timeoutMs?: number;
  /** Replaces the global `fetch`. */
  fetch?(url: string, init: RequestInit): Promise<Response>;
  /** For tests: the clock of a simulation. */
  readonly clock?: ClientClock;
  /** For tests: a seeded random source. It also generates the idempotency keys of events. */
  readonly random?: Random;
}

/** The period in which one caller uses the client. `id` is unknown until the handler reports it. */
export interface Login {
  id?: string | undefined;
}

export interface Server {
  readonly clock: ClientClock;
  readonly random: Random;
  readonly page: Page | undefined;
  readonly timeoutMs: number;
  login: Login;
  /** Starts a new login, and drops all states of the previous one. */
  logOut(): void;
  /** Records the caller id that the handler has reported. */
  calledAs(id: string): void;
  /**
   * Resolves only with a success. `body` runs after `headers`, which may outlast a login.
   *
   * @throws AskError, or the error of `fetch`, `headers` or `body`
   */
  post(
    action: 'watch' | 'ask' | 'create',
    body: () => object,
    signal: AbortSignal,
  ): Promise<Response>;
  pauseAfter(failures: number, maxMs: number): number;
}

export function serverAt(url: string, options: ConnectOptions, dropStates: () => void): Server {
  const { clock = realClock, random = realRandom, timeoutMs = CLIENT.timeoutMs } = options;
  const server: Server = {
    clock,
    random,
    timeoutMs,
    page: pageOf(url),
    login: {},
    logOut() {
      server.login = {};
      dropStates();
    },
    calledAs(id) {
      if ((server.login.id ?? id) !== id) server.logOut();
      server.login.id = id;
    },
    async post(action, body, signal) {
      const own = await Promise.race([options.headers?.(), aborted(signal)]);
      signal.throwIfAborted();
      const headers = new Headers(own);
      headers.set('content-type', 'application/json');
      const response = await (options.fetch ?? fetch)(`${url.replace(/\/$/, '')}/${action}`, {
        method: 'POST',
        body: JSON.stringify(body()),
        headers,
        credentials: options.credentials ?? 'same-origin',
        signal,
      });
      if (response.ok) return response;
      const { error } = fieldsOf(await response.json().catch(() => {}));
      throw new AskError(fieldsOf(error).delivered ? (error as Failure) : foreign(response.status));
    },
    pauseAfter: (failures, maxMs) =>
      Math.min(CLIENT.minPauseMs * 2 ** failures, maxMs) * (1 - random.float() / 2),
  };
  return server;
}

/** The failure for a response that came from a proxy or a framework instead of the handler. */
function foreign(status: number): Failure {
  if (status >= 500 || status === 408 || status === 429) {
    return { reason: 'unavailable', delivered: 'maybe' };
  }
  const reasons: Readonly<Record<number, Failure['reason']>> = {
    401: 'unauthenticated',
    403: 'forbidden',
    413: 'too_large',
  };
  return { reason: reasons[status] ?? 'bad_request', delivered: 'no' };
}
