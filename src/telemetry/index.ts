/** Metrics and traces for OpenTelemetry, exported as `chartmesh/telemetry`. */
import { createNoopMeter, metrics, ProxyTracerProvider, trace } from '@opentelemetry/api';
import { ActorsOwner } from '../actors/actor-owners.ts';
import { InvalidArgumentError } from '../errors/actors.ts';
import { type MeasuredCluster, Metrics } from './metrics.ts';
import { NodeProbe } from './node-probe.ts';

export type { MeasuredCluster } from './metrics.ts';

const NAME = 'chartmesh';

/**
 * Exports a node's metrics and traces to the SDKs that the application has registered with
 * `@opentelemetry/api`. Call it after registering them: without an SDK it has no effect. Returns a
 * function that stops the export and sets the gauges to 0.
 *
 * Times are in seconds. Keys and the contents of messages never become attributes of metrics.
 *
 * See `docs/reference/metrics.md` for each metric, its attributes, and the spans of traces.
 *
 * @example
 * ```ts
 * import { metrics } from '@opentelemetry/api';
 * import { PrometheusExporter } from '@opentelemetry/exporter-prometheus';
 * import { MeterProvider } from '@opentelemetry/sdk-metrics';
 * import { Cluster } from 'chartmesh';
 * import { telemetry } from 'chartmesh/telemetry';
 *
 * metrics.setGlobalMeterProvider(new MeterProvider({ readers: [new PrometheusExporter()] }));
 * telemetry(Cluster);
 * await Cluster.start({ nodeName: 'shop' });
 * ```
 *
 * @throws InvalidArgumentError
 */
export function telemetry(cluster: MeasuredCluster): () => void {
  const inside = ActorsOwner.internals(cluster?.actors);
  if (inside === undefined) {
    throw new InvalidArgumentError('telemetry needs Cluster, or the result of createCluster()');
  }
  if (!hasSdk()) return () => {};
  const { clock, counters } = inside;
  const measured = new Metrics(cluster, inside);
  const probe = new NodeProbe(measured, clock);
  counters.probe = probe;
  return () => {
    measured.stop();
    if (counters.probe === probe) counters.probe = null;
  };
}

/** Whether an SDK for metrics or for traces is registered. */
function hasSdk(): boolean {
  const tracers = trace.getTracerProvider();
  const isSilent = tracers instanceof ProxyTracerProvider && !tracers.getDelegateTracer(NAME);
  return !isSilent || metrics.getMeter(NAME) !== createNoopMeter();
}
