// Stands for the load balancer of a hosting platform. Pages need no sticky sessions.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

/** Forwards each connection to the next of the ports that are in `ready` at that time. */
export async function balance(port: number, ready: ReadonlySet<number>): Promise<void> {
  let turn = 0;
  const server = createServer({ noDelay: true }, (browser) => {
    const target = [...ready][turn++ % ready.size];
    if (target === undefined) return void browser.destroy();
    const upstream = connect({ host: '127.0.0.1', port: target, noDelay: true });
    // An error closes both sockets, and the page then reconnects.
    pipeline(browser, upstream, browser, () => upstream.destroy());
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
}
