// Starts a gateway and two replicas each of pricing and inventory: `npm run services`. Typing
// `deploy` replaces every process with the next version. This file and `platform/` stand for the
// hosting platform, and do not use chartmesh. docs/cluster/services.md walks through the services.
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import { Balancer } from './platform/balancer.ts';
import { Instance } from './platform/instance.ts';

/** The HTTP ports of the balancer and of two gateways, then the ports of six nodes. */
const PORTS = process.env.PORTS ?? '8000,8001,8002,4001,4002,4003,4004,4005,4006';
const [publicPort = 0, ...ports] = PORTS.split(',').map(Number);
const [httpPorts, nodePorts] = [ports.slice(0, 2), ports.slice(2)];

const GATEWAYS = ['gateway-1', 'gateway-2'];
const REPLICAS = ['pricing-1', 'pricing-2', 'inventory-1', 'inventory-2'];
const NAMES = [...GATEWAYS, ...REPLICAS];

const portOf = (name: string) => nodePorts[NAMES.indexOf(name)];
const shared = {
  SEEDS: REPLICAS.map((name) => `127.0.0.1:${portOf(name)}`).join(),
  CHARTMESH_SECRET: process.env.CHARTMESH_SECRET ?? randomBytes(32).toString('hex'),
};
const instances = new Map<string, Instance>();
let version = 1;
let isStopping = false;

/** The gateways take turns, so that the new one runs before the old one stops. */
const gatewayOf = (release: number) => `gateway-${2 - (release % 2)}`;
const httpPortOf = (release: number) => httpPorts[GATEWAYS.indexOf(gatewayOf(release))] ?? 0;

async function start(name: string): Promise<void> {
  if (isStopping) throw new Error('the services are stopping');
  const program = new URL(name.replace(/-\d$/, '.ts'), import.meta.url);
  const instance = new Instance(program, name, {
    ...shared,
    NODE_PORT: String(portOf(name)),
    HTTP_PORT: String(httpPortOf(version)),
    VERSION: String(version),
  });
  instances.set(name, instance);
  await instance.ready;
}

async function deploy(balancer: Balancer): Promise<void> {
  version += 1;
  for (const name of REPLICAS) {
    await instances.get(name)?.stop();
    await start(name);
  }
  await start(gatewayOf(version));
  await balancer.switchTo(httpPortOf(version));
  await instances.get(gatewayOf(version - 1))?.stop();
  console.log(`version ${version} runs`);
}

async function stopAll(exitCode: number): Promise<void> {
  if (isStopping) return;
  isStopping = true;
  await Promise.all([...instances.values()].map((instance) => instance.stop()));
  process.exit(exitCode);
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void stopAll(0));

try {
  await Promise.all([gatewayOf(version), ...REPLICAS].map(start));
  const balancer = new Balancer(httpPortOf(version));
  await balancer.listen(publicPort);
  console.log(`try http://127.0.0.1:${publicPort}/quote/tea, or type deploy; Ctrl+C ends all`);
  for await (const line of createInterface(process.stdin)) {
    if (line.trim() === 'deploy') await deploy(balancer);
    else console.log('type deploy, or press Ctrl+C');
  }
} catch (error) {
  if (!isStopping) console.error(String(error));
  await stopAll(1);
}
