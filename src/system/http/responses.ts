/** Distinguishes the responses that will end by themselves from those that may be endless. */
import type { ServerResponse } from 'node:http';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';

/**
 * How a shutdown treats a request:
 *
 * - `finite`: it waits for the request, and reports it if the time runs out.
 * - `uncertain`: it waits briefly, and reports the request if the exit cuts it off.
 * - `streaming`: it waits briefly, and reports nothing, since such a stream is meant to stay open.
 * - `endless`: it neither waits nor reports.
 */
export type Duration = 'finite' | 'uncertain' | 'streaming' | 'endless';

const EVENTS = /^text\/event-stream/;
const RPC = /^application\/(grpc|connect\+)/;
const JSON_LINES = /^application\/(x-ndjson|jsonl|json-seq)/;

/**
 * Counts the HTTP/1 responses that will end by themselves, which excludes event streams. Servers
 * such as Hono hide a response's content type, so a stream of `chartmesh/web` is also recognized by
 * its request. An application may have a similar route, so at most as many responses are excluded
 * that way as the web handlers have open streams with a hidden content type.
 */
export function countFinite(all: readonly ServerResponse[], openPageStreams: number): number {
  const running = all.filter((response) => !isEventStream(response));
  const visible = all.filter((response) => isEventStream(response) && answersWatch(response));
  const hidden = Math.max(0, openPageStreams - visible.length);
  return running.length - Math.min(running.filter(answersWatch).length, hidden);
}

export function durationOf(stream: ServerHttp2Stream, request: IncomingHttpHeaders): Duration {
  if (request[':method'] === 'CONNECT') return 'endless';
  if (stream.writableEnded) return 'finite';
  // `setHeader` leaves no trace on the stream, so only the request reveals a silent event stream.
  const isEventSource = request[':method'] === 'GET' && request.accept === 'text/event-stream';
  if (!stream.headersSent && isEventSource) return 'streaming';
  // A streaming call sends its headers only with its first message, which may never come.
  if (!stream.headersSent) return RPC.test(request['content-type'] ?? '') ? 'uncertain' : 'finite';
  if (sentHeader(stream, 'content-length') !== undefined) return 'finite';
  const type = String(sentHeader(stream, 'content-type'));
  if (EVENTS.test(type)) return 'endless';
  return RPC.test(type) || JSON_LINES.test(type) ? 'streaming' : 'uncertain';
}

/** `sentHeaders` keeps the names as the application has spelled them. */
function sentHeader({ sentHeaders }: ServerHttp2Stream, name: string): unknown {
  return Object.entries(sentHeaders ?? {}).find(([key]) => key.toLowerCase() === name)?.[1];
}

function isEventStream(response: ServerResponse): boolean {
  return EVENTS.test(String(response.getHeader('content-type')));
}

/**
 * Whether this response has begun, and answers the request with which a browser opens a stream of
 * `chartmesh/web`.
 */
function answersWatch({ headersSent, req }: ServerResponse): boolean {
  return headersSent && req.method === 'POST' && /\/watch\/?(\?|$)/.test(req.url ?? '');
}
