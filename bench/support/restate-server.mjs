// A server of Restate as a child of this process, which serves the handlers and calls them.
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { createServer } from 'node:http2';
import { createRequire } from 'node:module';
import { json } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { spawn } from '../../harness/child-process.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { isOffline } from './offline.mjs';

const HOST = '127.0.0.1';
const START_TRIES = 200;

const agent = new Agent({ keepAlive: true });

export async function loadSdk(importer) {
  // By default the SDK logs each invocation.
  process.env.RESTATE_LOGGING = 'ERROR';
  const { load } = await import(importer);
  return load('@restatedev/restate-sdk');
}

/**
 * Starts the server with its data in `folder`, and registers `services`. They are served over
 * HTTP/2, so that an invocation keeps one stream and is not replayed after each step. `settings`
 * are further environment variables of the server.
 *
 * @returns The server's process id, and a function that calls a handler by its path.
 */
export async function startRestate({ importer, folder, services, settings }) {
  if (!isOffline()) {
    throw new Error('Restate looks for updates: run it in a network namespace with only loopback');
  }
  const { createEndpointHandler } = await loadSdk(importer);
  const endpoint = createServer(createEndpointHandler({ services }));
  await once(endpoint.listen(0, HOST), 'listening');
  const ports = { ingress: await freePort(), admin: await freePort(), own: await freePort() };
  const { pid } = spawnServer(importer, folder, ports, settings);
  const uri = `http://${HOST}:${endpoint.address().port}`;
  await untilDone(() => post(ports.admin, '/deployments', { uri }));
  return { pid, call: (path, body) => post(ports.ingress, path, body) };
}

/** Retries a call while the server starts. */
export async function untilDone(call) {
  for (let tries = 1; ; tries += 1) {
    try {
      return await call();
    } catch (error) {
      if (tries === START_TRIES) throw error;
      await pause(500);
    }
  }
}

/** Every address is given, so that the server neither listens on nor looks for another one. */
function spawnServer(importer, folder, { ingress, admin, own }, settings) {
  const name = `@restatedev/restate-server-${process.platform}-${process.arch}/bin/restate-server`;
  const options = [
    ['--listen-mode', 'tcp'],
    ['--node-name', 'bench'],
    ['--base-dir', folder],
    ['--bind-ip', HOST],
    ['--bind-port', own],
    ['--advertised-host', HOST],
  ];
  const env = {
    ...settings,
    RESTATE_DISABLE_TELEMETRY: 'true',
    RESTATE_LOG_FILTER: 'error,octocrab=off',
    RESTATE_INGRESS__BIND_ADDRESS: `${HOST}:${ingress}`,
    RESTATE_ADMIN__BIND_ADDRESS: `${HOST}:${admin}`,
  };
  const program = createRequire(importer).resolve(name);
  return spawn(program, ['--no-logo', ...options.flat()], { env, stdio: 'inherit' });
}

async function post(port, path, body) {
  const headers = { 'content-type': 'application/json' };
  const sent = request({ host: HOST, port, path, method: 'POST', agent, headers });
  const [response] = await once(sent.end(JSON.stringify(body)), 'response');
  const answer = await json(response);
  if (response.statusCode >= 300) throw new Error(`${path}: ${JSON.stringify(answer)}`);
  return answer;
}
