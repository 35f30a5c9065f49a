/** The timers of an event stream, in virtual time. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { sourceOf } from '../../src/services/item-source.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';
import { EventFrames } from '../../src/web/event-frames.ts';

const COMMENT = ':\n\n';
const FAILED =
  'event: failed\ndata: {"type":"error","errorText":"The stream has failed.","delivered":"maybe"}\n\n';

function streamOf() {
  const clock = new TestClock();
  const seen = { hasBegun: false, isCancelled: false, isClosed: false, isReady: true };
  const [written, errors]: [string[], unknown[]] = [[], []];
  let items: ReadableStreamDefaultController<unknown> | undefined;
  const stream = new ReadableStream({
    start: (controller) => {
      items = controller;
    },
    cancel: () => {
      seen.isCancelled = true;
    },
  });
  const frames = new EventFrames(sourceOf(stream), (error) => errors.push(error), clock);
  const started = frames.start(true).then(() => {
    seen.hasBegun = true;
  });
  const sink = {
    write: (text: string) => written.push(text) > 0 && seen.isReady,
    close: () => {
      seen.isClosed = true;
    },
  };
  const advance = async (ms: number) => {
    await setImmediate();
    clock.advance(ms);
    await setImmediate();
  };
  return { advance, seen, written, errors, items, frames, started, sink };
}

test('without a first item, the response begins after a second, and a later failure becomes an event', async () => {
  const { advance, seen, written, errors, items, frames, sink } = streamOf();
  await advance(999);
  expect(seen.hasBegun).toBe(false);
  await advance(1);
  expect(seen.hasBegun).toBe(true);
  frames.resume(sink);
  items?.error('late');
  await advance(60_000);
  expect([written, errors, seen.isClosed]).toEqual([[COMMENT, FAILED], ['late'], true]);
});

test('a comment follows each 15 s of silence, but not while the client is behind or after it has left', async () => {
  const { advance, seen, written, items, frames, started, sink } = streamOf();
  items?.enqueue(1);
  await started;
  frames.resume(sink);
  await advance(14_999);
  items?.enqueue(2);
  await advance(14_999);
  expect(written.splice(0)).toEqual(['data: 1\n\n', 'data: 2\n\n']);
  await advance(45_001);
  expect(written.splice(0)).toEqual([COMMENT, COMMENT, COMMENT, COMMENT]);

  seen.isReady = false;
  await advance(100_000);
  expect([written.splice(0), seen.isCancelled]).toEqual([[COMMENT], false]);
  frames.resume(sink);
  frames.cancel();
  await advance(100_000);
  expect([written, seen.isCancelled]).toEqual([[], true]);
});

test('a stream whose response nobody begins to read is ended after 30 s, and then fails a late reader', async () => {
  const { advance, seen, written, items, frames, started, sink } = streamOf();
  items?.enqueue(1);
  await started;
  await advance(29_999);
  expect(seen.isCancelled).toBe(false);
  await advance(1);
  expect(seen.isCancelled).toBe(true);
  frames.resume(sink);
  await advance(60_000);
  expect([written, seen.isClosed]).toEqual([[FAILED], true]);
});

test('with `limitsStalls`, a stream whose client stops reading is ended after 30 s', async () => {
  const { advance, seen, items, frames, started, sink } = streamOf();
  frames.limitsStalls = true;
  seen.isReady = false;
  items?.enqueue(1);
  await started;
  frames.resume(sink);
  await advance(29_999);
  expect(seen.isCancelled).toBe(false);
  await advance(1);
  expect(seen.isCancelled).toBe(true);
});
