/** Converts between the context of a span and the string that travels with a message. */
import {
  type Context,
  createTraceState,
  isSpanContextValid,
  ROOT_CONTEXT,
  type SpanContext,
  trace as traces,
} from '@opentelemetry/api';

/** A W3C `traceparent`: version, trace id, span id and flags, as hexadecimal numbers. */
const TRACEPARENT = /^[\da-f]{2}-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})/;
/** W3C Trace Context recommends propagating at least this many characters of a `tracestate`. */
const MAX_STATE_LENGTH = 512;

/** The context in which spans become children of the given trace. */
export function contextOf(trace: string | undefined): Context {
  const parent = trace === undefined ? undefined : read(trace);
  return parent ? traces.setSpanContext(ROOT_CONTEXT, parent) : ROOT_CONTEXT;
}

export function write(span: SpanContext): string | undefined {
  if (!isSpanContextValid(span)) return undefined;
  const flags = span.traceFlags.toString(16).padStart(2, '0');
  const parent = `00-${span.traceId}-${span.spanId}-${flags}`;
  const state = wholeEntries(span.traceState?.serialize() ?? '');
  return state === '' ? parent : `${parent} ${state}`;
}

function wholeEntries(state: string): string {
  if (state.length <= MAX_STATE_LENGTH) return state;
  return state.slice(0, Math.max(0, state.lastIndexOf(',', MAX_STATE_LENGTH)));
}

/**
 * Parses a trace context. Returns undefined if it is invalid, since another node may send any
 * string.
 */
export function read(text: string): SpanContext | undefined {
  const [parent = '', traceId = '', spanId = '', flags = ''] = TRACEPARENT.exec(text) ?? [];
  const span = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
  if (!isSpanContextValid(span)) return undefined;
  const state = text[parent.length] === ' ' ? wholeEntries(text.slice(parent.length + 1)) : '';
  return state === '' ? span : { ...span, traceState: createTraceState(state) };
}
