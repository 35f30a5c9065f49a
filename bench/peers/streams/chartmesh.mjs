// Two nodes with the default limits. A secret makes them encrypt their link.
import { freePort } from '../../../harness/free-port.mjs';
import { load } from '../../support/build.mjs';
import { chunks, tokens } from './methods.mjs';

const { createCluster } = await load('index.js');

async function start(nodeName, seeds, tls) {
  const cluster = createCluster();
  const port = await freePort();
  const secret = tls ? { clusterSecret: 'the secret of the benchmark of streams' } : {};
  await cluster.start({ nodeName, host: '127.0.0.1', port, seeds, ...secret });
  return { actors: cluster.actors, port };
}

export async function serve({ tls }) {
  const { actors, port } = await start('server', [], tls);
  await actors.serve('bench', { echo: (token) => token, tokens, download: (pace) => chunks(pace) });
  return port;
}

export async function connect(port, { tls }) {
  const { actors } = await start('caller', [`127.0.0.1:${port}`], tls);
  const service = actors.service('bench');
  await service.waitFor('download');
  return {
    echo: (token) => service.ask('echo', token),
    async read(method, pace, take) {
      for await (const item of service.stream(method, pace)) {
        const pause = take(item);
        if (pause) await pause;
      }
    },
  };
}
