import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { inspect } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { natsTransport } from '../../../../src/sharding/index.ts';

/** Greets like a NATS server without TLS, and records what its clients send. */
async function plainServer() {
  const received: string[] = [];
  const server = createServer((socket) => {
    socket
      .on('error', () => {})
      .write('INFO {"max_payload":1048576,"headers":true,"version":"2.10.0"}\r\n');
    socket.setEncoding('utf8').on('data', (text: string) => {
      received.push(text);
      if (text.includes('PING')) socket.write('PONG\r\n');
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, received };
}

const LOGIN = { user: 'shop', pass: 'tulip-harbour-7' };

test('with a `tls://` address, a server without TLS is refused before it gets the login', async () => {
  const { address, received } = await plainServer();
  await expect(natsTransport({ servers: `tls://${address}`, ...LOGIN })).rejects.toMatchObject({
    name: 'TransportDownError',
  });
  expect(received).toEqual([]);
});

test('an array of `nats://` addresses with `user` and `pass` logs in without TLS', async () => {
  const { address, received } = await plainServer();
  await (await natsTransport({ servers: [`nats://${address}`, address], ...LOGIN })).close();
  expect(received.join('')).toContain('"pass":"tulip-harbour-7"');
});

test.each([
  ['a password', (address: string) => `nats://shop:tulip-harbour-7@${address}`],
  ['a token', (address: string) => [address, `tulip-harbour-7@${address}`]],
  ['a comma', (address: string) => `${address},${address}`],
])('an address with %s is refused, and is not quoted', async (_, serversAt) => {
  const { address, received } = await plainServer();
  const error = await natsTransport({ servers: serversAt(address) }).catch((thrown) => thrown);
  expect(error).toMatchObject({
    name: 'InvalidShardingOptionError',
    message: expect.stringContaining(
      'user and pass, or as token, and several addresses as an array',
    ),
  });
  expect(inspect(error)).not.toContain('tulip');
  expect(received).toEqual([]);
});
