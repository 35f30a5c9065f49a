/** Large byte strings between two sessions over TCP, and what the socket reads where. */
import { readvSync } from 'node:fs';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { systemPorts } from '../../src/api/config/cluster-ports.ts';
import type { Link } from '../../src/ports.ts';
import { mayReadNow } from '../../src/transport/read-scheduler.ts';
import { tcpLink } from '../../src/transport/tcp-link.ts';
import { Reader } from '../../src/wire/payload/reader.ts';
import { KEYS, sessionEnd } from '../node/session-pair.ts';
import { endTurn, sockets } from './sockets.ts';

vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  return { ...fs, readvSync: vi.fn(fs.readvSync) };
});
vi.mock('../../src/transport/read-scheduler.ts', { spy: true });
afterEach(() => vi.resetAllMocks());

const NO_KEYS = { outward: null, inward: null };
const COUNTING = Buffer.alloc(1_100_000).map((_, at) => at % 251);
const messages = (count: number, length: number) =>
  Array.from({ length: count }, (_, at) => COUNTING.subarray(at, at + length));
const areEqual = (found: readonly Uint8Array[], sent: readonly Uint8Array[]) =>
  sent.map((bytes, at) => Buffer.compare(bytes, found[at] ?? Buffer.alloc(0)) === 0);

/** A sender, and a receiver that reads into the shared buffer and gives each message to `hear`. */
async function pair(
  keys = KEYS as typeof KEYS | typeof NO_KEYS,
  hear = (bytes: Uint8Array) => bytes,
) {
  const { near, far } = await sockets();
  const { clock } = systemPorts();
  const link = tcpLink(near) as Link;
  const chunks: { memory: ArrayBufferLike; length: number }[] = [];
  const open = link.open.bind(link);
  link.open = (handlers) => {
    const data = handlers.data.bind(handlers);
    handlers.data = (chunk) => {
      chunks.push({ memory: chunk.buffer, length: chunk.length });
      data(chunk);
    };
    open(handlers);
  };
  const sender = sessionEnd(tcpLink(far) as Link, clock, 'local', {}, keys);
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
  // The buffer changes after a read that did not wait for its turn.
  await vi.waitUntil(
    () => {
      sender.session.send({ type: 'ping', nonce: 1 });
      return chunks.at(-1)?.memory.byteLength === 131_072;
    },
    { interval: 5, timeout: 4_000 },
  );
  const send = (sent: readonly Uint8Array[]) => {
    for (const bytes of sent) {
      sender.session.outbox.open()?.payload(bytes);
      sender.session.outbox.close(1);
    }
  };
  const exchange = async (sent: readonly Uint8Array[]) => {
    heard.length = 0;
    send(sent);
    await vi.waitUntil(() => heard.length + receiver.ends.length >= sent.length, 20_000);
    return areEqual(heard, sent);
  };
  /** The share of the heard bytes that the system has put into their arrays. */
  const directShare = () => {
    const memories = new Set(heard.map(({ buffer }) => buffer));
    const sum = (list: readonly { length: number }[]) => list.reduce((a, b) => a + b.length, 0);
    return sum(chunks.filter(({ memory }) => memories.has(memory))) / sum(heard);
  };
  return { near, far, receiver, chunks, heard, send, exchange, directShare };
}

describe.skipIf(process.platform === 'win32')(
  'the system writes into the array of the receiver',
  () => {
    test.each([
      [65_536, 200, 'plain', NO_KEYS],
      [65_536, 200, 'signed', KEYS],
      [1_000_000, 12, 'plain', NO_KEYS],
      [1_000_000, 12, 'signed', KEYS],
    ])('for %d bytes, %d times, %s', async (length, count, _, keys) => {
      const { exchange, directShare } = await pair(keys);
      expect(await exchange(messages(count, length))).toEqual(Array(count).fill(true));
      expect(directShare()).toBeGreaterThan(0.95);
    });

    test('also after the link has waited for its turn', async () => {
      const { exchange, directShare } = await pair();
      vi.mocked(mayReadNow).mockReturnValue(false);
      expect(await exchange(messages(12, 1_000_000))).toEqual(Array(12).fill(true));
      expect(directShare()).toBeGreaterThan(0.95);
    });
  },
);

test('a receiver may transfer its array at once', async () => {
  const moved = (bytes: Uint8Array) =>
    structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] });
  const { exchange } = await pair(NO_KEYS, moved);
  for (const bytes of messages(5, 200_000)) expect(await exchange([bytes])).toEqual([true]);
});

test('uncaught errors in the turns of reads change no array', async () => {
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
  await vi.waitUntil(() => errors.length === 60);
});

test('timers get a turn after each MiB', async () => {
  const { exchange, chunks } = await pair(NO_KEYS);
  const turns: number[] = [];
  const count = () => {
    turns.push(chunks.splice(0).reduce((sum, { length }) => sum + length, 0));
    timer = setImmediate(count);
  };
  let timer = setImmediate(count);
  onTestFinished(() => clearImmediate(timer));
  await exchange(messages(15, 1_000_000));
  expect(Math.max(...turns)).toBeLessThan(1_048_576 + 2 * 131_072);
});

test('timers get a turn after a slow handler, or after two whose messages came in one read', async () => {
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

test.each([
  [
    'has no descriptor',
    0,
    (socket: object) => {
      Object.defineProperty(Reflect.get(socket, '_handle'), 'fd', { value: -1 });
    },
  ],
  [
    'refuses readv',
    1,
    () => {
      vi.mocked(readvSync).mockImplementation(() => {
        throw Object.assign(new Error('bad file descriptor'), { code: 'EBADF' });
      });
    },
  ],
])('a socket that %s is read in large chunks', async (_, calls, spoil) => {
  const { near, exchange, chunks, directShare } = await pair();
  spoil(near);
  expect(await exchange(messages(4, 1_000_000))).toEqual(Array(4).fill(true));
  expect([directShare(), vi.mocked(readvSync).mock.calls.length]).toEqual([0, calls]);
  expect(chunks.length).toBeLessThan(1_000);
});

test('an empty socket does not end the direct reads', async () => {
  const { exchange, directShare } = await pair();
  vi.mocked(readvSync).mockImplementationOnce(() => {
    throw Object.assign(new Error('try again'), { code: 'EAGAIN' });
  });
  expect(await exchange(messages(12, 1_000_000))).toEqual(Array(12).fill(true));
  expect(directShare()).toBeGreaterThan(0.95);
});

test('a reset that readv meets ends the session, and delivers no incomplete message', async () => {
  const { far, receiver, send, heard } = await pair();
  const { readvSync: read } = await vi.importActual<typeof import('node:fs')>('node:fs');
  const codes: unknown[] = [];
  vi.mocked(readvSync).mockImplementation((fd, buffers) => {
    far.resetAndDestroy();
    try {
      // Bytes that came before the reset can still be read.
      while (read(fd, buffers) > 0);
      return 0;
    } catch (error) {
      codes.push(Object(error).code);
      throw error;
    }
  });
  send(messages(1, 1_000_000));
  await vi.waitUntil(() => receiver.ends.length > 0);
  expect([receiver.ends, heard, codes.at(-1)]).toEqual([['closed'], [], 'ECONNRESET']);
});
