// This server stands for an image provider, which bills once for each idempotency key. During an
// outage it still does the work, but its gateway responds with 504. While it throttles, it does no
// work, and asks its callers to come back in an hour.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

const photosByKey = new Map<unknown, unknown>();
const requestsByAlbum = new Map<string, number>();
let isDown = false;
let isThrottling = false;

const server = createServer(({ url = '', headers }, response) => {
  const [album = ''] = url.slice(1).split('-');
  requestsByAlbum.set(album, (requestsByAlbum.get(album) ?? 0) + 1);
  if (isThrottling) return void response.writeHead(429, { 'retry-after': '3600' }).end();
  photosByKey.set(headers['idempotency-key'], url);
  response.writeHead(isDown ? 504 : 204).end();
});
await once(server.listen(0, '127.0.0.1'), 'listening');

export const providerUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

export function outage(): void {
  isDown = !isDown;
  console.log(isDown ? 'the provider is down until you type outage again' : 'the provider is back');
}

export function throttle(): void {
  isThrottling = !isThrottling;
  console.log(
    isThrottling
      ? 'the provider throttles until you type throttle again'
      : 'the provider accepts requests',
  );
}

export function requests(): void {
  const counts = [...requestsByAlbum].sort().map(([album, count]) => `${count} for ${album}`);
  console.log(`the provider has received these requests: ${counts.join(', ') || 'none'}.`);
}

export function bill(): void {
  const photos = new Set(photosByKey.values()).size;
  console.log(`the provider bills ${photosByKey.size} thumbnails for ${photos} photos`);
}
