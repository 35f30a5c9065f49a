// A replica and a caller of chartmesh, for the benchmark of overload.
import { load } from '../support/build.mjs';

const { createCluster } = await load('index.js');

export async function start(name, ports, seeds, config = {}) {
  const cluster = createCluster();
  await cluster.start({
    nodeName: name,
    host: '127.0.0.1',
    port: ports[name],
    seeds: seeds.map((seed) => `127.0.0.1:${ports[seed]}`),
    clusterSecret: 'the secret of the benchmark of overload',
    ...config,
  });
  return cluster;
}

export async function startReplica({ name, ports, replicas }, { run, concurrency }) {
  const { actors } = await start(name, ports, replicas.slice(0, replicas.indexOf(name)));
  await actors.serve('bench', { work: run }, { concurrency });
}

export async function startCaller({ name, ports, replicas, options: { by } }, timeoutMs) {
  const { actors } = await start(name, ports, replicas);
  const service = actors.service('bench', { by, timeoutMs });
  await service.waitFor('work');
  return () => service.ask('work');
}

export const isRefusal = ({ reason }) => reason === 'busy' || reason === 'overloaded';
