/** Large byte strings between two sessions over TCP, and what the socket reads where. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { systemPorts } from '../../src/api/config/cluster-ports.ts';
import type { Link } from '../../src/ports.ts';
import { scheduleRead } from '../../src/transport/read-scheduler.ts';
import { tcpLink } from '../../src/transport/tcp-link.ts';
import { Reader } from '../../src/wire/payload/reader.ts';
import { KEYS, sessionEnd } from '../node/session-pair.ts';
import { describeUnless } from '../support/describe-unless.ts';
import { endTurn, sockets } from './sockets.ts';

/** Watches `readv` until the test ends. `vi.mock` misses modules that earlier files loaded. */
function watchReadv() {
  const readv = vi.spyOn(fs, 'readvSync');
  syncBuiltinESMExports();
  onTestFinished(() => {
    readv.mockRestore();
    syncBuiltinESMExports();
  });
  return readv;
}

/** Keeps a reader in the queue of the scheduler until the test ends, so every link must wait. */
function keepQueue(): void {
  let isOn = true;
  const queue = () =>
    isOn && scheduleRead({ isStranger: false, read: () => process.nextTick(queue) });
  queue();
  onTestFinished(() => {
    isOn = false;
  });
}

const DEADLINE_MS = 60_000;
const NO_DESCRIPTORS =
  process.platform === 'win32' ? 'sockets on Windows have no descriptor' : null;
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
    { interval: 5, timeout: DEADLINE_MS },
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
    await vi.waitUntil(() => heard.length + receiver.ends.length >= sent.length, DEADLINE_MS);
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

describeUnless(NO_DESCRIPTORS, 'the system writes into the array of the receiver', () => {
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
    keepQueue();
    expect(await exchange(messages(12, 1_000_000))).toEqual(Array(12).fill(true));
    expect(directShare()).toBeGreaterThan(0.95);
  });
});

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
  await vi.waitUntil(() => errors.length === 60, DEADLINE_MS);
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

describeUnless(NO_DESCRIPTORS, 'when readv fails', () => {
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
        vi.mocked(fs.readvSync).mockImplementation(() => {
          throw Object.assign(new Error('bad file descriptor'), { code: 'EBADF' });
        });
      },
    ],
  ])('a socket that %s is read in large chunks', async (_, calls, spoil) => {
    const { near, exchange, chunks, directShare } = await pair();
    const readv = watchReadv();
    spoil(near);
    expect(await exchange(messages(4, 1_000_000))).toEqual(Array(4).fill(true));
    expect([directShare(), readv.mock.calls.length]).toEqual([0, calls]);
    expect(chunks.length).toBeLessThan(1_000);
  });

  test('an empty socket does not end the direct reads', async () => {
    const { exchange, directShare } = await pair();
    const readv = watchReadv().mockImplementationOnce(() => {
      throw Object.assign(new Error('try again'), { code: 'EAGAIN' });
    });
    expect(await exchange(messages(12, 1_000_000))).toEqual(Array(12).fill(true));
    expect(readv.mock.results[0]?.type).toBe('throw');
    expect(directShare()).toBeGreaterThan(0.95);
  });

  test('a reset that readv meets ends the session, and delivers no incomplete message', async () => {
    const { far, receiver, send, heard } = await pair();
    const read = fs.readvSync;
    const codes: unknown[] = [];
    watchReadv().mockImplementation((fd, buffers) => {
      far.resetAndDestroy();
      // Bytes that came before the reset can still be read, and the reset may come late.
      for (const end = performance.now() + DEADLINE_MS; performance.now() < end; ) {
        try {
          read(fd, buffers);
        } catch (error) {
          if (Object(error).code === 'EAGAIN') continue;
          codes.push(Object(error).code);
          throw error;
        }
      }
      return 0;
    });
    send(messages(1, 1_000_000));
    await vi.waitUntil(() => receiver.ends.length > 0, DEADLINE_MS);
    expect([receiver.ends, heard, codes]).toEqual([['closed'], [], ['ECONNRESET']]);
  });
});
