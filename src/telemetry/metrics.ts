import {
  type Attributes,
  type Counter,
  type Histogram,
  metrics,
  type Observable,
  type ObservableCallback,
} from '@opentelemetry/api';
import type { ActorInternals, ActorsOwner } from '../actors/actor-owners.ts';
import type { ClusterStatus, NodeInfo } from '../membership/node-info.ts';
import type { CounterName } from '../ports.ts';
import { type MetricName, optionsOf } from './catalog.ts';
import { reportActive, reportStates, reportTransitions } from './machines.ts';
import { TROUBLE_GAUGES, TroubleWatch } from './trouble.ts';

/** `Cluster`, or what `createCluster()` returns. */
export interface MeasuredCluster {
  readonly actors: ActorsOwner;
  getStatus(): ClusterStatus;
  getNodes(): readonly NodeInfo[];
}

const MS_PER_SECOND = 1_000;

/**
 * The bucket boundaries of the histograms, in seconds. They range from the duration of a local ask
 * to the default timeout of an ask.
 */
const BOUNDARIES = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];

/**
 * The boundaries for the lateness of delays and the wait for permits. After a downtime or with a
 * backlog, these can be minutes or days.
 */
const LATE_BOUNDARIES = [...BOUNDARIES, 30, 60, 300, 900, 3_600, 14_400, 86_400];

/** The boundaries that OpenTelemetry recommends for RPC, so that other libraries have the same. */
const RPC_BOUNDARIES = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10];

const DURATIONS = {
  ask: 'chartmesh.ask.duration',
  heartbeat: 'chartmesh.heartbeat.rtt',
  delay: 'chartmesh.delay.lateness',
  store: 'chartmesh.store.duration',
  wait: 'chartmesh.step.wait',
  item: 'chartmesh.item.wait',
  client: 'rpc.client.call.duration',
  server: 'rpc.server.call.duration',
} as const;

export type Duration = keyof typeof DURATIONS;

const STATUSES = ['connecting', 'connected', 'disconnected'] as const;

type Report = (value: number, attributes?: Attributes) => void;
type Read = (report: Report) => void | Promise<void>;

export class Metrics {
  readonly #cluster: MeasuredCluster;
  readonly #inside: ActorInternals;
  readonly #meter = metrics.getMeter('chartmesh');
  readonly #durations: Readonly<Record<Duration, Histogram>>;
  readonly #failedAttempts = this.#counter('chartmesh.step.failures');
  readonly #endedItems = this.#counter('chartmesh.item.outcomes');
  readonly #ends: (() => void)[] = [];

  constructor(cluster: MeasuredCluster, inside: ActorInternals) {
    this.#cluster = cluster;
    this.#inside = inside;
    this.#durations = {
      ask: this.#histogram('ask'),
      heartbeat: this.#histogram('heartbeat'),
      delay: this.#histogram('delay', LATE_BOUNDARIES),
      store: this.#histogram('store'),
      wait: this.#histogram('wait', LATE_BOUNDARIES),
      item: this.#histogram('item', LATE_BOUNDARIES),
      client: this.#histogram('client', RPC_BOUNDARIES),
      server: this.#histogram('server', RPC_BOUNDARIES),
    };
    this.#gauges();
    this.#counts();
    this.#deadLetters();
  }

  took(what: Duration, ms: number, attributes?: Attributes): void {
    this.#durations[what].record(ms / MS_PER_SECOND, attributes);
  }

  attemptFailed(attributes: Attributes): void {
    this.#failedAttempts.add(1, attributes);
  }

  itemEnded(attributes: Attributes): void {
    this.#endedItems.add(1, attributes);
  }

  stop(): void {
    for (const end of this.#ends.splice(0)) end();
  }

  #counter(name: MetricName): Counter {
    return this.#meter.createCounter(name, optionsOf(name));
  }

  #histogram(name: Duration, boundaries = BOUNDARIES): Histogram {
    const metric = DURATIONS[name];
    const advice = { explicitBucketBoundaries: boundaries };
    return this.#meter.createHistogram(metric, { ...optionsOf(metric), advice });
  }

  #gauges(): void {
    const gauge = (name: MetricName, read: Read) => {
      const instrument = this.#meter.createObservableGauge(name, optionsOf(name));
      const known = this.#observe(instrument, read);
      this.#ends.push(() => endWithZeros(instrument, known));
    };

    gauge('chartmesh.node.count', (report) => {
      const isRunning = this.#cluster.getStatus() === 'running';
      const nodes = isRunning ? this.#cluster.getNodes() : [];
      for (const state of STATUSES) {
        report(nodes.filter(({ status }) => status === state).length, { state });
      }
    });
    gauge('chartmesh.link.store', (report) =>
      report(this.#inside.actors.manager?.diagnose().storeLinks?.length ?? 0),
    );
    gauge('chartmesh.outbox.bytes', (report) =>
      report(this.#inside.actors.openLife?.node.queuedBytes ?? 0),
    );
    gauge('chartmesh.shard.owned', (report) => {
      for (const { shards } of this.#inside.actors.serving) {
        for (const [attribute, count] of shards) report(count, attribute);
      }
    });
    gauge('chartmesh.step.queued', (report) => {
      const lengths = new Map<string, number>();
      for (const { queues = [] } of this.#inside.actors.serving) {
        for (const [name, length] of queues) lengths.set(name, (lengths.get(name) ?? 0) + length);
      }
      for (const [queue, length] of lengths) report(length, { queue });
    });
    gauge('chartmesh.service.waiting', (report) => {
      for (const [service, replica] of this.#inside.actors.openLife?.node.replicas ?? []) {
        report(replica.report().waiting ?? 0, { service });
      }
    });
    const { inventory } = this.#inside.actors;
    if (inventory === null) return;
    gauge('chartmesh.entity.active', (report) => reportActive(inventory, report));
    gauge('chartmesh.entity.instances', (report) => reportStates(inventory, report));
    const trouble = new TroubleWatch(inventory, this.#inside.clock);
    for (const [name, read] of TROUBLE_GAUGES) {
      gauge(name, async (report) => {
        for (const counted of await trouble.read()) read(counted, report);
      });
    }
    const name = 'chartmesh.peer.transitions';
    const transitions = this.#meter.createObservableCounter(name, optionsOf(name));
    this.#observe(transitions, (report) => reportTransitions(inventory, report));
  }

  #counts(): void {
    const counter = (
      name: MetricName,
      counts: readonly (readonly [CounterName, Attributes?])[],
    ) => {
      const instrument = this.#meter.createObservableCounter(name, optionsOf(name));
      this.#observe(instrument, (report) => {
        for (const [count, attributes] of counts) {
          report(this.#inside.counters.get(count), attributes);
        }
      });
    };
    const both = (what: 'bytes' | 'records') =>
      [
        [`${what}.in`, { direction: 'in' }],
        [`${what}.out`, { direction: 'out' }],
      ] as const;
    counter('chartmesh.link.bytes', both('bytes'));
    counter('chartmesh.link.records', both('records'));
    counter('chartmesh.message.unknown', [['messages.unknown']]);
    counter('chartmesh.ask.refused', [['asks.refused']]);
    counter('chartmesh.reply.dropped', [['replies.dropped']]);
  }

  #deadLetters(): void {
    const dead = this.#counter('chartmesh.message.dead');
    const { deadLetters } = this.#inside.actors;
    this.#ends.push(deadLetters.add(({ count, reason }) => dead.add(count, { reason })));
  }

  /**
   * Registers `read` as the instrument's callback. Returns a map, kept up to date, of all attribute
   * sets that it has reported.
   */
  #observe(instrument: Observable, read: Read): Known {
    // Attribute sets that `read` stops reporting are set to 0, because the SDK would otherwise
    // repeat their last value.
    const known = new Map<string, Attributes | undefined>();
    const callback: ObservableCallback = async (result) => {
      const gone = new Map(known);
      await read((value, attributes) => {
        const name = JSON.stringify(attributes);
        known.set(name, attributes);
        gone.delete(name);
        result.observe(value, attributes);
      });
      for (const attributes of gone.values()) result.observe(0, attributes);
    };
    instrument.addCallback(callback);
    this.#ends.push(() => instrument.removeCallback(callback));
    return known;
  }
}

type Known = ReadonlyMap<string, Attributes | undefined>;

/**
 * Reports 0 once for each series of a gauge. Otherwise the SDK would repeat its last value forever,
 * even after the callback is removed.
 */
function endWithZeros(gauge: Observable, known: Known): void {
  const callback: ObservableCallback = (result) => {
    for (const attributes of known.values()) result.observe(0, attributes);
    // Remove the callback later, because the SDK is iterating over its callbacks, and would skip
    // the next one.
    void Promise.resolve().then(() => gauge.removeCallback(callback));
  };
  gauge.addCallback(callback);
}
