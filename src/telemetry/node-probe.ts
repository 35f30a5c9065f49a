import {
  type Attributes,
  type Context,
  context,
  createTraceState,
  isSpanContextValid,
  ROOT_CONTEXT,
  type Span,
  type SpanContext,
  SpanKind,
  SpanStatusCode,
  trace as traces,
} from '@opentelemetry/api';
import { ClusterError, ReasonError } from '../errors.ts';
import type { AskTarget, Clock, Probe, Work } from '../ports.ts';
import type { Metrics } from './metrics.ts';

/** A W3C `traceparent`: version, trace id, span id and flags, as hexadecimal numbers. */
const TRACEPARENT = /^[\da-f]{2}-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})/;
/** W3C Trace Context recommends propagating at least this many characters of a `tracestate`. */
const MAX_STATE_LENGTH = 512;
/** The `error.type` of OpenTelemetry for a failure without a name. */
const OTHER = '_OTHER';

export class NodeProbe implements Probe {
  readonly #metrics: Metrics;
  readonly #clock: Clock;
  readonly #tracer = traces.getTracer('chartmesh');

  constructor(metrics: Metrics, clock: Clock) {
    this.#metrics = metrics;
    this.#clock = clock;
  }

  ask<T>(
    to: AskTarget,
    name: string,
    send: (trace?: string) => Promise<T>,
    event?: string,
  ): Promise<T> {
    const sentAt = this.#clock.now();
    const span = this.#tracer.startSpan(`ask ${name}`, {
      kind: SpanKind.CLIENT,
      attributes: attributesOf(to, name, event),
    });
    const asked = send(write(span.spanContext()));
    const settled = (outcome: string) => {
      const attributes = { to, ...(to === 'entity' && { entity: name }), ...endedAs(outcome) };
      this.#metrics.took('ask', this.#clock.now() - sentAt, attributes);
      if (outcome !== 'ok') fail(span, outcome, outcome);
      span.end();
    };
    asked.then(
      () => settled('ok'),
      (error: unknown) => settled(outcomeOf(error)),
    );
    return asked;
  }

  begin(to: AskTarget, name: string, trace: string, event?: string): Work {
    const options = { kind: SpanKind.SERVER, attributes: attributesOf(to, name, event) };
    return workOf(this.#tracer.startSpan(`handle ${name}`, options, contextOf(trace)));
  }

  resume(trace: string): Work {
    const stored = contextOf(trace);
    return { run: (run) => context.with(stored, run), end: () => {} };
  }

  attempt(kind: string, step: string, attempt: number, trace: string | undefined): Work {
    const attributes = {
      'chartmesh.entity.kind': kind,
      'chartmesh.step.name': step,
      'chartmesh.step.attempt': attempt,
    };
    return workOf(this.#tracer.startSpan(`step ${step}`, { attributes }, contextOf(trace)));
  }

  fired(kind: string, link: string | undefined, cause: 'delay' | 'reply'): Work {
    const linked = link === undefined ? undefined : read(link);
    const links = linked ? [{ context: linked }] : [];
    const options = { attributes: { 'chartmesh.entity.kind': kind }, links };
    return workOf(this.#tracer.startSpan(`${cause} ${kind}`, options, ROOT_CONTEXT));
  }

  trace(): string | undefined {
    const running = traces.getActiveSpan();
    return running && write(running.spanContext());
  }

  heartbeat(roundTripMs: number): void {
    this.#metrics.took('heartbeat', roundTripMs);
  }

  delay(lateMs: number, kind: string): void {
    this.#metrics.took('delay', lateMs, { entity: kind });
  }

  attemptFailed(kind: string, step: string, isRetried: boolean): void {
    this.#metrics.attemptFailed({ entity: kind, step, outcome: isRetried ? 'retried' : 'final' });
  }

  stepWaited(kind: string, step: string, waitedMs: number): void {
    this.#metrics.took('wait', waitedMs, { entity: kind, step });
  }

  store(operation: string, outcome: string, tookMs: number): void {
    this.#metrics.took('store', tookMs, { operation, ...endedAs(outcome) });
  }
}

/**
 * The `outcome` attribute of a failed ask: the error's reason, or else its code. Both come from
 * short lists, which keeps the number of series small.
 */
function outcomeOf(error: unknown): string {
  if (error instanceof ReasonError) return error.reason;
  return ClusterError.is(error) ? error.code.toLowerCase() : 'failed';
}

/** The attributes of a span. They never include the key of an entity or the payload of an event. */
function attributesOf(to: AskTarget, name: string, event: string | undefined): Attributes {
  if (to !== 'entity') return { 'chartmesh.to': to, 'chartmesh.event.type': name };
  return { 'chartmesh.to': to, 'chartmesh.entity.kind': name, 'chartmesh.event.type': event };
}

/** The context in which spans become children of the given trace. */
function contextOf(trace: string | undefined): Context {
  const parent = trace === undefined ? undefined : read(trace);
  return parent ? traces.setSpanContext(ROOT_CONTEXT, parent) : ROOT_CONTEXT;
}

function workOf(span: Span): Work {
  const own = traces.setSpan(ROOT_CONTEXT, span);
  return {
    run: (run) => context.with(own, run),
    end: (hasFailed, reason = OTHER) => {
      if (!span.isRecording()) return;
      if (hasFailed) fail(span, reason);
      span.end();
    },
  };
}

function endedAs(outcome: string): Attributes {
  return outcome === 'ok' ? { outcome } : { outcome, 'error.type': outcome };
}

function fail(span: Span, type: string, message?: string): void {
  span.setAttribute('error.type', type);
  span.setStatus({ code: SpanStatusCode.ERROR, ...(message !== undefined && { message }) });
}

function write(span: SpanContext): string | undefined {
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
function read(text: string): SpanContext | undefined {
  const [parent = '', traceId = '', spanId = '', flags = ''] = TRACEPARENT.exec(text) ?? [];
  const span = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
  if (!isSpanContextValid(span)) return undefined;
  const state = text[parent.length] === ' ' ? wholeEntries(text.slice(parent.length + 1)) : '';
  return state === '' ? span : { ...span, traceState: createTraceState(state) };
}
