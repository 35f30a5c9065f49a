// The server or the caller of one compared program. It runs the commands of its parent process.
import { setTimeout as sleep } from 'node:timers/promises';
import { CHUNK_BYTES, endStreams, tokenAt } from './methods.mjs';

const ASK_PAUSE_MS = 2;
/** No stream of this length ends before `endStreams`. */
const ENDLESS = 1_000_000;

let client;
let received = 0;
const reads = [];

/** A slow reader takes four chunks a millisecond at most, and stalls after each 256 MiB. */
function pauseAfter(count) {
  if (count % 4_096 === 0) return sleep(500);
  return count % 4 === 0 ? sleep(1) : undefined;
}

/** Checks each item, because a program that lost some would look cheap. */
function reader({ method, isSlow }, onFirst) {
  let count = 0;
  return (item) => {
    const isRight = method === 'tokens' ? item.index === count : item.length === CHUNK_BYTES;
    if (!isRight) throw new Error(`item ${count} of a stream is wrong`);
    if (count === 0) onFirst?.();
    count += 1;
    received += 1;
    return isSlow ? pauseAfter(count) : undefined;
  };
}

const commands = {
  serve: async (program) => (await import(program.file)).serve(program),

  async connect(program, port) {
    client = await (await import(program.file)).connect(port, program);
  },

  /** Reads one stream to its end. */
  async read(load, count) {
    const before = received;
    await client.read(load.method, { count }, reader(load));
    if (received - before !== count) throw new Error('a stream has ended early');
  },

  /** Resolves once each stream has delivered an item. A failed stream ends the process. */
  async open(load) {
    const { method, streams, everyMs = 0 } = load;
    const firsts = Array.from({ length: streams }, (_, at) => {
      const pace = { count: ENDLESS, everyMs, offsetMs: Math.floor((at * everyMs) / streams) };
      return new Promise((resolve) => reads.push(client.read(method, pace, reader(load, resolve))));
    });
    await Promise.all(firsts);
  },

  endStreams,

  async untilEnded() {
    await Promise.all(reads.splice(0));
  },

  usage() {
    const { user, system } = process.cpuUsage();
    return { cpuUs: user + system, received };
  },

  /** V8 frees the buffers of one collection in the background, and the next one waits for that. */
  liveBytes() {
    globalThis.gc();
    globalThis.gc();
    const { heapUsed, external } = process.memoryUsage();
    return heapUsed + external;
  },

  /** The sorted durations of asks that are made one after another. */
  async askFor(ms) {
    const times = [];
    for (const endAt = performance.now() + ms; performance.now() < endAt;) {
      const askedAt = performance.now();
      await client.echo(tokenAt(0));
      times.push(performance.now() - askedAt);
      await sleep(ASK_PAUSE_MS);
    }
    return times.sort((a, b) => a - b);
  },
};

// `runCommands` of the harness would load chartmesh into the processes of the other programs too.
process.on('message', async ({ number, command, args }) => {
  try {
    process.send({ type: 'reply', number, value: await commands[command](...args) });
  } catch (error) {
    process.send({ type: 'reply', number, error: String(error?.stack ?? error) });
  }
});
process.on('disconnect', () => process.exit());
