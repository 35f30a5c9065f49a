import { vi } from 'vitest';
import { systemPorts } from '../../src/api/config/cluster-ports.ts';
import { Reader } from '../../src/codec/reader.ts';
import type { Link } from '../../src/ports.ts';
import { connectSharing } from '../../src/transport/shared-buffer.ts';
import { tcpLink } from '../../src/transport/tcp-link.ts';
import { KEYS, sessionEnd } from '../node/session-pair.ts';
import { sockets } from './sockets.ts';

export const DEADLINE_MS = 60_000;
export const NO_KEYS = { outward: null, inward: null };
const COUNTING = Buffer.alloc(1_100_000).map((_, at) => at % 251);
export const messages = (count: number, length: number) =>
  Array.from({ length: count }, (_, at) => COUNTING.subarray(at, at + length));
const areEqual = (found: readonly Uint8Array[], sent: readonly Uint8Array[]) =>
  sent.map((bytes, at) => Buffer.compare(bytes, found[at] ?? Buffer.alloc(0)) === 0);

/** A sender, and a receiver that has dialled and gives each message to `hear`. */
export async function pair(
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
