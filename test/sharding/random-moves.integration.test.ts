/** Nodes join and stop at random, also at the same time, under a steady load. */
import { expect, test } from 'vitest';
import { fromCallback, setup } from 'xstate';
import { message } from '../../src/sharding/index.ts';
import { type SimulatedNode, seededRandom } from '../../src/testing/index.ts';
import { sleep } from '../api/services.ts';
import { allOrFew } from '../support/cases.ts';
import { KEYS, moving, room, rooms } from './rooms.ts';

/**
 * The short list, for runs outside the full CI gate, contains seeds that produce rare orders of
 * shard announcements, claims and node departures.
 */
const SEEDS = allOrFew(
  Array.from({ length: 200 }, (_, at) => at + 1),
  [1, 2, 133, 144, 155, 164, 183, 194],
);
const NAMES = ['a', 'b', 'c', 'd', 'e'];

test.each(SEEDS)(
  'while nodes join and stop at random (seed %i), no call fails, and each key keeps its state and the order of its messages',
  async (seed) => {
    const random = seededRandom(seed);
    const pick = <T>(all: readonly T[]) => all[Math.floor(random.float() * all.length)] as T;
    // With few slots and a slow middleware, requests are queued and running when a shard moves.
    const isSlow = seed % 2 === 0;
    const slowly = (node: SimulatedNode): ReturnType<ReturnType<typeof moving>> => {
      const handler = moving()(node);
      return (envelope, context) => sleep(node, 3).then(() => handler(envelope, context));
    };
    const network = { latencyMs: { min: 0.1, max: pick([1, 10, 40]) } };
    const site = await rooms(
      isSlow ? slowly : moving(),
      { seed, network },
      { maxConcurrentHandlers: 2 },
    );
    const { sim, client, ask, warnings } = site;

    const holders = { now: 0, most: 0 };
    const work = fromCallback(() => {
      holders.most = Math.max(holders.most, ++holders.now);
      return () => void holders.now--;
    });
    const scheduler = setup({ actors: { work } }).createMachine({
      ...(room.config as object),
      invoke: { src: 'work' },
    });
    const phases = new Map<string, 'starting' | 'joining' | 'serving' | 'stopping'>();
    function offer(name: string) {
      const { actors } = sim.node(name).cluster;
      phases.set(name, 'joining');
      actors.behaviors.register('scheduler', scheduler);
      void actors.singleton('scheduler', { handOver: true });
      const serving = () => phases.get(name) === 'joining' && phases.set(name, 'serving');
      return site.serve(name).node.started.then(serving, () => {});
    }
    function change(name: string) {
      const phase = phases.get(name);
      const hasSuccessor = NAMES.some((other) => other !== name && phases.get(other) === 'serving');
      if (phase === undefined) {
        sim.start(name);
        phases.set(name, 'starting');
      } else if (hasSuccessor && (phase === 'serving' || phase === 'joining')) {
        void sim.node(name).cluster.stop();
        phases.set(name, 'stopping');
      }
    }
    await site.start('a');
    await sim.settle(offer('a'));
    const single = await sim.settle(sim.node('gate').cluster.actors.singleton('scheduler'));

    const failures: unknown[] = [];
    client.failures$.subscribe((failure) => failures.push(failure));
    const sent = new Map(KEYS.map((key) => [key, [] as number[]]));
    const calls: Promise<unknown>[] = [];
    for (let n = 0; n < 600; n += 1) {
      const key = pick(KEYS);
      const length = sent.get(key)?.push(n);
      if (random.float() < 0.3) client.key(key).notify(message('add'), { n });
      else
        calls.push(
          ask(key, 'add', n).then(
            (got) => got === length || failures.push(`${key}: ${got}, not ${length}`),
          ),
        );
      if (n % 10 === 0)
        calls.push(single.ask({ type: 'add', n }).catch((error) => failures.push(error)));
      if (random.float() < 0.03)
        for (let more = pick([1, 1, 2, 3]); more > 0; more -= 1) change(pick(NAMES));
      for (const [name, phase] of phases) {
        const { status } = sim.node(name);
        if (phase === 'starting' && status === 'running') void offer(name);
        if (phase === 'stopping' && status === 'stopped' && phases.delete(name)) sim.kill(name);
      }
      await sim.advance(pick([0, 1, 5, 20]));
    }
    await sim.settle(Promise.all(calls));

    expect({ warnings, failures: failures.slice(0, 3) }).toEqual({ warnings: [], failures: [] });
    expect(await site.askAll('get')).toEqual([...sent.values()]);
    expect(await sim.settle(single.ask({ type: 'get' }))).toHaveLength(60);
    expect(holders.most).toBe(1);
  },
);
