import { connect } from 'node:net';
import type { Network } from '../ports.ts';
import { connectSharing } from './shared-buffer.ts';
import { tcpDial } from './tcp-dial.ts';
import { tcpLink } from './tcp-link.ts';
import { tcpListen } from './tcp-listen.ts';

/** Links over plain TCP. No behavior of a peer can throw here or cause an unhandled error. */
export function tcpNetwork({ sharesBuffer = true } = {}): Network {
  return {
    dial: (to, done) => tcpDial(to, done, tcpLink, sharesBuffer ? connectSharing : connect),
    listen: (at, handlers) => tcpListen(at, handlers),
  };
}
