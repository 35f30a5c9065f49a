// Two nodes in this process talk over TCP. Prints the CPU time of a small ask and of a stored
// event, in microseconds. The argument is `none` (no OpenTelemetry), `registered` (its SDKs are
// registered) or `measured` (`telemetry` is also called for the nodes).
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../dist/durable/index.js';
import { reply } from '../../dist/index.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';

const [, , use] = process.argv;
const IN_FLIGHT = 64;
const KEYS = 1_000;
/**
 * Warm-up blocks run until V8 has compiled everything. Of the measured blocks the fastest counts,
 * because other programs can only add time.
 */
const WARM_UPS = 8;
const BLOCKS = 8;
const SIZES = { message: 20_000, event: 1_500 };

const machine = setup({ actions: { tell: reply(({ event }) => event.id) } }).createMachine({
  on: { ask: { actions: 'tell' } },
});

// The store is in memory, because the time of a real database would hide the overhead of telemetry.
const store = memoryStore();

async function start(nodeName) {
  const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
  await cluster.start({ nodeName, host: '127.0.0.1', port: 0, store });
  return cluster;
}

const server = await start('server');
const client = await start('client');
if (use !== 'none') {
  const { metrics, trace } = await import('@opentelemetry/api');
  const { MeterProvider } = await import('@opentelemetry/sdk-metrics');
  const { TracerProvider } = await import('@opentelemetry/sdk-trace');
  metrics.setGlobalMeterProvider(new MeterProvider());
  trace.setGlobalTracerProvider(new TracerProvider());
}
if (use === 'measured') {
  const { telemetry } = await import('../../dist/telemetry/index.js');
  for (const cluster of [server, client]) telemetry(cluster);
}

server.actors.behaviors.register('echo', ({ id }) => id);
const echo = await client.actors.spawn('echo', { on: server.getLocalNodeId() });
await entities(server, defineKind({ name: 'echoes', machine })).started;
const echoes = entities(client, { name: 'echoes' });
await Promise.all(Array.from({ length: KEYS }, (_, id) => echoes.create(`key ${id}`)));
const targets = { message: () => echo, event: (id) => echoes.get(`key ${id % KEYS}`) };

async function block(name) {
  const before = process.cpuUsage();
  let next = 0;
  const talk = async () => {
    while (next < SIZES[name]) {
      const id = next;
      next += 1;
      const answer = await targets[name](id).ask({ type: 'ask', id });
      if (answer !== id) throw new Error(`${id} was asked, and ${answer} answered`);
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, talk));
  const { user, system } = process.cpuUsage(before);
  return (user + system) / SIZES[name];
}

const found = {};
for (const name of Object.keys(SIZES)) {
  for (let round = 0; round < WARM_UPS; round += 1) await block(name);
  const blocks = [];
  for (let round = 0; round < BLOCKS; round += 1) blocks.push(await block(name));
  found[name] = Math.min(...blocks);
}
console.log(JSON.stringify(found));
process.exit();
