// Properties of messages that have very many values for their size.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { Reader, Writer } from '../../../dist/parts.js';

const MAX_BYTES = 1_048_576;
const noReferences = { toParts: () => null, fromParts: () => undefined };
const ITEMS = [
  ...[[], {}, [[]], { a: [] }, new Map(), new Set([[]]), new Uint8Array(0), new Date(Number.NaN)],
  ...[new Error('', { cause: new Error('') }), 2n ** 64n, 1, 'text', undefined],
];

/** Finds messages that the writer accepts and the reader refuses, which would end a link. */
export function denseMessages(random, count) {
  const below = (limit) => Math.floor(random.float() * limit);
  const reader = new Reader(noReferences, () => 0);
  const wrong = [];
  let sent = 0;
  for (let n = 0; n < count; n += 1) {
    const lists = [0, 1].map(() => new Array(below(80_000)).fill(ITEMS[below(ITEMS.length)]));
    const writer = new Writer(noReferences);
    writer.begin(0);
    if (writer.message(lists, MAX_BYTES) !== null) continue;
    sent += 1;
    reader.beginMessages(writer.finish(0));
    try {
      reader.value();
    } catch (error) {
      wrong.push(`message ${n}: ${error.message}`);
    }
  }
  return { sent, wrong };
}

/** Reads the costliest messages of 1 MiB in a thread with a small heap. */
export async function hostileMessages() {
  const program = new URL('dense-program.mjs', import.meta.url);
  const worker = new Worker(program, { resourceLimits: { maxOldGenerationSizeMb: 128 } });
  const [outcomes] = await once(worker, 'message');
  return {
    tried: outcomes.length,
    wrong: outcomes.filter(({ isRight }) => !isRight).map(({ name }) => name),
    slowest: outcomes.reduce((a, b) => (b.ms > a.ms ? b : a)),
  };
}
