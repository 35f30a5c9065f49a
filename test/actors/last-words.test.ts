import { describe, expect, test } from 'vitest';
import { Actors } from '../../src/actors/actors.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { createCounters } from '../../src/system/counters.ts';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { A, B, virtualWorld } from '../api/virtual-nodes.ts';
import { spawnOn, startPair } from './actor-pair.ts';

const A_ID = NodeId.parse('a@10.0.0.1:4369');
const B_ID = NodeId.parse('b@10.0.0.2:4369');
const ENDS = ['stop', 'disconnect'] as const;

test.each(ENDS)(
  'megabytes of messages that are queued when `%s` is called still reach the peer',
  async (end) => {
    // The timeout is long enough for a host under load.
    const limits = { closeTimeoutMs: 60_000 };
    const { here, there } = await startPair({ leaveTimeoutMs: 60_000, limits });
    const heard: unknown[] = [];
    const ref = await spawnOn(here, there, (message: unknown) => {
      heard.push(message instanceof Uint8Array ? message.length : message);
    });
    // More than the operating system accepts at once.
    const sizes = Array.from({ length: 15 }, (_, n) => 1_000_000 + n);
    for (const size of sizes) ref.send(new Uint8Array(size));
    ref.send('last words');
    const { cluster } = here.node;
    await (end === 'stop' ? cluster.stop() : cluster.disconnect(there.id));
    const { reason } = await there.node.journal.waitForDown(here.id, 2_000);
    expect(heard).toEqual([...sizes, 'last words']);
    expect(reason).toBe(end === 'stop' ? 'graceful_shutdown' : 'connection_closed');
  },
);

/** Node a has sent 20 messages to b, over a link with a limited rate. */
async function floodedLine(bytesPerSecond: number, size = 60_000) {
  const world = virtualWorld();
  const counters = createCounters();
  const [actors, thereActors] = [new Actors(), new Actors()];
  let heard = 0;
  thereActors.behaviors.register('listener', () => {
    heard += 1;
  });
  const a = world.node(A, { actors, counters });
  const b = world.node(B, { actors: thereActors });
  await world.start(a, { host: A });
  await world.start(b, { host: B, seeds: [A_ID] });
  await world.advance(500);
  const downs: string[] = [];
  b.cluster.onNodeDown((_, reason) => downs.push(reason));
  const refs: Ref[] = [];
  void actors.spawn('listener', { on: B_ID }).then((ref) => refs.push(ref));
  await world.advance(500);
  world.network.setConditions(A, B, { latencyMs: { min: 1, max: 1 }, bytesPerSecond });
  for (let sent = 0; sent < 20; sent += 1) refs[0]?.send(new Uint8Array(size));
  return { world, a, b, counters, downs, heard: () => heard };
}

describe('the queue for a node on a slow link', () => {
  test.each(ENDS)('is given time to drain before a %s', async (end) => {
    const { world, a, counters, downs, heard } = await floodedLine(2_000_000);
    void (end === 'stop' ? a.cluster.stop() : a.cluster.disconnect(B_ID));
    await world.advance(300);
    expect(downs).toEqual([]);
    await world.advance(700);
    expect(downs).toEqual([end === 'stop' ? 'graceful_shutdown' : 'connection_closed']);
    expect(heard()).toBe(20);
    expect(counters.get('letters.lost')).toBe(0);
  });

  test.each([
    ['a disconnect', 500_000, 2_010, [14, 6]],
    ['a stop', 60_000, 9_010, [8, 6]],
  ] as const)(
    'delays %s only up to its time limit, and the unsent messages are counted as lost',
    async (end, rate, limitMs, counts) => {
      const { world, a, counters, heard } = await floodedLine(rate);
      let isOver = false;
      const ended = end === 'a stop' ? a.cluster.stop() : a.cluster.disconnect(B_ID);
      void ended.then(() => {
        isOver = true;
      });
      await world.advance(limitMs - 910);
      expect(isOver).toBe(false);
      await world.advance(910);
      expect(isOver).toBe(true);
      // The remaining messages had already been handed to the network.
      expect([heard(), counters.get('letters.lost')]).toEqual(counts);
    },
  );

  test('is delivered before the peer sees the disconnect, though the link takes seconds', async () => {
    const { world, a, counters, downs, heard } = await floodedLine(100_000, 10_000);
    expect(await a.cluster.disconnect(B_ID)).toBe(true);
    await world.advance(1_900);
    expect(downs).toEqual([]);
    await world.advance(20_000);
    expect([heard(), counters.get('letters.lost')]).toEqual([20, 0]);
    expect(downs).toEqual(['connection_closed']);
    expect(a.cluster.getConnectedNodeCount()).toBe(0);
  });

  test('does not cause a redial of a node that is lost during a disconnect', async () => {
    const { world, a } = await floodedLine(500_000);
    const disconnected = a.cluster.disconnect(B_ID);
    await world.advance(100);
    world.network.crash(B);
    await world.advance(100);
    expect(await disconnected).toBe(true);
    // A new run has other random numbers. The restarted node has no seeds, so only a redial by node
    // a could connect the two.
    await world.start(world.node(B, { random: seededRandom(99) }), { host: B });
    await world.advance(60_000);
    expect(a.cluster.getConnectedNodeCount()).toBe(0);
  });
});
