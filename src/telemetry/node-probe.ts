import {
  type Attributes,
  context,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace as traces,
} from '@opentelemetry/api';
import type { AskTarget, Clock, MeasuredCall, Probe, Work } from '../ports.ts';
import type { Metrics } from './metrics.ts';
import { OTHER, outcomeOf } from './outcomes.ts';
import { ServiceCalls } from './service-calls.ts';
import { contextOf, read, write } from './trace-context.ts';

export class NodeProbe implements Probe {
  readonly #metrics: Metrics;
  readonly #clock: Clock;
  readonly #calls: ServiceCalls;
  readonly #tracer = traces.getTracer('chartmesh');

  constructor(metrics: Metrics, clock: Clock) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#calls = new ServiceCalls(metrics, clock);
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

  calling(service: string, method: string, isKnown: boolean): MeasuredCall {
    return this.#calls.calling(service, method, isKnown);
  }

  serving(service: string, method: string, trace: string | undefined): MeasuredCall {
    return this.#calls.serving(service, method, trace);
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

  itemWaited(kind: string, waitedMs: number): void {
    this.#metrics.took('item', waitedMs, { entity: kind });
  }

  itemEnded(kind: string, outcome: string): void {
    this.#metrics.itemEnded({ entity: kind, outcome });
  }

  store(operation: string, outcome: string, tookMs: number): void {
    this.#metrics.took('store', tookMs, { operation, ...endedAs(outcome) });
  }
}

/** The attributes of a span. They never include the key of an entity or the payload of an event. */
function attributesOf(to: AskTarget, name: string, event: string | undefined): Attributes {
  if (to !== 'entity') return { 'chartmesh.to': to, 'chartmesh.event.type': name };
  return { 'chartmesh.to': to, 'chartmesh.entity.kind': name, 'chartmesh.event.type': event };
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
