// The least work for large byte strings in a process with a node: one copy into reused memory at
// the sender, reads straight into a new array at the receiver, and a new turn after 1 MiB, as
// heartbeats need. It starts young collections as a node does, but has no records, checks or time
// limits.
import { once } from 'node:events';
import { connect as connectSocket, createServer, Socket } from 'node:net';
import { systemPorts } from '../../dist/parts.js';
import { duel } from '../messaging/duel.mjs';

/** The first byte of a message. `RESIZE` gives the length of later ones as a power of two. */
const [ASK, SEND, RESIZE] = [1, 2, 3];
const FIRST_BYTES = 2;
const TURN_BYTES = 1_048_576;
const BUSY_BYTES = 1_048_576;

const { collector } = systemPorts();

function writerOf(socket) {
  let [free, length] = [[], FIRST_BYTES];
  socket.setNoDelay(true).on('error', () => {});
  return (kind, bytes) => {
    if (bytes.length !== length) {
      socket.write(Buffer.alloc(length, Buffer.of(RESIZE, Math.log2(bytes.length))));
      [free, length] = [[], bytes.length];
    }
    const frame = free.pop() ?? Buffer.allocUnsafeSlow(length);
    frame.set(bytes);
    frame[0] = kind;
    const pool = free;
    socket.write(frame, () => pool.push(frame));
  };
}

/** The option `onread` of the socket that `socketOf` returns. */
function readerOf(socketOf, receive) {
  let [bytes, filled, turnBytes] = [Buffer.alloc(FIRST_BYTES), 0, 0];
  const fill = (count) => {
    filled += count;
    if (filled < bytes.length) return;
    const whole = bytes;
    bytes = Buffer.allocUnsafeSlow(whole[0] === RESIZE ? 2 ** whole[1] : whole.length);
    filled = 0;
    if (whole[0] !== RESIZE) receive(whole[0], whole);
  };
  const callback = (count) => {
    fill(count);
    collector.received(count);
    turnBytes += count;
    if (turnBytes < TURN_BYTES) return true;
    turnBytes = 0;
    setImmediate(() => socketOf().resume());
    return false;
  };
  return { buffer: () => bytes.subarray(filled), callback };
}

await duel({
  async serve(_, hit) {
    const server = createServer({ pauseOnConnect: true }, (accepted) => {
      const onread = readerOf(
        () => socket,
        (kind, bytes) => {
          hit();
          if (kind === ASK) write(ASK, bytes);
        },
      );
      // A server cannot give `onread` to its sockets.
      const socket = new Socket({ handle: accepted._handle, onread });
      const write = writerOf(socket);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return server.address().port;
  },

  async connect(port) {
    const waiting = [];
    const onread = readerOf(
      () => socket,
      (_, bytes) => waiting.shift()(bytes),
    );
    const socket = connectSocket({ port, host: '127.0.0.1', onread });
    await once(socket, 'connect');
    const write = writerOf(socket);
    return {
      ask: (bytes) =>
        new Promise((resolve) => {
          waiting.push(resolve);
          write(ASK, bytes);
        }),
      send: (bytes) => write(SEND, bytes),
      pressure: () => (socket.writableLength > BUSY_BYTES ? once(socket, 'drain') : null),
    };
  },
});
