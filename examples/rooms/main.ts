// Starts planning poker on three processes: `npm run rooms`. Typing `deploy` restarts them in turn.
// This file stands for the hosting platform. docs/cluster/rooms.md walks through the service.
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import { Instance } from '../services/platform/instance.ts';
import { balance } from './balancer.ts';

/** The port of the page, the HTTP ports of the three processes, and the ports of their nodes. */
const ports = (process.env.PORTS ?? '8000,8001,8002,8003,4001,4002,4003').split(',');
const [httpPorts, nodePorts] = [ports.slice(1, 4), ports.slice(4)];
const shared = {
  SEEDS: nodePorts.map((port) => `127.0.0.1:${port}`).join(),
  CHARTMESH_SECRET: process.env.CHARTMESH_SECRET ?? randomBytes(32).toString('hex'),
};
const instances: Instance[] = [];
const ready = new Set<number>();
let isStopping = false;

async function restart(index: number): Promise<void> {
  const port = Number(httpPorts[index]);
  ready.delete(port);
  await instances[index]?.stop();
  if (isStopping) throw new Error('the processes are stopping');
  const env = {
    ...shared,
    HTTP_PORT: String(port),
    NODE_PORT: String(nodePorts[index]),
  };
  const instance = new Instance(new URL('server.ts', import.meta.url), `rooms-${index + 1}`, env);
  instances[index] = instance;
  await instance.ready;
  ready.add(port);
}

async function deploy(): Promise<void> {
  for (const index of httpPorts.keys()) await restart(index);
  console.log('deployed');
}

async function stopAll(exitCode: number): Promise<void> {
  if (isStopping) return;
  isStopping = true;
  await Promise.all(instances.map((instance) => instance.stop()));
  process.exit(exitCode);
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void stopAll(0));

try {
  await balance(Number(ports[0]), ready);
  await Promise.all([...httpPorts.keys()].map(restart));
  for (const user of ['ann', 'bob', 'cy']) {
    console.log(`open http://127.0.0.1:${ports[0]}/?table=sprint&user=${user}`);
  }
  console.log('type deploy, or press Ctrl+C');
  for await (const line of createInterface(process.stdin)) {
    if (line.trim() === 'deploy') await deploy();
    else console.log('type deploy, or press Ctrl+C');
  }
} catch (error) {
  if (!isStopping) console.error(String(error));
  await stopAll(1);
}
