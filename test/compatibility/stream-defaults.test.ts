/** The programs for 1.2.0 that are closest to today's splitting of chunks and closing of streams. */
import { expect, test } from 'vitest';
import { resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '1.2.0';

const serving = (method: string, result: string) => `
  import { PassThrough, Readable } from 'node:stream';
  import { createTestCluster } from 'chartmesh/testing';
  const node = createTestCluster();
  await node.start({ nodeName: 'a', host: '127.0.0.1', port: 0 });
  const shared = new PassThrough();
  await node.actors.serve('files', { get: ${method} });
  const files = node.actors.service('files');
  async function sizes(input) {
    const all = [];
    try {
      for await (const item of files.stream('get', input)) all.push(item.length);
    } catch ({ reason }) {
      all.push(reason);
    }
    return all;
  }
  const result = ${result};
  await node.stop();`;

/** Only a few bytes are missing to the limit of a message. */
const LARGEST = 1_048_540;

describeRelease(OLD, 'programs for release', () => {
  test.each([
    ['bytes of a Readable', 'Readable.from([Buffer.alloc(size), Buffer.alloc(size)])', 2],
    ['strings of a Readable', "Readable.from(['x'.repeat(size), 'y'.repeat(size)])", 2],
    ['bytes of a Response', 'new Response(new Uint8Array(size)).body', 1],
    ['bytes of a Blob', 'new Blob([new Uint8Array(size)]).stream()', 1],
  ])('%s stay whole if they fit in a message, also with a backlog', (_, stream, count) => {
    const calls = `await Promise.all(Array(20).fill(${LARGEST}).map(sizes))`;
    const expected = Array(20).fill(Array(count).fill(LARGEST));
    expect(resultsOf(OLD, serving(`(size) => ${stream}`, calls))).toEqual([expected, expected]);
  });

  test.each([
    [
      'a generator',
      'async function* (sizes) { for (const size of sizes) yield new Uint8Array(size); }',
    ],
    ['a web stream', '(sizes) => ReadableStream.from(sizes.map((size) => new Uint8Array(size)))'],
  ])('the caller of %s of frames learns of one that is too large', (_, method) => {
    const expected = [300_000, 'not_serializable'];
    const program = serving(method, 'await sizes([300_000, 2_000_000])');
    expect(resultsOf(OLD, program)).toEqual([expected, expected]);
  });

  test('a stream in a hidden field of a reply stays open, also if the caller has left', () => {
    const method = `async (_, { signal }) => {
      if (_) await new Promise((resolve) => signal.addEventListener('abort', resolve));
      return Object.defineProperty({ id: 1 }, 'source', { value: shared });
    }`;
    const calls = `[
      await files.ask('get', true, { timeoutMs: 200 }).catch(({ reason }) => reason),
      await files.ask('get', false),
      shared.destroyed,
    ]`;
    const expected = ['timeout', { id: 1 }, false];
    expect(resultsOf(OLD, serving(method, calls))).toEqual([expected, expected]);
  });
});
