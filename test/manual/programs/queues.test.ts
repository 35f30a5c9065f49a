import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { everyBlockOf, filesOf } from '../../../harness/manual/blocks.ts';
import { runFiles } from '../pages/run-program.ts';
import { replaced } from './load-source.ts';

/** Runs the guide's programs against a receiver that gives this first answer, and then succeeds. */
async function deliver(answer: (response: ServerResponse) => void) {
  const requests: { at: number; key: unknown }[] = [];
  const server = createServer(({ headers }, response) => {
    if (requests.push({ at: Date.now(), key: headers['idempotency-key'] }) > 1) response.end();
    else answer(response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const cwd = mkdtempSync(join(tmpdir(), 'chartmesh-queues-'));
  onTestFinished(() => {
    server.close().closeAllConnections();
    rmSync(cwd, { recursive: true });
  });
  const url = `'http://127.0.0.1:${(server.address() as AddressInfo).port}'`;
  const files = filesOf(everyBlockOf('docs/entities/queues.md', 'ts'));
  const edited = {
    ...files,
    'webhooks.ts': replaced(files['webhooks.ts'] ?? '', '10_000', '1_500'),
    'producer.ts': replaced(files['producer.ts'] ?? '', "process.argv[2] ?? ''", url),
  };
  const producer = runFiles(edited, 'producer.ts', { cwd });
  expect(await producer.exit(), producer.log).toBe(0);
  runFiles(edited, 'worker.ts', { cwd });
  await expect.poll(() => requests).toHaveLength(2);
  expect(requests[1]?.key).toBe(requests[0]?.key);
  return requests.map(({ at }) => at);
}

describe('the webhooks of the guide to queues are delivered again', () => {
  test('after a Retry-After in seconds', async () => {
    const [first = 0, second] = await deliver((to) =>
      to.writeHead(429, { 'retry-after': '3' }).end(),
    );
    expect(second).toBeGreaterThan(first + 2_900);
  });

  test('after a Retry-After that is a date', async () => {
    let date = '';
    const [, second] = await deliver((to) => {
      date = new Date(Date.now() + 4_000).toUTCString();
      to.writeHead(503, { 'retry-after': date }).end();
    });
    expect(second).toBeGreaterThan(Date.parse(date) - 100);
  });

  test('after a receiver has never answered, whose connection is closed', async () => {
    let isClosed = false;
    await deliver((to) =>
      to.on('close', () => {
        isClosed = true;
      }),
    );
    expect(isClosed).toBe(true);
  });
});
