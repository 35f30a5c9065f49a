// A replica and a caller of Moleculer, for `bench/overload`.
import moleculer from 'moleculer';

const WAIT_MS = 60_000;

function brokerOf(nodeID, ports, more) {
  const urls = Object.entries(ports).map(([name, port]) => `tcp://127.0.0.1:${port}/${name}`);
  const transporter = { type: 'TCP', options: { udpDiscovery: false, urls, gossipPeriod: 1 } };
  const broker = new moleculer.ServiceBroker({ nodeID, logger: false, transporter, ...more });
  // After its first gossip, a broker would otherwise dial the others by the name of the host.
  broker.transit.tx.getNodeAddress = () => '127.0.0.1';
  return broker;
}

export async function startReplica({ name, ports, options }, { run, concurrency = 1 }) {
  const { maxQueueSize } = options;
  const bulkhead = { enabled: maxQueueSize !== undefined, concurrency, maxQueueSize };
  const broker = brokerOf(name, ports, { bulkhead });
  broker.createService({ name: 'bench', actions: { work: () => run() } });
  await broker.start();
}

export async function startCaller({ name, ports, replicas }, timeout) {
  const broker = brokerOf(name, ports);
  await broker.start();
  await broker.waitForServices('bench', WAIT_MS, 100);
  for (
    let waited = 0;
    broker.registry.getActionEndpoints('bench.work').count() < replicas.length;
  ) {
    if (waited >= WAIT_MS) throw new Error(`${name} has not found all replicas`);
    await broker.Promise.delay(100);
    waited += 100;
  }
  return () => broker.call('bench.work', {}, { timeout });
}

export const isRefusal = ({ type }) => type === 'QUEUE_FULL';
