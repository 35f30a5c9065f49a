// The least work for large byte strings in a process with a node: one copy into reused memory at
// the sender, one copy into a new array at the receiver, and a new turn after each full read.
// There are no records, checks or time limits, so chartmesh cannot be faster than this.
import { once } from 'node:events';
import { connect as connectSocket, createServer } from 'node:net';
import { LocalCluster, readIntoSharedBuffer, SHARED_BYTES, systemPorts } from '../../dist/parts.js';
import { duel } from '../messaging/duel.mjs';

const [ASK, SEND] = [1, 2];
/** A kind, and the length as a power of two. */
const HEAD_BYTES = 2;
const BUSY_BYTES = 1_048_576;

function writerOf(socket) {
  const free = [];
  socket.setNoDelay(true).on('error', () => {});
  return (kind, bytes) => {
    const length = HEAD_BYTES + bytes.length;
    const last = free.pop();
    const frame = last?.length === length ? last : Buffer.allocUnsafeSlow(length);
    frame.set([kind, Math.log2(bytes.length)]);
    frame.set(bytes, HEAD_BYTES);
    socket.write(frame, () => free.push(frame));
  };
}

function read(socket, receive) {
  let [kind, bytes, filled] = [0, null, 0];
  const take = (chunk, at) => {
    if (kind === 0) kind = chunk[at];
    else if (bytes === null) bytes = Buffer.allocUnsafeSlow(2 ** chunk[at]);
    else {
      const copied = chunk.copy(bytes, filled, at);
      filled += copied;
      if (filled < bytes.length) return copied;
      receive(kind, bytes);
      [kind, bytes, filled] = [0, null, 0];
      return copied;
    }
    return 1;
  };
  readIntoSharedBuffer(socket, (chunk) => {
    for (let at = 0; at < chunk.length; ) at += take(chunk, at);
    if (chunk.length < SHARED_BYTES) return;
    socket.pause();
    setImmediate(() => socket.resume());
  });
  socket.resume();
}

const node = new LocalCluster({ ...systemPorts(), allowPortZero: true });
await node.start({ nodeName: 'idle', host: '127.0.0.1', port: 0 });

await duel({
  async serve(_, hit) {
    const server = createServer((socket) => {
      const write = writerOf(socket);
      read(socket, (kind, bytes) => {
        hit();
        if (kind === ASK) write(ASK, bytes);
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return server.address().port;
  },

  async connect(port) {
    const socket = connectSocket(port, '127.0.0.1');
    await once(socket, 'connect');
    const write = writerOf(socket);
    const waiting = [];
    read(socket, (_, bytes) => waiting.shift()(bytes));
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
