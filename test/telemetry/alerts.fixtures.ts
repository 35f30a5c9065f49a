import { fileURLToPath } from 'node:url';
import { metrics } from '@opentelemetry/api';
import { PrometheusExporter, PrometheusSerializer } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { expect, onTestFinished } from 'vitest';
import { fromPromise, setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { telemetry } from '../../src/telemetry/index.ts';
import { LocalNode } from '../support/local-node.ts';

export const pathOf = (file: string) => fileURLToPath(new URL(`../../${file}`, import.meta.url));
export const RULES = pathOf('prometheus/alerts.yml');

export const order = setup({
  actors: { charge: fromPromise(() => Promise.reject(new Error('503'))) },
}).createMachine({
  initial: 'open',
  states: {
    open: { on: { pay: 'charging', pack: 'packing' } },
    charging: { invoke: { src: 'charge' } },
    packing: { meta: { stuckAfterMs: 0 } },
  },
});

/** One halted order, one that is stuck, and a feed without a consumer. */
export async function shop() {
  const exporter = new PrometheusExporter({ preventServerStart: true });
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [exporter] }));
  onTestFinished(() => metrics.disable());
  const outage = { isOn: false };
  const fate = (name: string) =>
    outage.isOn && name === 'trouble' ? ({ lost: 'refused' } as const) : null;
  const { cluster } = await LocalNode.start({ nodeName: 'a', store: memoryStore({ fate }) });
  onTestFinished(telemetry(cluster));
  const kind = defineKind({ name: 'orders', machine: order, input: () => ({}), feeds: ['mail'] });
  const orders = entities(cluster, kind);
  await orders.get('o-1').ask({ type: 'pack' });
  await orders.get('o-2').ask({ type: 'pay' });
  const scrape = async () => {
    const { resourceMetrics } = await exporter.collect();
    const text = new PrometheusSerializer().serialize(resourceMetrics);
    return text.replace(/,?otel_scope_\w+="[^"]*"/g, '').split('\n');
  };
  await expect.poll(scrape).toContain('chartmesh_entity_halted{entity="orders"} 1');
  return { scrape, outage, cluster, orders };
}
