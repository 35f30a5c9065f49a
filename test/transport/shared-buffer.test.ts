/** Dialled links share one read buffer without losing bytes. */
import { expect, onTestFinished, test } from 'vitest';
import { connectSharing } from '../../src/transport/shared-buffer.ts';
import { tcpLink } from '../../src/transport/tcp-link.ts';
import { endTurn, sockets } from './sockets.ts';

/** The chunks that a dialled link delivers, one for each string. */
async function chunksOf(texts: readonly string[], isKept: boolean): Promise<Uint8Array[]> {
  const { near, far } = await sockets(connectSharing);
  const link = tcpLink(far.pause());
  const chunks: Uint8Array[] = [];
  if (isKept) link?.keep();
  const sendNext = () => {
    const text = texts[chunks.length];
    return text === undefined ? near.end() : near.write(text);
  };
  const data = (chunk: Uint8Array) => {
    chunks.push(chunk);
    sendNext();
  };
  sendNext();
  await new Promise((closed) => link?.open({ data, drain: () => {}, closed }));
  return chunks;
}

test('before `keep()`, a link delivers chunks that later reads do not overwrite', async () => {
  expect((await chunksOf(['a', 'b', 'c'], false)).map(String)).toEqual(['a', 'b', 'c']);
});

test('after `keep()`, a link delivers slices of the shared buffer', async () => {
  // A chunk that has to be queued is a copy.
  const chunks = await chunksOf(Array(20).fill('a'), true);
  expect(chunks.map(({ buffer }) => buffer.byteLength)).toContain(65_536);
});

test('links with slow handlers deliver all bytes in order before they close', async () => {
  const sent = Buffer.alloc(1_000_000).map((_, at) => at % 251);
  const hear = async (_: unknown, index: number) => {
    const { near, far } = await sockets(connectSharing);
    const link = tcpLink(far.pause());
    const bytes = sent.subarray(index);
    const chunks: Buffer[] = [];
    const data = (chunk: Uint8Array) => {
      chunks.push(Buffer.from(chunk));
      endTurn();
    };
    link?.keep();
    near.end(bytes);
    // Ending this side must not start reads while a chunk is queued.
    const ending = setInterval(() => chunks.length > 0 && link?.end(), 1);
    onTestFinished(() => clearInterval(ending));
    const error = await new Promise((closed) => link?.open({ data, drain: () => {}, closed }));
    return [error, Buffer.concat(chunks).equals(bytes)];
  };
  expect(await Promise.all(Array.from({ length: 3 }, hear))).toEqual(Array(3).fill([null, true]));
});
