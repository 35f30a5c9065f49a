import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createMachine, sendTo } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { entity } from '../../src/machine.ts';
import { ChildNode } from '../support/child-node.ts';
import { describeUnless } from '../support/describe-unless.ts';
import { order, pathOf, RULES, shop } from './alerts.fixtures.ts';

test('a node that serves another kind of the same store reports `chartmesh_entity_unserved` until the kind is served again', async () => {
  const { scrape, cluster, orders } = await shop();
  await entities(cluster, defineKind({ name: 'carts', machine: order })).started;
  await orders.stop();
  await expect.poll(scrape).toContain('chartmesh_entity_unserved{entity="orders"} 2');
  await entities(cluster, defineKind({ name: 'orders', machine: order })).started;
  await expect.poll(scrape).toContain('chartmesh_entity_unserved{entity="orders"} 0');
  expect(await scrape()).toContain('chartmesh_entity_uncounted{entity="orders"} 0');
});

test('a message for a misspelt kind counts as an unserved entity', async () => {
  const { scrape, cluster } = await shop();
  const machine = createMachine({ entry: sendTo(entity('odrers', 'o'), { type: 'pay' }) });
  await entities(cluster, defineKind({ name: 'carts', machine })).create('c');
  await expect.poll(scrape).toContain('chartmesh_entity_unserved{entity="odrers"} 1');
});

test('a lost peer is counted in the series that the alert for flapping peers uses, and one that stops is not', async () => {
  const { scrape, cluster } = await shop();
  const [series = ''] =
    readFileSync(RULES, 'utf8').match(/chartmesh_peer_transitions_total{.*?}/) ?? [];
  for (const nodeName of ['stopped', 'killed', 'killed']) {
    const peer = await ChildNode.start({ nodeName, seeds: [cluster.getLocalNodeId()] });
    await expect.poll(() => cluster.getConnectedNodeCount()).toBe(1);
    if (nodeName === 'stopped') await peer.stop();
    else peer.kill();
    await expect.poll(() => cluster.getConnectedNodeCount()).toBe(0);
  }
  expect(await scrape()).toContain(`${series.replaceAll(' ', '')} 2`);
});

const promtool = [pathOf('.tmp/prometheus/usr/bin'), ...(process.env.PATH ?? '').split(':')]
  .map((folder) => `${folder}/promtool`)
  .find(existsSync);

describeUnless(promtool ? null : 'promtool is not installed', 'promtool', () => {
  const run = (...args: readonly string[]) =>
    execFileSync(promtool ?? '', args, { encoding: 'utf8' });

  test("accepts the package's alert rules", () => {
    expect(run('check', 'rules', RULES)).toContain('SUCCESS: 16 rules found');
  });

  test('sees each alert fire once per kind, whatever the number of nodes', () => {
    expect(run('test', 'rules', pathOf('test/telemetry/alert-cases.yml'))).toContain('SUCCESS');
  });
});
