/** The spans and durations of calls of services, by OpenTelemetry's conventions for RPC. */
import {
  type Attributes,
  type Context,
  context,
  SpanKind,
  SpanStatusCode,
  trace as traces,
} from '@opentelemetry/api';
import { isAskReason } from '../errors/actors.ts';
import { ServiceError } from '../errors/service.ts';
import { shortened } from '../errors/short-text.ts';
import type { Clock, MeasuredCall } from '../ports.ts';
import type { Metrics } from './metrics.ts';
import { OTHER, outcomeOf } from './outcomes.ts';
import { contextOf, write } from './trace-context.ts';

const SYSTEM = 'chartmesh';
/** Each value of an attribute adds series, and a program may build names and codes from data. */
const MAX_METHODS = 1_000;
const MAX_CODES = 100;
/** Unknown names and codes may be text of any length. */
const MAX_TEXT_LENGTH = 200;

export class ServiceCalls {
  readonly #metrics: Metrics;
  readonly #clock: Clock;
  readonly #tracer = traces.getTracer(SYSTEM);
  /** A method stays here after its last replica has gone, so that the outage has its name. */
  readonly #methods = new Set<string>();
  readonly #codes = new Set<string>();

  constructor(metrics: Metrics, clock: Clock) {
    this.#metrics = metrics;
    this.#clock = clock;
  }

  calling(service: string, method: string, isKnown: boolean): MeasuredCall {
    return this.#begin('client', `${service}/${method}`, isKnown, context.active());
  }

  serving(service: string, method: string, trace: string | undefined): MeasuredCall {
    return this.#begin('server', `${service}/${method}`, true, contextOf(trace));
  }

  #begin(side: 'client' | 'server', name: string, isKnown: boolean, parent: Context): MeasuredCall {
    const startedAt = this.#clock.now();
    const method =
      isKnown || this.#methods.has(name) ? bounded(name, this.#methods, MAX_METHODS) : OTHER;
    const named = { 'rpc.system.name': SYSTEM, 'rpc.method': method };
    const original = method === OTHER && {
      'rpc.method_original': shortened(name, MAX_TEXT_LENGTH),
    };
    const options = {
      kind: side === 'client' ? SpanKind.CLIENT : SpanKind.SERVER,
      attributes: { ...named, ...original },
    };
    const span = this.#tracer.startSpan(method === OTHER ? SYSTEM : method, options, parent);
    return {
      trace: side === 'client' ? write(span.spanContext()) : undefined,
      run: (run) => context.with(traces.setSpan(parent, span), run),
      end: (error) => {
        const status = this.#statusOf(error);
        this.#metrics.took(side, this.#clock.now() - startedAt, { ...named, ...status });
        span.setAttributes(status);
        if ('error.type' in status) span.setStatus({ code: SpanStatusCode.ERROR });
        span.end();
      },
    };
  }

  /** A `ServiceError` is an answer that the method has chosen, so it is not marked as an error. */
  #statusOf(error: unknown): Attributes {
    if (error === undefined) return { 'rpc.status_code': 'ok' };
    if (ServiceError.is(error)) {
      const code = shortened(String(error.code), MAX_TEXT_LENGTH);
      return { 'rpc.status_code': bounded(code, this.#codes, MAX_CODES) };
    }
    const reason = isAskReason(error) ? error : outcomeOf(error);
    return { 'rpc.status_code': reason, 'error.type': reason };
  }
}

/** Returns the first `max` distinct values unchanged, and `_OTHER` for all others. */
function bounded(value: string, seen: Set<string>, max: number): string {
  if (seen.size < max) seen.add(value);
  return seen.has(value) ? value : OTHER;
}
