import { describe, expect, test, vi } from 'vitest';
import { MemoryLink } from '../../src/testing/network/memory-link.ts';
import { A, B } from '../api/virtual-nodes.ts';
import { A_ID, NEW, noters, OLD, SEEDS } from './renewal.fixtures.ts';

describe('while a secret rotation replaces the link between two nodes', () => {
  test.each(SEEDS)('pending asks are answered (seed %d)', async (seed) => {
    const { world, toA, toB, changeSecret } = await noters(seed);
    changeSecret();
    const outcomes: unknown[] = [];
    for (let asked = 0; asked < 1_000; asked += 1) {
      for (const ref of [toA, toB]) {
        ref.ask(asked).then(
          (answer) => outcomes.push(answer === asked),
          (error: unknown) => outcomes.push(error),
        );
      }
      await world.advance(1);
    }
    await world.advance(6_000);
    expect(outcomes).toEqual(new Array(2_000).fill(true));
  });

  test.each(SEEDS)('large messages arrive whole, in order (seed %d)', async (seed) => {
    const { world, b, toB, changeSecret } = await noters(seed);
    changeSecret();
    for (let size = 100_000; size < 100_050; size += 1) {
      toB.send(new Uint8Array(size));
      await world.advance(20);
    }
    await world.advance(3_000);
    expect(b.heard).toEqual(Array.from({ length: 50 }, (_, i) => 100_000 + i));
  });

  test('data on the newer link is delivered, though its sender leaves before the older link is drained', async () => {
    const { world, a, b, toA, changeSecret } = await noters(1);
    const outbox = () => b.actors.node.association(A_ID)?.outbox;
    const former = outbox();
    world.network.setConditions(B, A, { latencyMs: { min: 5, max: 5 }, bytesPerSecond: 300_000 });
    changeSecret();
    while (outbox() === former) {
      toA.send(new Uint8Array(10_000));
      await world.advance(25);
    }
    toA.send('last');
    await world.advance(20);
    expect(a.heard.at(-1)).toBe(10_000);
    void b.node.cluster.stop();
    await world.advance(3_000);
    expect(a.heard.at(-1)).toBe('last');
  });

  test('the older link stays open as long as it still carries data', async () => {
    const { world, b, toB, changeSecret, opened } = await noters(1, { closeTimeoutMs: 500 });
    const conditions = { latencyMs: { min: 5, max: 5 }, bytesPerSecond: 400_000 };
    world.network.setConditions(A, B, conditions);
    changeSecret();
    const sizes: number[] = [];
    // The link takes a quarter of a megabyte at once, and needs more than twice the time to send
    // the data.
    for (let ms = 0; ms < 3_000; ms += 10) {
      while (toB.queuedBytes < 500_000) {
        sizes.push(10_000 + sizes.length);
        toB.send(new Uint8Array(sizes.at(-1) ?? 0));
      }
      await world.advance(10);
    }
    await world.advance(3_000);
    expect(opened()).toBe(1);
    expect(b.heard).toEqual(sizes);
  });

  test('a malformed record that has waited for the older link ends the session', async () => {
    const { world, a, b, toA, changeSecret } = await noters(1);
    const closed: unknown[] = [];
    a.node.cluster.events$.subscribe((event) => {
      if (event.type === 'session.closed') closed.push(event.cause);
    });
    const outbox = () => b.actors.node.association(A_ID)?.outbox;
    const former = outbox();
    world.network.setConditions(B, A, {
      latencyMs: { min: 5, max: 5 },
      bytesPerSecond: 300_000,
    });
    changeSecret();
    // A little more than the link can carry: nothing is queued here, and the older link is not
    // drained yet.
    while (outbox() === former) {
      toA.send(new Uint8Array(10_000));
      await world.advance(25);
    }
    outbox()?.open()?.number(99);
    outbox()?.close();
    await world.advance(20);
    expect([...closed]).toEqual(['replaced']);
    await world.advance(500);
    expect(closed).toEqual(['replaced', 'tampered']);
  });
});

describe.each(['a', 'b'] as const)('a flood of messages from node %s over a slow link', (from) => {
  async function flooded(seed: number) {
    const { world, a, b, toA, toB, opened } = await noters(seed, {}, { heartbeatMissThreshold: 9 });
    const letters: unknown[] = [];
    for (const { node } of [a, b]) {
      node.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
    }
    const [ref, receiver, source, sink] = from === 'a' ? [toB, b, A, B] : [toA, a, B, A];
    const narrow = { latencyMs: { min: 5, max: 5 }, bytesPerSecond: 200_000 };
    world.network.setConditions(source, sink, narrow);
    const sizes: number[] = [];
    const floodUntilRenewed = async () => {
      for (const before = opened(); opened() === before; await world.advance(20)) {
        while (ref.queuedBytes < 500_000) {
          sizes.push(10_000 + sizes.length);
          ref.send(new Uint8Array(sizes.at(-1) ?? 0));
        }
      }
    };
    const renew = async (secrets: string[]) => {
      for (const { node } of [a, b]) node.cluster.setSecrets(secrets);
      await floodUntilRenewed();
    };
    return { world, b, receiver, letters, sizes, renew, floodUntilRenewed };
  }

  test.each(['a new secret', 'a pause'])(
    'loses nothing when the receiver freezes for 3 s, shortly after %s has caused a link replacement',
    async (cause) => {
      const { world, b, receiver, letters, sizes, renew, floodUntilRenewed } = await flooded(1);
      const pause = async ({ node }: typeof b, ms: number) => {
        node.clock.freeze();
        await world.advance(ms);
        node.clock.thaw();
      };
      if (cause === 'a pause') {
        // Long enough for `a` to dial a new link.
        await pause(b, 7_000);
        await floodUntilRenewed();
      } else await renew([NEW, OLD]);
      await world.advance(700);
      await pause(receiver, 3_000);
      await world.advance(10_000);
      expect(letters).toEqual([]);
      expect(receiver.heard).toEqual(sizes);
    },
  );
});

describe('a replaced link that has gone silent', () => {
  /** `swallow` makes the present link drop everything, in both directions. */
  async function withLink() {
    const reads = vi.spyOn(MemoryLink.prototype, 'receiveData');
    const pair = await noters(1, { closeTimeoutMs: 200 });
    reads.mockClear();
    await pair.world.advance(1_100);
    const ends = new Set(reads.mock.contexts as MemoryLink[]);
    reads.mockRestore();
    const letters: unknown[] = [];
    pair.b.node.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
    const deaf = { receiveData() {}, receiveFin() {}, receiveReset() {} };
    const swallow = () => {
      for (const end of ends) Object.assign(end, deaf);
      pair.toB.send('swallowed');
    };
    /** The time from the new link to the arrival of its first message. */
    const delayMs = async (lost = [{ reason: 'lost', from: A_ID, count: 1 }]) => {
      while (pair.opened() === 0) await pair.world.advance(10);
      pair.toB.send('later');
      const since = pair.world.clock.now();
      while (pair.b.heard.length === 0) await pair.world.advance(10);
      expect(pair.b.heard).toEqual(['later']);
      expect(letters).toMatchObject(lost);
      return pair.world.clock.now() - since;
    };
    return { ...pair, ends, swallow, delayMs };
  }

  test('is closed after `closeTimeoutMs` if missing heartbeats caused the replacement', async () => {
    const { swallow, delayMs } = await withLink();
    swallow();
    expect(await delayMs()).toBeLessThan(300);
  });

  test('is closed after the heartbeat timeout if a secret rotation caused the replacement', async () => {
    const { changeSecret, swallow, delayMs } = await withLink();
    changeSecret();
    swallow();
    expect(Math.floor((await delayMs()) / 500)).toBe(6);
  });

  test('is closed after `closeTimeoutMs` if the peer has lost the session and opened the new link to rejoin', async () => {
    const { a, ends, changeSecret, swallow, delayMs } = await withLink();
    swallow();
    // Only `a` sees the end, and joins again. After a renewal, the new secret would make `b` wait.
    changeSecret();
    [...ends].find(({ clock }) => clock === a.node.clock)?.timedOut();
    // `a` has learned of the gap by a `nodeDown`, so `b` gets no dead letter.
    expect(await delayMs([])).toBeLessThan(300);
  });

  test('is closed after `closeTimeoutMs` if no pong comes over the new link', async () => {
    const { world, b, toB, changeSecret, swallow, opened } = await withLink();
    changeSecret();
    swallow();
    const failures: unknown[] = [];
    // The ask fails when the last link has ended.
    toB.ask('open', { timeoutMs: 60_000 }).catch((error) => failures.push(error));
    while (opened() === 0) await world.advance(1);
    b.node.clock.freeze();
    const since = world.clock.now();
    while (failures.length === 0) await world.advance(10);
    expect(failures).toMatchObject([{ reason: 'node_down' }]);
    // The ping has the silence limit of 3 s. The old link must not get that time once more.
    expect(world.clock.now() - since).toBe(3_200);
  });
});
