/**
 * The SDKs of OpenTelemetry, registered for one test, as a program registers them for a process.
 */
import { context, metrics, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { type DataPoint, MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import {
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { onTestFinished } from 'vitest';

class Reader extends MetricReader {
  protected async onForceFlush(): Promise<void> {}
  protected async onShutdown(): Promise<void> {}
}

type Point = Pick<DataPoint<unknown>, 'attributes' | 'value'>;

export class Collected {
  readonly #reader = new Reader();
  readonly #spans = new InMemorySpanExporter();

  constructor() {
    const spanProcessors = [new SimpleSpanProcessor({ exporter: this.#spans })];
    trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors }));
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
    metrics.setGlobalMeterProvider(new MeterProvider({ readers: [this.#reader] }));
    onTestFinished(() => {
      for (const registered of [trace, context, metrics]) registered.disable();
    });
  }

  get spans(): readonly ReadableSpan[] {
    return this.#spans.getFinishedSpans();
  }

  /** The last values of all metrics, by their names. */
  async metrics(): Promise<ReadonlyMap<string, readonly Point[]>> {
    const { resourceMetrics } = await this.#reader.collect();
    const all = resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
    return new Map(all.map(({ descriptor, dataPoints }) => [descriptor.name, dataPoints]));
  }
}
