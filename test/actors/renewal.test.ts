import { describe, expect, test, vi } from 'vitest';
import { Actors } from '../../src/actors/actors.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { MemoryLink } from '../../src/testing/network/memory-link.ts';
import { A, B, virtualWorld } from '../api/virtual-nodes.ts';
import { inGate } from '../support/gate.ts';
import { spawnOn, startPair } from './actor-pair.ts';

const A_ID = NodeId.parse('a@10.0.0.1:4369');
const B_ID = NodeId.parse('b@10.0.0.2:4369');
const OLD = 'old-secret-of-16-bytes';
const NEW = 'new-secret-of-16-bytes';
const SEEDS = inGate([1, 2, 3, 4, 5, 6, 7, 8], [1]);

/** Two nodes with hops of 5 to 60 ms. An actor on each node records its messages. */
async function noters(seed: number, limits: { readonly closeTimeoutMs?: number } = {}, pace = {}) {
  const world = virtualWorld(seed, { min: 5, max: 60 });
  const ends = [];
  for (const host of [A, B]) {
    const actors = new Actors();
    const heard: unknown[] = [];
    actors.behaviors.register('noter', (message: unknown) => {
      heard.push(message instanceof Uint8Array ? message.length : message);
      return message;
    });
    ends.push({ node: world.node(host, { actors }), actors, heard });
  }
  const [a, b] = ends;
  if (!a || !b) throw new Error('there are two ends');
  const shared = { clusterSecret: [OLD], limits: { secretGraceMs: 1_000, ...limits }, ...pace };
  await world.start(a.node, { host: A, ...shared });
  await world.start(b.node, { host: B, seeds: [A_ID], ...shared });
  await world.advance(500);
  let opened = 0;
  a.node.cluster.events$.subscribe(({ type }) => {
    if (type === 'session.opened') opened += 1;
  });
  const refs: Ref[] = [];
  void a.actors.spawn('noter', { on: B_ID }).then((ref) => refs.push(ref));
  await world.advance(500);
  void b.actors.spawn('noter', { on: A_ID }).then((ref) => refs.push(ref));
  await world.advance(500);
  const [toB, toA] = refs;
  if (!toB || !toA) throw new Error('both were spawned');
  const changeSecret = () => {
    for (const { node } of [a, b]) node.cluster.setSecrets([NEW, OLD]);
  };
  return { world, a, b, toA, toB, changeSecret, opened: () => opened };
}

describe('while a secret rotation replaces the link between two nodes', () => {
  test.each(SEEDS)(
    'all messages arrive, once and in order (seed %d)',
    { tags: 'slow' },
    async (seed) => {
      const { world, a, b, toA, toB, changeSecret, opened } = await noters(seed);
      const letters: unknown[] = [];
      for (const { node } of [a, b]) {
        node.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
      }
      changeSecret();
      let sent = 0;
      for (; sent < 1_000; sent += 1) {
        toA.send(sent);
        toB.send(sent);
        await world.advance(1);
      }
      await world.advance(3_000);
      const all = Array.from({ length: sent }, (_, i) => i);
      expect(opened()).toBe(1);
      expect(b.heard).toEqual(all);
      expect(a.heard).toEqual(all);
      expect(letters).toEqual([]);
    },
  );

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

  test.each([
    ['stops', 'a'],
    ['stops', 'b'],
    ['disconnects', 'a'],
    ['disconnects', 'b'],
  ])(
    'all sent messages arrive, at whatever moment the sender %s (sender: %s)',
    { tags: 'slow' },
    async (end, name) => {
      for (let afterMs = 0; afterMs < 80; afterMs += inGate(10, 20)) {
        const { world, a, b, toA, toB, changeSecret } = await noters(1);
        const [leaving, other, ref] = name === 'a' ? [a, b, toB] : [b, a, toA];
        let hasBegun = false;
        for (const { node } of [a, b]) {
          node.cluster.events$.subscribe(({ type }) => {
            if (type === 'session.opened') hasBegun = true;
          });
        }
        changeSecret();
        let sent = 0;
        for (let leftMs = afterMs; !hasBegun || leftMs > 0; sent += 1) {
          ref.send(sent);
          await world.advance(5);
          if (hasBegun) leftMs -= 5;
        }
        const { cluster } = leaving.node;
        void (end === 'stops' ? cluster.stop() : cluster.disconnect(ref.nodeId));
        await world.advance(3_000);
        expect(other.heard).toEqual(Array.from({ length: sent }, (_, i) => i));
        expect(other.node.cluster.getConnectedNodeCount()).toBe(0);
        expect([A, B].map((host) => world.network.linkCount(host))).toEqual([0, 0]);
      }
    },
  );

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

  test.each(SEEDS)(
    'loses nothing when the link is replaced four times in quick succession (seed %d)',
    { tags: 'slow' },
    async (seed) => {
      const { world, receiver, letters, sizes, renew } = await flooded(seed);
      for (const first of [NEW, OLD, NEW, OLD]) await renew([first, first === NEW ? OLD : NEW]);
      await world.advance(10_000);
      expect(letters).toEqual([]);
      expect(receiver.heard).toEqual(sizes);
    },
  );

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

test('a flood over real sockets, with megabytes in flight, is unaffected by a secret rotation', {
  tags: 'slow',
}, async () => {
  const config = { clusterSecret: [OLD], limits: { secretGraceMs: 200 } };
  const { here, there } = await startPair(config);
  const letters: unknown[] = [];
  for (const { node } of [here, there]) {
    node.cluster.actors.deadLetters$.subscribe((letter) => letters.push(letter));
  }
  const heard: number[] = [];
  const ref = await spawnOn(here, there, ([number]: readonly [number]) => heard.push(number));
  let isRenewed = false;
  here.node.cluster.events$.subscribe(({ type }) => {
    if (type === 'session.opened') isRenewed = true;
  });
  for (const { node } of [here, there]) node.cluster.setSecrets([NEW, OLD]);
  const text = 'x'.repeat(20_000);
  let sent = 0;
  const flood = async () => {
    for (; ref.queuedBytes < 8_000_000; sent += 1) ref.send([sent, text]);
    await new Promise(setImmediate);
  };
  while (!isRenewed) await flood();
  // The same amount goes over the new link while the old link is still being read.
  for (const enough = sent + 500; sent < enough; ) await flood();
  // The ask waits behind 8 MB, which can take longer than the default timeout on a host under load.
  await ref.ask([sent, ''], { timeoutMs: 60_000 });
  expect(heard).toEqual(Array.from({ length: sent + 1 }, (_, n) => n));
  expect(letters).toEqual([]);
});
