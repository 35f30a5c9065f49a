import type { Network } from '../ports.ts';
import { connectSharing } from './shared-buffer.ts';
import { tcpDial } from './tcp-dial.ts';
import { tcpLink } from './tcp-link.ts';
import { tcpListen } from './tcp-listen.ts';

/** Links over plain TCP. No behavior of a peer can throw here or cause an unhandled error. */
export function tcpNetwork(): Network {
  return {
    dial: (to, done) => tcpDial(to, done, tcpLink, connectSharing),
    listen: (at, handlers) => tcpListen(at, handlers),
  };
}
