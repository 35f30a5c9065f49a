import { connect, isIP, type Socket, type TcpNetConnectOpts } from 'node:net';
import type { Dialled, SocketAddress } from '../ports.ts';
import { type MakeLink, tcpLink } from './tcp-link.ts';

// Captured at import, so that fake timers installed later have no effect here.
const nextTick = process.nextTick.bind(process);

export function tcpDial(
  to: SocketAddress,
  done: (result: Dialled) => void,
  makeLink: MakeLink = tcpLink,
  open: (options: TcpNetConnectOpts) => Socket = connect,
): () => void {
  let answered = false;
  const answer = (result: Dialled) => {
    if (answered) return;
    answered = true;
    done(result);
  };
  const problem = addressProblem(to);
  if (problem) {
    nextTick(() => answer(failed(new Error(problem))));
    return () => {
      answered = true;
    };
  }

  const socket = open({ host: to.host, port: to.port, noDelay: true, keepAlive: true });
  const onError = (error: Error) => answer(failed(error));
  // This listener stays, since an aborted socket may still fail.
  socket.on('error', onError);
  socket.once('close', () => onError(new Error('closed while connecting')));
  socket.once('connect', () => {
    if (answered) return;
    socket.pause();
    answer(connected(socket, makeLink));
  });
  return () => {
    if (answered) return;
    answered = true;
    socket.destroy();
  };
}

function connected(socket: Socket, makeLink: MakeLink): Dialled {
  if (isSelfConnect(socket)) {
    socket.destroy();
    return { ok: false, failure: 'refused', error: new Error('nothing listens at the address') };
  }
  const link = makeLink(socket);
  if (link) return { ok: true, link };
  socket.destroy();
  return failed(new Error('closed while connecting'));
}

/** A dial to a local ephemeral port reaches itself if the kernel picks that port as the source. */
function isSelfConnect(socket: Socket): boolean {
  return socket.localPort === socket.remotePort && socket.localAddress === socket.remoteAddress;
}

function failed(error: Error): Dialled {
  const refused = 'code' in error && error.code === 'ECONNREFUSED';
  return { ok: false, failure: refused ? 'refused' : 'unreachable', error };
}

/** Finds addresses for which `connect` would throw or ask a resolver. */
function addressProblem({ host, port }: SocketAddress): string | null {
  if (isIP(host) === 0) return `not an IP address: ${JSON.stringify(host)}`;
  if (!Number.isInteger(port) || port < 1 || port > 65_535) return `not a port: ${port}`;
  return null;
}
