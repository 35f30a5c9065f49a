import { describe, expect, test } from 'vitest';
import { A, B } from '../api/virtual-nodes.ts';
import { allOrFew } from '../support/cases.ts';
import { spawnOn, startPair } from './actor-pair.ts';
import { NEW, noters, OLD, SEEDS } from './renewal.fixtures.ts';

describe('while a secret rotation replaces the link between two nodes', () => {
  test.each(SEEDS)('all messages arrive, once and in order (seed %d)', async (seed) => {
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
  });

  test.each([
    ['stops', 'a'],
    ['stops', 'b'],
    ['disconnects', 'a'],
    ['disconnects', 'b'],
  ])(
    'all sent messages arrive, at whatever moment the sender %s (sender: %s)',
    async (end, name) => {
      for (let afterMs = 0; afterMs < 80; afterMs += allOrFew(10, 20)) {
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
    async (seed) => {
      const { world, receiver, letters, sizes, renew } = await flooded(seed);
      for (const first of [NEW, OLD, NEW, OLD]) await renew([first, first === NEW ? OLD : NEW]);
      await world.advance(10_000);
      expect(letters).toEqual([]);
      expect(receiver.heard).toEqual(sizes);
    },
  );
});

test('a flood over real sockets, with megabytes in flight, is unaffected by a secret rotation', async () => {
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
  for (const enough = sent + 500; sent < enough;) await flood();
  // The ask waits behind 8 MB, which can take longer than the default timeout on a host under load.
  await ref.ask([sent, ''], { timeoutMs: 60_000 });
  expect(heard).toEqual(Array.from({ length: sent + 1 }, (_, n) => n));
  expect(letters).toEqual([]);
});
