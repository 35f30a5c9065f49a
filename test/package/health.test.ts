/** `/livez` and `/readyz` of the installed package in the servers that people use. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { emptyProject } from './empty-project.ts';
import { npm } from './managers.ts';
import { packedTarball } from './packed.ts';

const INSTALL_TIMEOUT_MS = 300_000;
const PACKAGES = ['xstate@5.33.5', 'rxjs@7.8.2', 'express@5.3.0', 'fastify@5.12.13'];

const PROGRAM = `
import express from 'express';
import fastify from 'fastify';
import { createCluster, healthHandler } from 'chartmesh';

const cluster = createCluster();
const host = '127.0.0.1';

const withExpress = express();
withExpress.use(healthHandler(cluster));
withExpress.get('/', (_, response) => response.send('the service'));
const server = await new Promise((resolve) => {
  const listening = withExpress.listen(0, host, () => resolve(listening));
});

const withFastify = fastify();
const health = healthHandler(cluster);
withFastify.get('/livez', health);
withFastify.get('/readyz', health);
withFastify.get('/', async () => 'the service');

const addresses = {
  Express: \`http://\${host}:\${server.address().port}\`,
  Fastify: await withFastify.listen({ host, port: 0 }),
};
const answers = { Express: [], Fastify: [] };
const ask = async (path, method = 'GET') => {
  for (const [name, address] of Object.entries(addresses)) {
    const response = await fetch(address + path, { method, headers: { connection: 'close' } });
    answers[name].push([response.status, await response.text()]);
  }
};
await ask('/readyz');
await ask('/livez');
await cluster.start({ nodeName: 'a', host, port: Number(process.argv[2]) });
await ask('/readyz?verbose');
await ask('/readyz', 'HEAD');
await ask('/');
await ask('/?next=/readyz');
await cluster.stop();
await withFastify.close();
server.close();
console.log(JSON.stringify(answers));
`;

const ANSWERS = [
  [503, '{"isReady":false,"reason":"stopped","detail":"the node does not run"}\n'],
  [200, '{"isAlive":true}\n'],
  [200, '{"isReady":true,"reason":null,"detail":null}\n'],
  [200, ''],
  [200, 'the service'],
  [200, 'the service'],
];

test('`healthHandler` serves /livez and /readyz in Express and Fastify, and leaves other routes alone', {
  timeout: INSTALL_TIMEOUT_MS,
}, async () => {
  const tarball = packedTarball();
  const folder = emptyProject();
  npm.add(folder, [tarball.path, ...PACKAGES]);
  writeFileSync(join(folder, 'servers.mjs'), PROGRAM);
  const printed = execFileSync(process.execPath, ['servers.mjs', `${await freePort()}`], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect(JSON.parse(printed)).toEqual({ Express: ANSWERS, Fastify: ANSWERS });
});
