/** Sends a stream as server-sent events, to a response of Node.js or as a Fetch API `Response`. */
import type { ServerResponse } from 'node:http';
import type { Http2ServerResponse } from 'node:http2';
import { isStream } from '../codec/realm.ts';
import { InvalidArgumentError } from '../errors/actors.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { sourceOf } from '../services/item-source.ts';
import { ServiceStream } from '../services/service-stream.ts';
import { systemClock } from '../system/clock.ts';
import { EventFrames } from './event-frames.ts';
import { type FrameSink, responseOf } from './exchange.ts';
import { warnOfFailure } from './failure-warning.ts';
import { NodeWriter } from './node-writer.ts';

export interface EventOptions {
  /**
   * Receives the error of a stream that fails after its response has begun. The client receives
   * the event `failed`, which quotes only a `ServiceError`. Default: the process warning
   * `CHARTMESH_WEB_FAILED`.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** `no-transform` keeps compression from holding events back, and the last header keeps nginx. */
const HEADERS = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-cache, no-transform',
  'x-accel-buffering': 'no',
};

/**
 * Sends each item as a server-sent event with JSON data, and then the event `end` or `failed`. It
 * reads at the client's pace, ends the stream if the client leaves, and resolves when the response
 * has ended. It waits up to a second for the first item, and rejects if the stream fails in that
 * time, so that you can still send a status.
 *
 * See `docs/reference/web.md` for the events, the headers and the limits.
 *
 * @throws InvalidArgumentError
 */
export async function sendEvents(
  response: ServerResponse | Http2ServerResponse,
  items: AsyncIterable<unknown>,
  options: EventOptions = {},
): Promise<void> {
  if (typeof fieldsOf(response).setHeader !== 'function') {
    const remedy = 'with Fastify or the Fetch API, return `eventResponse(items)`';
    throw new InvalidArgumentError(`response must be one of node:http; ${remedy}`, 'response');
  }
  const res = response as ServerResponse & { flush?(): void };
  const frames = framesOf(items, options);
  const writer = new NodeWriter(res, systemClock);
  const hasBody = res.req.method !== 'HEAD' && !writer.isDone;
  const done = writer.done.then(() => frames.cancel());
  if (hasBody) await frames.start(!res.headersSent);
  // Koa presets 404 for every request, and no client reads the events of such a response.
  const status = res.statusCode === 404 ? 200 : res.statusCode;
  if (!res.headersSent) writer.begin(status, missingHeaders(res));
  const sink: FrameSink = {
    write(text) {
      const isReady = !res.writableEnded && writer.write(text);
      // `compression` adds this method, and needs it if the headers lack `no-transform`.
      if (!writer.isDone) res.flush?.();
      return isReady;
    },
    close: () => writer.close(),
  };
  writer.onReady = () => {
    res.flush?.();
    frames.resume(sink);
  };
  if (hasBody) frames.resume(sink);
  else writer.close();
  await done;
}

/**
 * Like `sendEvents`, but resolves to a `Response`, which a handler of Fastify, Hono
 * or Next.js can return. It cannot see the request, so it also reads the stream for HEAD, which
 * Fastify then fails with 500: give that route `exposeHeadRoute: false`. If
 * nobody reads the body for 30 s, it ends the stream.
 *
 * @throws InvalidArgumentError
 */
export async function eventResponse(
  items: AsyncIterable<unknown>,
  options: EventOptions = {},
): Promise<Response> {
  const frames = framesOf(items, options);
  frames.limitsStalls = true;
  await frames.start(true);
  return responseOf({ status: 200, headers: HEADERS, body: frames });
}

function framesOf(items: unknown, options: unknown): EventFrames {
  const { onError = warn, ...others } = fieldsOf(options);
  const [other] = Object.keys(others);
  if (!isStream(items)) throw wrong('items', 'a stream or an async iterable, not a promise', items);
  if (typeof options !== 'object') throw wrong('options', 'an object', options);
  if (typeof onError !== 'function') throw wrong('onError', 'a function', onError);
  if (other !== undefined) throw wrong(other, 'omitted: the only option is onError', others[other]);
  const report = async (error: unknown) => onError(error);
  const guarded = (error: unknown) =>
    report(error).catch((own) => warn(new AggregateError([error, own], 'onError has thrown')));
  const frames = new EventFrames(sourceOf(items), guarded, systemClock);
  frames.isCall = items instanceof ServiceStream;
  if (items instanceof ServiceStream) items.isForwarded = true;
  return frames;
}

const warn = (error: unknown) => warnOfFailure('An event stream failed', error);
const wrong = (path: string, rule: string, value: unknown) =>
  new InvalidArgumentError(`${path} must be ${rule}, got ${preview(value)}`, path);

function missingHeaders(res: ServerResponse): [string, string][] {
  const missing = Object.entries(HEADERS).filter(([name]) => !res.hasHeader(name));
  const caching = res.getHeader('cache-control');
  if (caching === undefined || `${caching}`.includes('no-transform')) return missing;
  return [...missing, ['cache-control', `${caching}, no-transform`]];
}
