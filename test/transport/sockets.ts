import { once } from 'node:events';
import {
  type AddressInfo,
  connect,
  createServer,
  type Socket,
  type TcpNetConnectOpts,
} from 'node:net';
import { onTestFinished } from 'vitest';

/** Both ends of a connection over loopback, until the test ends. */
export async function sockets(
  open: (options: TcpNetConnectOpts) => Socket = connect,
): Promise<{ near: Socket; far: Socket }> {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const far = open({
    port: (server.address() as AddressInfo).port,
    host: '127.0.0.1',
  }).setNoDelay();
  const [[near]] = await Promise.all([once(server, 'connection'), once(far, 'connect')]);
  server.close();
  onTestFinished(() => {
    far.destroy();
    near.destroy();
  });
  return { near, far };
}

/** Blocks the process for longer than the read budget of one tick. */
export function endTurn(): void {
  const until = performance.now() + 6;
  while (performance.now() < until);
}
