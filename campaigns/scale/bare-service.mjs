// A baseline for the cold start of a cluster. It loads the same code and stretches the same secret.
// Then plain sockets agree on a key and prove their knowledge of the secret, without state machines
// or membership.
//   node bare-service.mjs <own number> <port of each>
import { createHmac } from 'node:crypto';
import { writeSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { systemKeys } from '../../dist/parts.js';

const PART_BYTES = 32;
/** Delay before dialling again, while a process is not listening yet. */
const RETRY_MS = 100;

const [index, ...ports] = process.argv.slice(2);
const tell = (what) => writeSync(1, `${what} ${process.hrtime.bigint()}\n`);
tell('starts');
const stretched = systemKeys.stretch(Buffer.from(process.env.CLUSTER_SECRET), 'default');
const own = systemKeys.pair();
let proven = 0;

createServer(prove).listen(Number(ports[index]), '127.0.0.1');
for (const port of ports.slice(0, index)) dial(Number(port));

function dial(port) {
  const socket = connect(port, '127.0.0.1');
  socket.once('error', () => setTimeout(dial, RETRY_MS, port));
  socket.once('connect', () => prove(socket));
}

/** Exchanges public keys, and then a value computed from both keys and the secret. */
function prove(socket) {
  let agreed = null;
  socket.setNoDelay(true).write(own.publicKey);
  socket.on('readable', () => {
    for (let part = socket.read(PART_BYTES); part; part = socket.read(PART_BYTES)) {
      if (agreed) {
        if (!part.equals(agreed)) throw new Error('the other side does not know the secret');
        proven += 1;
        if (proven === ports.length - 1) tell('met');
      } else {
        agreed = createHmac('sha256', stretched).update(own.agree(part)).digest();
        socket.write(agreed);
      }
    }
  });
}
