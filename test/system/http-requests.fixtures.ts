import { once } from 'node:events';
import * as net from 'node:net';
import { onTestFinished } from 'vitest';

export const HOST = '127.0.0.1';

export async function listen(server: net.Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as net.AddressInfo).port;
}

export const plain = (port: number) => net.connect(port, HOST);
