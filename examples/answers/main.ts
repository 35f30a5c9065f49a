// Builds the page, and starts a gateway and a chat service: `npm run answers`. Typing `deploy`
// replaces both. This file stands for the hosting platform, and does not use chartmesh.
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import { build } from 'esbuild';
import { Balancer } from '../services/platform/balancer.ts';
import { Instance } from '../services/platform/instance.ts';

/** The HTTP ports of the balancer and of two gateways, then the ports of four nodes. */
const PORTS = process.env.PORTS ?? '8000,8001,8002,4001,4002,4003,4004';
const [publicPort = 0, ...ports] = PORTS.split(',').map(Number);
const [httpPorts, nodePorts] = [ports.slice(0, 2), ports.slice(2)];
const shared = {
  SEEDS: nodePorts.map((port) => `127.0.0.1:${port}`).join(),
  CHARTMESH_SECRET: process.env.CHARTMESH_SECRET ?? randomBytes(32).toString('hex'),
};
const instances: Instance[] = [];
let isStopping = false;

/** Versions alternate between two sets of ports, so the new one runs before the old one stops. */
const httpPortOf = (version: number) => httpPorts[version % 2] ?? 0;

async function start(version: number): Promise<void> {
  for (const [index, role] of ['chat', 'gateway'].entries()) {
    if (isStopping) throw new Error('the example is stopping');
    const instance = new Instance(new URL(`${role}.ts`, import.meta.url), `${role}-${version}`, {
      ...shared,
      NODE_PORT: String(nodePorts[2 * index + (version % 2)]),
      HTTP_PORT: String(httpPortOf(version)),
    });
    instances.push(instance);
    await instance.ready;
  }
}

async function deploy(version: number, balancer: Balancer): Promise<void> {
  await start(version);
  void balancer.switchTo(httpPortOf(version));
  console.log(`version ${version} runs, and the previous one finishes its answers`);
  await Promise.all(instances.slice(-4, -2).map((instance) => instance.stop()));
}

async function stopAll(exitCode: number): Promise<void> {
  if (isStopping) return;
  isStopping = true;
  await Promise.all(instances.map((instance) => instance.stop()));
  process.exit(exitCode);
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void stopAll(0));

try {
  await build({
    absWorkingDir: import.meta.dirname,
    entryPoints: ['page/index.html', 'page/main.ts'],
    loader: { '.html': 'copy' },
    outdir: 'dist',
    bundle: true,
    minify: true,
  });
  let version = 1;
  await start(version);
  const balancer = new Balancer(httpPortOf(version));
  await balancer.listen(publicPort);
  console.log(`open http://127.0.0.1:${publicPort}, or type deploy; Ctrl+C ends all`);
  for await (const line of createInterface(process.stdin)) {
    if (line.trim() === 'deploy') await deploy(++version, balancer);
    else console.log('type deploy, or press Ctrl+C');
  }
} catch (error) {
  if (!isStopping) console.error(String(error));
  await stopAll(1);
}
