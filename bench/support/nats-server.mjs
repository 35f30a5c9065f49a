// Starts a NATS server for a benchmark.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { spawn } from '../../harness/child-process.mjs';

const PROGRAM = 'nats-server';
/**
 * By default the server refuses messages of 1 MiB, and drops a client that has 64 of them pending.
 */
const CONFIG = 'max_payload: 8MB\nmax_pending: 1GB\n';
const LISTENING = /Listening for client connections on (\S+)/;

/** The version, such as `nats-server: v2.9.10`; null when not installed. */
export function natsServerVersion() {
  const { status, stdout } = spawnSync(PROGRAM, ['--version'], { encoding: 'utf8' });
  return status === 0 ? stdout.trim() : null;
}

/** Starts a server and returns its address. The server ends with this process. */
export async function startNatsServer() {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-nats-'));
  const config = join(folder, 'nats.conf');
  writeFileSync(config, CONFIG);
  const server = spawn(PROGRAM, ['--addr', '127.0.0.1', '--port', '-1', '--config', config], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  process.once('exit', () => {
    server.kill('SIGKILL');
    rmSync(folder, { recursive: true });
  });
  let log = '';
  for await (const text of server.stderr.iterator({ destroyOnReturn: false })) {
    log += text;
    const [, address] = LISTENING.exec(log) ?? [];
    if (address) {
      server.stderr.resume();
      return address;
    }
  }
  throw new Error(`${PROGRAM} has not started:\n${log}`);
}
