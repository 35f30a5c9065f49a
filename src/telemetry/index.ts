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
 * **Attributes of metrics.** Times are in seconds. Keys and contents never become attributes.
 *
 * - `entity` is the kind, and `to` is `actor`, `entity` or `shard`.
 * - `outcome` is `ok`, or the reason or code of the error, which is then also in `error.type`. For
 *   failed attempts it is `retried` or `final`.
 * - `queue` is the name of a limit, or of a step with `concurrency`.
 *
 * **Gauges that are counted in the store.** Each node that serves a kind reports the same numbers
 * for it. A node caches a count for twenty times as long as its query took, and for at most 30 s,
 * also for `chartmesh doctor` and `ls`.
 *
 * - `uncounted` is 1 if the store does not answer within 3 s, and the other gauges then keep their
 *   values. A node that has stopped a kind, or was drained, reports 1 for `uncounted` and 0 for the
 *   other gauges of that kind.
 * - `halted` includes a key of `keepAwake` that cannot start, from 10 s after the kind's start.
 *   Such a key has no record, so no list or filter finds it. `doctor` names one, and a `retry` of
 *   that key prints the error.
 * - `unreadable` counts an entity only once a node has tried to load it, whereas `chartmesh check`
 *   finds all of them at once.
 * - `late` counts a delay that is 10 s overdue, and a message or post that has waited for a minute.
 *   It misses the delays of an entity with an unfinished invocation. It includes a post from plain
 *   SQL whose `cluster` has never served a kind from the store.
 * - `late` and `stuck` look at no more than 100,000 entities and 10,000 messages, and leave out
 *   halted and unreadable entities. `stuck` also leaves out finished ones.
 * - `outdated` needs a scan of the kind, from its version 2 on. The gauge is missing until the
 *   first scan ends, and may be many minutes old with a million entities.
 * - `unserved` comes from the nodes that serve other kinds of the same store. It is 1 for a kind
 *   with messages and no entities, such as a misspelt one.
 *
 * An entity whose state value exceeds 2,000 bytes of JSON, which takes some 50 parallel regions, is
 * in no count by state and is never stuck. Find it with `--state` and `--older`.
 *
 * **Stuck instances.** An instance is stuck if it stays in a state for longer than the state's
 * `meta.stuckAfterMs`, also across restarts. `Infinity` declares that it is never stuck there. An
 * entity whose steps all wait for a permit is not stuck. Once a step runs, the time counts from the
 * end of its wait, or from its last progress report.
 *
 * For a state without a declared time, each node learns the usual duration from at least 20
 * samples, which it keeps until it restarts. An instance is then stuck after 4 times the 90th
 * percentile plus 10 s, unless it only waits for a delay. `chartmesh ls` shows these instances, and
 * the metrics leave them out.
 *
 * **Traces.** Each ask has a span, and so has the work that it causes. A trace continues through
 * actors, handlers of keyed requests, and entities with their creations, actions, messages, steps
 * and children. It travels as the W3C `traceparent` and a `tracestate` of up to 512 characters.
 *
 * An entity stores the trace with its invocations and deferred events, so the trace continues after
 * a backoff, a queue or a crash. The events of a callback or an observable do not continue the
 * trace in which it started. Each attempt of a step has a span `step NAME`. A delay that fires
 * starts a new trace with the span `delay KIND`, which links to the trace that scheduled it. So
 * does the reply of a `runEntity` or `askEntity`, with the span `reply KIND`, once that request and
 * the invocations whose results have led to it have taken over a minute. A node without telemetry
 * stores no trace, and ignores stored ones. Spans have these attributes:
 *
 * - `chartmesh.to`: `actor`, `entity` or `shard`.
 * - `chartmesh.entity.kind`: the kind of the entity.
 * - `chartmesh.event.type`: the type of the event or request.
 * - `chartmesh.step.name` and `chartmesh.step.attempt`: the step, and the number of its attempt.
 * - `error.type`: the reason of a failure, or `_OTHER`.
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
