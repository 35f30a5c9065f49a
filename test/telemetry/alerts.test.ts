/** The alert rules of the package, with the names and values of the real exporter. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { metrics } from '@opentelemetry/api';
import { PrometheusExporter, PrometheusSerializer } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { expect, onTestFinished, test } from 'vitest';
import { createMachine, fromPromise, sendTo, setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { entity, limit, sequence } from '../../src/machine.ts';
import { telemetry } from '../../src/telemetry/index.ts';
import { describeUnless } from '../support/describe-unless.ts';
import { LocalNode } from '../support/local-node.ts';

const pathOf = (file: string) => fileURLToPath(new URL(`../../${file}`, import.meta.url));
const RULES = pathOf('prometheus/alerts.yml');
const rules = readFileSync(RULES, 'utf8');
const alertsIn = (text: string) => [...new Set(text.match(/\bChartmesh[A-Z]\w+/g))];

const order = setup({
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
async function shop() {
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

test('the Prometheus exporter provides each metric and label that the alert rules use', async () => {
  const lines = await (await shop()).scrape();
  expect(lines).toContain('chartmesh_entity_stuck{entity="orders",state="packing"} 1');
  expect(lines).toContainEqual(expect.stringMatching(/^chartmesh_feed_waiting{.*"mail"} [1-9]/));
  const used = [...rules.matchAll(/expr: \w+ by \(job, (.*?)\) \((\w+)/g)];
  expect(used).toHaveLength(alertsIn(rules).filter((name) => !/Steps|Service/.test(name)).length);
  for (const [, labels = '', name] of used) {
    const line = lines.find((each) => each.startsWith(`${name}{`));
    expect(line?.match(/\w+(?==")/g), name).toEqual(labels.split(', '));
  }
});

test('the Prometheus exporter provides the metrics and labels that the alert rules for steps use', async () => {
  const { scrape, cluster } = await shop();
  const machine = sequence()
    .step('send', () => Promise.reject(new Error('503')), {
      retries: 0,
      mayFail: 'always',
      limit: limit('smtp', { concurrency: 1 }),
    })
    .done();
  await (await entities(cluster, defineKind({ name: 'mails', machine })).create('m')).result();
  const lines = await scrape();
  expect(lines).toContain(
    'chartmesh_step_failures_total{entity="mails",step="send",outcome="final"} 1',
  );
  const names = new Set(rules.replaceAll('_seconds', '').match(/chartmesh_step_\w+/g));
  expect(names.size).toBe(3);
  for (const name of names)
    expect(lines).toContainEqual(expect.stringContaining(`${name}{entity="mails",step="send"`));
});

test('the Prometheus exporter provides the metrics and labels that the alert rules for services use', async () => {
  const { scrape, cluster } = await shop();
  await cluster.actors.serve('users', { get: () => JSON.parse('') });
  await expect(cluster.actors.service('users').ask('get')).rejects.toThrow();
  const names = new Set(rules.replaceAll('_seconds', '').match(/rpc_\w+_count/g));
  expect(names.size).toBe(2);
  const labels =
    'rpc_system_name="chartmesh",rpc_method="users/get",rpc_status_code="failed",error_type="failed"';
  for (const name of names) expect(await scrape()).toContain(`${name}{${labels}} 1`);
});

test('a store outage sets `chartmesh_entity_uncounted`, and the last halted count stays so that its alert keeps firing', async () => {
  const { scrape, outage } = await shop();
  expect(await scrape()).toContain('chartmesh_entity_uncounted{entity="orders"} 0');
  outage.isOn = true;
  await expect.poll(scrape).toContain('chartmesh_entity_uncounted{entity="orders"} 1');
  expect(await scrape()).toContain('chartmesh_entity_halted{entity="orders"} 1');
});

test('a stopped node sets `chartmesh_entity_uncounted` for its kind', async () => {
  const { scrape, cluster } = await shop();
  await cluster.stop();
  expect(await scrape()).toContain('chartmesh_entity_uncounted{entity="orders"} 1');
});

test('a node that serves another kind of the same store reports `chartmesh_entity_unserved` until the kind is served again', {
  tags: 'slow',
}, async () => {
  const { scrape, cluster, orders } = await shop();
  await entities(cluster, defineKind({ name: 'carts', machine: order })).started;
  await orders.stop();
  await expect.poll(scrape).toContain('chartmesh_entity_unserved{entity="orders"} 2');
  await entities(cluster, defineKind({ name: 'orders', machine: order })).started;
  await expect.poll(scrape).toContain('chartmesh_entity_unserved{entity="orders"} 0');
  expect(await scrape()).toContain('chartmesh_entity_uncounted{entity="orders"} 0');
});

test('a message for a misspelt kind counts as an unserved entity', { tags: 'slow' }, async () => {
  const { scrape, cluster } = await shop();
  const machine = createMachine({ entry: sendTo(entity('odrers', 'o'), { type: 'pay' }) });
  await entities(cluster, defineKind({ name: 'carts', machine })).create('c');
  await expect.poll(scrape).toContain('chartmesh_entity_unserved{entity="odrers"} 1');
});

test.each(['docs/production/runbook.md', 'test/telemetry/alert-cases.yml'])(
  '%s mentions exactly the alerts that the rules define',
  (file) =>
    expect(alertsIn(readFileSync(pathOf(file), 'utf8')).sort()).toEqual(alertsIn(rules).sort()),
);

const promtool = [pathOf('.tmp/prometheus/usr/bin'), ...(process.env.PATH ?? '').split(':')]
  .map((folder) => `${folder}/promtool`)
  .find(existsSync);

describeUnless(promtool ? null : 'promtool is not installed', 'promtool', () => {
  const run = (...args: readonly string[]) =>
    execFileSync(promtool ?? '', args, { encoding: 'utf8' });

  test("accepts the package's alert rules", { tags: 'slow' }, () => {
    expect(run('check', 'rules', RULES)).toContain('SUCCESS: 13 rules found');
  });

  test('sees each alert fire once per kind, whatever the number of nodes', {
    tags: 'slow',
  }, () => {
    expect(run('test', 'rules', pathOf('test/telemetry/alert-cases.yml'))).toContain('SUCCESS');
  });
});
