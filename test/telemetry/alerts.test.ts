/** The alert rules of the package, with the names and values of the real exporter. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { defineKind, defineQueue, entities, queue } from '../../src/durable/index.ts';
import { limit, sequence } from '../../src/machine.ts';
import { pathOf, RULES, shop } from './alerts.fixtures.ts';

const rules = readFileSync(RULES, 'utf8');
const alertsIn = (text: string) => [...new Set(text.match(/\bChartmesh[A-Z]\w+/g))];

test('the Prometheus exporter provides each metric and label that the alert rules use', async () => {
  const { scrape, cluster } = await shop();
  const run = () => Promise.reject(new Error('503'));
  await queue(cluster, defineQueue({ name: 'hooks', retries: 0, run })).add(1, { key: 'acme' });
  await expect.poll(scrape).toContain('chartmesh_queue_blocked{entity="hooks.queue"} 1');
  const lines = await scrape();
  expect(lines).toContain('chartmesh_entity_stuck{entity="orders",state="packing"} 1');
  expect(lines).toContainEqual(expect.stringMatching(/^chartmesh_feed_waiting{.*"mail"} [1-9]/));
  const used = [...rules.matchAll(/expr: \w+ by \(job, (.*?)\) \((\w+)/g)];
  expect(used).toHaveLength(
    alertsIn(rules).filter((name) => !/Steps|Service|Peer/.test(name)).length,
  );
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

test.each(['docs/production/runbook.md', 'test/telemetry/alert-cases.yml'])(
  '%s mentions exactly the alerts that the rules define',
  (file) =>
    expect(alertsIn(readFileSync(pathOf(file), 'utf8')).sort()).toEqual(alertsIn(rules).sort()),
);
