import { once } from 'node:events';
import * as http from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { spawn } from '../../harness/child-process.mjs';
import { systemClock } from '../../src/system/clock.ts';
import { HttpTraffic } from '../../src/system/http/traffic.ts';
import { listen, plain } from './http-requests.fixtures.ts';

test('connections that were sent to a child process are forgotten', async () => {
  const traffic = new HttpTraffic(systemClock);
  const program = "process.on('message', (_, socket) => socket.destroy())";
  const child = spawn(process.execPath, ['-e', program], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  onTestFinished(() => {
    traffic.close();
    child.kill();
  });
  const port = await listen(
    http.createServer().on('upgrade', ({ socket }) => child.send('take', socket)),
  );
  for (let count = 0; count < 5; count += 1) {
    const client = plain(port).resume();
    client.write('GET / HTTP/1.1\r\nHost: shop\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n');
    await once(client, 'close');
  }
  expect(traffic.connections.size).toBe(1);
});
