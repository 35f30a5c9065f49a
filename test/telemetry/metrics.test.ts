import { metrics, trace } from '@opentelemetry/api';
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import { entities, memoryStore } from '../../src/durable/index.ts';
import { meshTransport, Node } from '../../src/entries/sharding.ts';
import type { LocalCluster, Ref } from '../../src/index.ts';
import { step } from '../../src/machine.ts';
import { COUNTERS, GAUGES, HISTOGRAMS, STORE_GAUGES } from '../../src/telemetry/catalog.ts';
import { telemetry } from '../../src/telemetry/index.ts';
import { LocalNode } from '../support/local-node.ts';
import { Collected } from '../support/telemetry.ts';

const PACE = { heartbeatIntervalMs: 100, heartbeatMissThreshold: 30 } as const;

/** Rings after 20 ms. */
const bell = setup({ delays: { soon: 20 } }).createMachine({
  initial: 'silent',
  states: { silent: { after: { soon: 'rung' } }, rung: { meta: { stuckAfterMs: 60_000 } } },
  on: { touch: { actions: () => {} } },
});

/** Fails twice, and gives up. */
const mail = setup({
  actors: {
    send: step(() => Promise.reject(new Error('down')), {
      retries: 1,
      minDelayMs: 0,
      concurrency: 1,
    }),
  },
}).createMachine({ invoke: { src: 'send', onError: {} }, on: { begin: { actions: () => {} } } });

async function startPair() {
  const a = await LocalNode.start({ nodeName: 'a', ...PACE });
  const b = await LocalNode.start({ nodeName: 'b', seeds: [a.id], ...PACE });
  await a.journal.waitForUp(b.id, 5_000);
  return { a, b };
}

test('a node reports the metrics of the catalog, with durations in seconds and without entity keys', {
  tags: 'slow',
}, async () => {
  const collected = new Collected();
  const { a, b } = await startPair();
  onTestFinished(telemetry(a.cluster));

  const { actors } = a.cluster;
  b.cluster.actors.behaviors.register('echo', (message: unknown) => message);
  const ref: Ref = await actors.spawn('echo', { on: b.cluster.getLocalNodeId() });
  expect(await ref.ask('hello')).toBe('hello');
  await ref.stop();
  await expect(ref.ask('hello')).rejects.toMatchObject({ reason: 'no_actor' });
  actors.behaviors.register('echo', (message: unknown) => message);
  const own: Ref = await actors.spawn('echo');
  await own.stop();
  own.send('to nobody');

  const bells = entities(a.cluster, { name: 'bells', machine: bell, store: memoryStore() });
  await bells.started;
  await bells.get('a secret key').ask({ type: 'touch' });
  const mails = entities(a.cluster, { name: 'mails', machine: mail, store: memoryStore() });
  await mails.get('a secret key').ask({ type: 'begin' });
  const transport = meshTransport(a.cluster);
  const shards = new Node({ transport, numShards: 8, handler: () => undefined });
  void shards.run();
  await shards.started;
  await transport.request({ shard: 1, type: 'look' });

  const measured = async (name: string, attributes = {}) => {
    const points = (await collected.metrics()).get(name) ?? [];
    return points.find((point) => JSON.stringify(point.attributes) === JSON.stringify(attributes))
      ?.value;
  };
  const durations = [
    ['chartmesh.ask.duration', { to: 'actor', outcome: 'ok' }],
    ['chartmesh.ask.duration', { to: 'actor', outcome: 'no_actor', 'error.type': 'no_actor' }],
    ['chartmesh.ask.duration', { to: 'entity', entity: 'bells', outcome: 'ok' }],
    ['chartmesh.ask.duration', { to: 'shard', outcome: 'ok' }],
    ['chartmesh.delay.lateness', { entity: 'bells' }],
    ['chartmesh.heartbeat.rtt', {}],
    ['chartmesh.store.duration', { operation: 'write', outcome: 'ok' }],
  ] as const;
  for (const [name, attributes] of durations) {
    const taken = () => measured(name, attributes);
    await expect.poll(taken, { message: name }).toMatchObject({ count: expect.any(Number) });
    // A value in milliseconds would exceed 3.
    expect(await taken(), name).toMatchObject({ max: expect.toSatisfy((max) => max < 3) });
  }
  expect(await measured('chartmesh.delay.lateness', { entity: 'bells' })).toMatchObject({
    buckets: { boundaries: expect.arrayContaining([10, 60, 86_400]) },
  });
  expect(await measured('chartmesh.node.count', { state: 'connected' })).toBe(1);
  expect(await measured('chartmesh.node.count', { state: 'disconnected' })).toBe(0);
  expect(await measured('chartmesh.message.dead', { reason: 'no_actor' })).toBe(1);
  expect(await measured('chartmesh.shard.owned', { entity: 'bells' })).toBe(256);
  expect(await measured('chartmesh.shard.owned', { service: 'default' })).toBe(8);
  expect(await measured('chartmesh.outbox.bytes')).toBe(0);
  expect(await measured('chartmesh.entity.active', { entity: 'bells' })).toBe(1);
  const rung = { entity: 'bells', state: 'rung' };
  await expect.poll(() => measured('chartmesh.entity.instances', rung)).toBe(1);
  expect(await measured('chartmesh.entity.instances', { ...rung, state: 'silent' })).not.toBe(1);
  const steps = (await collected.metrics()).get('chartmesh.peer.transitions') ?? [];
  expect(steps.map(({ attributes }) => attributes.to)).toContain('connected');
  expect(await measured('chartmesh.link.bytes', { direction: 'out' })).toBeGreaterThan(100);
  expect(await measured('chartmesh.message.unknown')).toBe(0);
  for (const outcome of ['retried', 'final']) {
    const attributes = { entity: 'mails', step: 'send', outcome };
    await expect.poll(() => measured('chartmesh.step.failures', attributes)).toBe(1);
  }
  expect(await measured('chartmesh.step.queued', { queue: 'send' })).toBe(0);
  expect(await measured('chartmesh.step.wait', { entity: 'mails', step: 'send' })).toMatchObject({
    count: 2,
  });

  const all = await collected.metrics();
  expect(JSON.stringify([...all])).not.toContain('a secret key');
  // The metrics of feeds are covered by the test of the alerts.
  const told = new Map(
    Object.entries({ ...HISTOGRAMS, ...COUNTERS, ...GAUGES, ...STORE_GAUGES })
      .filter(([name]) => !name.includes('.feed.'))
      .map(([name, { attributes }]) => [name, [...attributes]]),
  );
  expect([...told.keys()].sort()).toEqual([...all.keys()].sort());
  for (const [name, points] of all) {
    const attributes = new Set(points.flatMap((point) => Object.keys(point.attributes)));
    // The catalog says that `error.type` accompanies each failed `outcome`.
    if (attributes.has('outcome')) attributes.delete('error.type');
    expect([...attributes].sort(), name).toEqual(told.get(name)?.toSorted());
  }
});

test('a node counts its links through the store', { tags: 'slow' }, async () => {
  const collected = new Collected();
  const clusterSecret = 'the secret of a shop without a network';
  const config = { store: memoryStore(), clusterSecret, links: 'store' } as const;
  onTestFinished(telemetry((await LocalNode.start(config)).cluster));
  const links = async () => (await collected.metrics()).get('chartmesh.link.store')?.[0]?.value;
  expect(await links()).toBe(0);
  await LocalNode.start(config);
  await expect.poll(links).toBe(1);
});

test('nothing is measured before `telemetry()` is called or after it is ended', async () => {
  const collected = new Collected();
  const { a } = await startPair();
  a.cluster.actors.behaviors.register('echo', (message: unknown) => message);
  const own: Ref = await a.cluster.actors.spawn('echo');
  await own.ask(1);
  const end = telemetry(a.cluster);
  const asks = async () => {
    const [point] = (await collected.metrics()).get('chartmesh.ask.duration') ?? [];
    return Reflect.get(Object(point?.value), 'count');
  };
  expect(await asks()).toBeUndefined();
  await own.ask(1);
  expect(await asks()).toBe(1);
  end();
  await own.ask(1);
  expect(await asks()).toBe(1);
});

test('gauges drop to zero when telemetry ends, and have values again after the next call', async () => {
  const collected = new Collected();
  const { a } = await startPair();
  const connected = async () => {
    const points = (await collected.metrics()).get('chartmesh.node.count') ?? [];
    return points.find(({ attributes }) => attributes.state === 'connected')?.value;
  };
  const end = telemetry(a.cluster);
  expect(await connected()).toBe(1);
  end();
  expect([await connected(), await connected()]).toEqual([0, 0]);
  onTestFinished(telemetry(a.cluster));
  expect(await connected()).toBe(1);
});

/** Records each call to a registered SDK, and to every object that the SDK returns. */
function notedSdk(name: string, calls: string[]): never {
  const sdk: unknown = new Proxy(() => {}, {
    get: (_, key) => notedSdk(`${name}.${String(key)}`, calls),
    apply: () => {
      calls.push(name);
      return notedSdk(`${name}()`, calls);
    },
  });
  return sdk as never;
}

test('a message causes no SDK call unless telemetry is enabled for its node', async () => {
  const calls: string[] = [];
  onTestFinished(() => {
    for (const registered of [trace, metrics]) registered.disable();
  });
  trace.setGlobalTracerProvider(notedSdk('tracers', calls));
  metrics.setGlobalMeterProvider(notedSdk('meters', calls));
  const { a, b } = await startPair();
  b.cluster.actors.behaviors.register('echo', (message: unknown) => message);
  const ref: Ref = await a.cluster.actors.spawn('echo', { on: b.cluster.getLocalNodeId() });
  const bells = entities(a.cluster, { name: 'bells', machine: bell, store: memoryStore() });
  await bells.started;
  const talk = async () => {
    await ref.ask('hello');
    ref.send('hello');
    await bells.get('one').ask({ type: 'touch' });
  };
  await talk();
  expect(calls).toEqual([]);
  onTestFinished(telemetry(a.cluster));
  await talk();
  expect(calls).toContain('tracers.getTracer().startSpan');
});

test('without a registered OpenTelemetry SDK, `telemetry()` installs no probe on messages', async () => {
  const { a } = await startPair();
  const { counters } = ActorsOwner.internals(a.cluster.actors) ?? {};
  telemetry(a.cluster)();
  telemetry(a.cluster);
  // With null there is nothing to call, and no attribute to make.
  expect(counters?.probe).toBeNull();
  const collected = new Collected();
  onTestFinished(telemetry(a.cluster));
  expect(counters?.probe).not.toBeNull();
  expect((await collected.metrics()).size).toBeGreaterThan(0);
});

test('`telemetry()` refuses an argument that is not a cluster', () => {
  const nothing: unknown = {};
  expect(() => telemetry(nothing as LocalCluster)).toThrow('needs Cluster, or the result of');
});
