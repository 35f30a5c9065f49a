/** Large byte strings between two sessions over TCP. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { systemPorts } from '../../src/api/config/cluster-ports.ts';
import { Reader } from '../../src/codec/reader.ts';
import type { Link } from '../../src/ports.ts';
import { scheduleRead } from '../../src/transport/read-scheduler.ts';
import { connectSharing } from '../../src/transport/shared-buffer.ts';
import { tcpLink } from '../../src/transport/tcp-link.ts';
import { KEYS, sessionEnd } from '../node/session-pair.ts';
import { endTurn, sockets } from './sockets.ts';

/** Keeps a reader in the queue of the scheduler until the test ends, so every link must wait. */
function keepQueue(): void {
  let isOn = true;
  const queue = () =>
    isOn && scheduleRead({ isUnauthenticated: false, read: () => process.nextTick(queue) });
  queue();
  onTestFinished(() => {
    isOn = false;
  });
}

const DEADLINE_MS = 60_000;
const NO_KEYS = { outward: null, inward: null };
const COUNTING = Buffer.alloc(1_100_000).map((_, at) => at % 251);
const messages = (count: number, length: number) =>
  Array.from({ length: count }, (_, at) => COUNTING.subarray(at, at + length));
const areEqual = (found: readonly Uint8Array[], sent: readonly Uint8Array[]) =>
  sent.map((bytes, at) => Buffer.compare(bytes, found[at] ?? Buffer.alloc(0)) === 0);

/** A sender, and a receiver that has dialled and gives each message to `hear`. */
async function pair(
  keys = KEYS as typeof KEYS | typeof NO_KEYS,
  hear = (bytes: Uint8Array) => bytes,
) {
  const { near, far } = await sockets(connectSharing);
  const { clock } = systemPorts();
  const link = tcpLink(far.pause()) as Link;
  const chunks: { length: number }[] = [];
  const open = link.open.bind(link);
  link.open = (handlers) => {
    const data = handlers.data.bind(handlers);
    handlers.data = (chunk) => {
      chunks.push({ length: chunk.length });
      data(chunk);
    };
    open(handlers);
  };
  const sender = sessionEnd(tcpLink(near) as Link, clock, 'local', {}, keys);
  const receiver = sessionEnd(link, clock, 'remote', {}, keys);
  const heard: Uint8Array[] = [];
  receiver.session.receiver = {
    received(_, body) {
      const reader = new Reader(null, () => 0);
      reader.begin(body);
      while (!reader.isAtEnd) heard.push(hear(reader.value() as Uint8Array));
      return null;
    },
    over() {},
  };
  // A session takes data only after a first control message.
  sender.session.send({ type: 'ping', nonce: 1 });
  await vi.waitUntil(() => chunks.length > 0, DEADLINE_MS);
  const send = (sent: readonly Uint8Array[]) => {
    for (const bytes of sent) {
      sender.session.outbox.open()?.payload(bytes);
      sender.session.outbox.close(1);
    }
  };
  const exchange = async (sent: readonly Uint8Array[]) => {
    heard.length = 0;
    send(sent);
    await vi.waitUntil(() => heard.length + receiver.ends.length >= sent.length, DEADLINE_MS);
    return areEqual(heard, sent);
  };
  return { chunks, exchange };
}

test.each([
  [65_536, 200, 'plain', NO_KEYS],
  [65_536, 200, 'signed', KEYS],
  [1_000_000, 12, 'plain', NO_KEYS],
  [1_000_000, 12, 'signed', KEYS],
])(
  'byte strings of %d bytes arrive intact over TCP, %d times in a row, in %s records',
  async (length, count, _, keys) => {
    const { exchange } = await pair(keys);
    expect(await exchange(messages(count, length))).toEqual(Array(count).fill(true));
  },
);

test('a queued chunk is not overwritten by the reads of another link', async () => {
  const pairs = [await pair(NO_KEYS), await pair(NO_KEYS)];
  keepQueue();
  const exchanges = pairs.map(({ exchange }, at) => exchange(messages(4, 300_000 + at)));
  expect(await Promise.all(exchanges)).toEqual(Array(2).fill(Array(4).fill(true)));
});

test('a receiver may transfer the buffer of a received array immediately, without corrupting later messages', {
  tags: 'slow',
}, async () => {
  const moved = (bytes: Uint8Array) =>
    structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] });
  const { exchange } = await pair(NO_KEYS, moved);
  for (const bytes of messages(5, 200_000)) expect(await exchange([bytes])).toEqual([true]);
});

test('uncaught errors in the same tick as a read corrupt no array', async () => {
  const usual = process.listeners('uncaughtException');
  const errors: unknown[] = [];
  process.removeAllListeners('uncaughtException').on('uncaughtException', (e) => errors.push(e));
  onTestFinished(() => {
    process.removeAllListeners('uncaughtException');
    for (const listener of usual) process.on('uncaughtException', listener);
  });
  const { exchange } = await pair(NO_KEYS, (bytes) => {
    process.nextTick(() => {
      throw new Error('of a user');
    });
    return bytes;
  });
  const sent = messages(60, 300_000).map((bytes, at) => (at % 3 ? bytes : bytes.subarray(0, 999)));
  expect(await exchange(sent)).toEqual(Array(60).fill(true));
  await vi.waitUntil(() => errors.length === 60, DEADLINE_MS);
});

test('a stream of large messages yields to the event loop after at most a few 64 KiB reads', {
  tags: 'slow',
}, async () => {
  const { exchange, chunks } = await pair(NO_KEYS);
  const turns: number[] = [];
  const count = () => {
    turns.push(chunks.splice(0).reduce((sum, { length }) => sum + length, 0));
    timer = setImmediate(count);
  };
  let timer = setImmediate(count);
  onTestFinished(() => clearImmediate(timer));
  await exchange(messages(15, 1_000_000));
  expect(Math.max(...turns)).toBeLessThan(4 * 65_536);
});

test('at most two slow message handlers run in one tick, so that timers can fire in between', {
  tags: 'slow',
}, async () => {
  const turns = [0];
  const { exchange } = await pair(NO_KEYS, (bytes) => {
    turns.push((turns.pop() ?? 0) + 1);
    endTurn();
    return bytes;
  });
  const count = () => {
    turns.push(0);
    timer = setImmediate(count);
  };
  let timer = setImmediate(count);
  onTestFinished(() => clearImmediate(timer));
  expect(await exchange(messages(40, 66_000))).toEqual(Array(40).fill(true));
  expect(turns.reduce((most, handled) => Math.max(most, handled))).toBeLessThanOrEqual(2);
});
