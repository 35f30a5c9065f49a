import { expect, onTestFinished, test, vi } from 'vitest';
import type { Target } from '../../../../src/sharding/carriers/mesh/frames.ts';
import { MovePeer, type PeerHost } from '../../../../src/sharding/carriers/mesh/move-peer.ts';
import { TestClock } from '../../../../src/testing/index.ts';

test('messages that have waited for a busy link are sent in one pass over their queue', async () => {
  const clock = new TestClock();
  const outbox = { isBusy: true };
  let sent = 0;
  const send = () => {
    sent += 1;
  };
  const codec = { write: () => new Uint8Array(1) };
  const peer = new MovePeer(
    { association: { outbox, send }, number: 1 } as unknown as Target,
    { clock, codec, from: 1, maxBytes: 100, nextSerial: () => 1 } as unknown as PeerHost,
  );
  for (let shard = 0; shard < 1_000; shard += 1) peer.send({ type: 'unclaim', shard });
  outbox.isBusy = false;
  // Each new iterator of a `Set` passes over the deleted entries, which takes quadratic time.
  const passes = vi.spyOn(Set.prototype, Symbol.iterator);
  onTestFinished(() => passes.mockRestore());
  await clock.advance(100);
  expect(passes.mock.calls.length).toBeLessThan(100);
  expect(sent).toBe(1_000);
});
