// This server stands for an image provider, which bills once for each idempotency key. During an
// outage it still does the work, but its gateway responds with 504.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

const photosByKey = new Map<unknown, unknown>();
let isDown = false;

const server = createServer(({ url, headers }, response) => {
  photosByKey.set(headers['idempotency-key'], url);
  response.writeHead(isDown ? 504 : 204).end();
});
await once(server.listen(0, '127.0.0.1'), 'listening');

export const providerUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

export function outage(): void {
  isDown = !isDown;
  console.log(isDown ? 'the provider is down until you type outage again' : 'the provider is back');
}

export function bill(): void {
  const photos = new Set(photosByKey.values()).size;
  console.log(`the provider bills ${photosByKey.size} thumbnails for ${photos} photos`);
}
