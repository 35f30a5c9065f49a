/// <reference lib="esnext.disposable" preserve="true" />
/** The handler: it checks where a request comes from and who makes it, and then routes it. */

import * as CLIENT from '../client/limits.ts';
import type { FirstState } from '../client/protocol.ts';
import type { Exposed } from '../client/shape.ts';
import { runContained } from '../system/no-context.ts';
import { Answers } from './answers.ts';
import { bodyOf } from './body.ts';
import { type Caller, checkCaller, remainingMs } from './caller.ts';
import { checkForm } from './cross-site.ts';
import { cores, type Incoming, type Reply, responseOf } from './exchange.ts';
import { warnOfFailure } from './failure-warning.ts';
import { LateError } from './in-time.ts';
import { LookUps } from './look-ups.ts';
import { settingsOf, type WebOptions } from './options.ts';
import { Rate } from './rate.ts';
import { Refusal, type Report, refusalOf } from './refusal.ts';
import { Streams } from './streams.ts';
import { jsonWith, MISSING, Views } from './views.ts';
import { ask, create, isKey } from './writes.ts';

/**
 * A Fetch API request handler. `extra` is passed to `caller`, and carries what a framework knows
 * about the request, such as its session.
 */
export interface Handler<TKinds = Record<string, Exposed>, TExtra = unknown> {
  /** Never rejects. */
  (request: Request, extra?: TExtra): Promise<Response>;
  /**
   * Reads an entity as this caller sees it, for server-side rendering. Pass the result to the
   * client as `initial`.
   *
   * A client that runs on a server does not cache `initial`, so one client can render for all
   * users. In a browser, a component that mounts again keeps the current state, and does not return
   * to `initial`.
   */
  read(
    request: Request,
    kind: keyof TKinds & string,
    key: string,
    extra?: TExtra,
  ): Promise<FirstState>;
  /**
   * Closes all streams. Call it at shutdown, because open streams keep an HTTP server from closing.
   * Clients reconnect to other processes.
   */
  close(): void;
  /** Calls `close` at the end of the block that declares this object with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
  /** Exists as a type only, for `connect`. */
  readonly '~kinds'?: TKinds;
}

const HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' };
const JSON_HEADERS = { ...HEADERS, 'content-type': 'application/json' };
const STREAM_HEADERS = {
  ...HEADERS,
  'content-type': 'text/event-stream',
  // Without these two headers, Express's compression and nginx's buffering delay frames.
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
};

/**
 * Creates an HTTP handler that serves exposed kinds to `chartmesh/client`. Any node or guest can
 * serve any request, without sticky sessions.
 *
 * See `docs/reference/web.md` for the HTTP protocol between the client and this handler.
 *
 * @example
 * ```ts
 * import { Cluster } from 'chartmesh';
 * import { defineKind, entities } from 'chartmesh/durable';
 * import { type Caller, expose, web } from 'chartmesh/web';
 * import { createMachine } from 'xstate';
 *
 * declare function loginOf(request: Request): Promise<Caller | null>;
 *
 * const machine = createMachine({ initial: 'new', states: { new: {} } });
 * const accountKind = defineKind({ name: 'accounts', machine });
 *
 * export const api = web({
 *   caller: (request) => loginOf(request),
 *   kinds: {
 *     accounts: expose(entities(Cluster, accountKind), {
 *       read: ({ caller, key }) => caller.id === key,
 *       view: () => ({}),
 *     }),
 *   },
 * });
 * ```
 *
 * @throws InvalidWebOptionError
 */
export function web<TKinds extends Record<string, Exposed>, TExtra = unknown>(
  options: WebOptions<TKinds, TExtra>,
): Handler<TKinds, TExtra>;
export function web(options: WebOptions<unknown, unknown>): Handler {
  const settings = settingsOf(options);
  const { limits, origins, live } = settings;
  const report: Report = (error) => {
    const id = Buffer.from(live.random.bytes(8)).toString('hex');
    // A logger that throws or rejects must not end a stream or the process.
    const log = async () => (options.onError ? options.onError(error, id) : warn(error, id));
    log().catch((own) => warn(new AggregateError([error, own], 'onError has thrown'), id));
    return id;
  };
  const kinds = new Map(
    [...settings.exposures].map(([name, exposure]) => [name, new Views(exposure, report)]),
  );
  const streams = new Streams(settings, kinds, report);
  const answers = new Answers(settings);
  const rate = new Rate(limits);
  const lookUps = new LookUps(settings);
  let isClosed = false;

  async function callerOf(request: Request, extra: unknown): Promise<Caller | undefined> {
    const caller = await lookUps.wait(options.caller(request, extra));
    if (!caller) return undefined;
    checkCaller(caller);
    return remainingMs(caller, live.clock) > 0 ? caller : undefined;
  }

  async function route(incoming: Incoming, extra: unknown): Promise<Reply> {
    const { request } = incoming;
    const url = new URL(request.url);
    // Some frameworks redirect each path to one with a trailing slash.
    const action = url.pathname.replace(/\/$/, '').split('/').pop();
    if (action !== 'watch' && action !== 'ask' && action !== 'create') throw new Refusal('missing');
    if (isClosed) throw new Refusal('unavailable');
    // A probe asks why a stream is silent, and must not lengthen the backlog that is the cause. The
    // stream cannot say so itself, since its status and cookies may depend on `caller`.
    if (action === 'watch' && url.searchParams.has('probe') && lookUps.hasBacklog()) {
      return { status: 202, headers: JSON_HEADERS, body: '{}' };
    }
    const askedAt = live.clock.now();
    const caller = await callerOf(request, extra).catch((error) => {
      if (action !== 'watch' || !(error instanceof LateError) || !error.backlogMs) throw error;
      throw new Refusal('unavailable', { id: report(error), retryAfterMs: error.backlogMs });
    });
    const wasLate = live.clock.now() - askedAt >= CLIENT.helloMs;
    if (!caller) throw new Refusal('unauthenticated');
    if (!rate.admits(caller.id, live.clock.now())) throw new Refusal('too_many_requests');
    const body = await incoming.body();
    // A slow body may outlast the login, or the handler.
    if (remainingMs(caller, live.clock) <= 0) throw new Refusal('unauthenticated');
    if (isClosed) throw new Refusal('unavailable');
    if (action === 'watch') {
      const frames = streams.open(caller, body, request, wasLate);
      return { status: 200, headers: STREAM_HEADERS, body: frames };
    }
    const write = { caller, body, kinds, report, settings, answers };
    const outcome = await (action === 'ask' ? ask(write) : create(write));
    return { status: 200, headers: JSON_HEADERS, body: outcome };
  }

  /** A context that `caller` enters would otherwise stay with the code that called the handler. */
  function serve(incoming: Incoming, extra: unknown): Promise<Reply> {
    return runContained(() => replyTo(incoming, extra));
  }

  async function replyTo(incoming: Incoming, extra: unknown): Promise<Reply> {
    const { request } = incoming;
    const origin = request.headers.get('origin') ?? '';
    const isListed = origins.has(origin);
    let reply: Reply;
    try {
      if (isListed && request.method === 'OPTIONS') reply = preflight(request);
      else {
        checkForm(request, isListed);
        reply = await route(incoming, extra);
      }
    } catch (error) {
      reply = refused(refusalOf(error, report));
    }
    if (!isClosed && !isListed) return reply;
    const headers = {
      ...reply.headers,
      // After `close`, ask the client to close its connection. A client that keeps retrying would
      // otherwise keep it open, and the HTTP server could not stop.
      ...(isClosed && { connection: 'close' }),
      ...(isListed && {
        'access-control-allow-origin': origin,
        'access-control-allow-credentials': 'true',
        vary: 'origin',
      }),
    };
    return { ...reply, headers };
  }

  async function handler(request: Request, extra?: unknown): Promise<Response> {
    const body = () => bodyOf(request, limits, live.clock);
    return responseOf(await serve({ request, body }, extra));
  }

  async function read(
    request: Request,
    kind: string,
    key: string,
    extra?: unknown,
  ): Promise<FirstState> {
    const caller = await callerOf(request, extra);
    if (!caller) return JSON.parse(jsonWith({ kind, key }, MISSING));
    const views = isKey(key) ? kinds.get(kind) : undefined;
    const state = await views?.exposure.live.read(key).then(
      (seen) => views.stateFor(caller, key, seen),
      (error) => views.failed(error),
    );
    return JSON.parse(jsonWith({ kind, key, caller: caller.id }, state ?? MISSING));
  }

  function close(): void {
    isClosed = true;
    for (const { audience } of kinds.values()) audience.close();
    streams.endAll();
    answers.clear();
  }

  cores.set(handler, { limits, clock: live.clock, serve });
  return Object.assign(handler, {
    read: (...args: Parameters<typeof read>) => runContained(() => read(...args)),
    close,
    [Symbol.asyncDispose]: async () => close(),
  });
}

function preflight({ headers }: Request): Reply {
  return {
    status: 204,
    headers: {
      'access-control-allow-headers': headers.get('access-control-request-headers') ?? '',
      'access-control-max-age': '600',
    },
    body: null,
  };
}

function refused({ failure, status }: Refusal): Reply {
  const headers = {
    ...JSON_HEADERS,
    ...(status === 405 && { allow: 'POST' }),
    ...(status === 429 && { 'retry-after': '1' }),
  };
  return { status, headers, body: JSON.stringify({ error: failure }) };
}

const warn = (error: unknown, id: string) => warnOfFailure(`A web request failed (${id})`, error);
