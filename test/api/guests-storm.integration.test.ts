/** Guests in clusters whose nodes start, stop, pause and change their names at random. */
import { expect, test } from 'vitest';
import { joinAsGuest } from '../../src/api/guest.ts';
import type { Ref } from '../../src/index.ts';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { allOrFew } from '../support/cases.ts';
import { PACE, type VirtualNode, virtualWorld } from './virtual-nodes.ts';

const HOSTS = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4'];
const GUESTS = ['10.0.0.8', '10.0.0.9'];
const seeds = HOSTS.map((host) => `${host}:4369`);
const STEPS = 40;

const runs = Array.from({ length: allOrFew(40, 2) }, (_, at) => at + 1);

test.each(runs)(
  'after random starts, stops, freezes and registrations (seed %i), guests know all actor names and can ask each actor',
  async (seed) => {
    const random = seededRandom(seed);
    const any = <T>(list: readonly T[]): T => {
      const chosen = list[Math.floor(random.float() * list.length)];
      if (chosen === undefined) throw new Error('the list has members');
      return chosen;
    };
    const world = virtualWorld(seed, { min: 1, max: 5 });
    const open = new Set<Promise<unknown>>();
    const settle = (promise: Promise<unknown>) => {
      const settled = promise.then(
        () => {},
        () => {},
      );
      open.add(settled);
      void settled.then(() => open.delete(settled));
    };
    const start = (node: VirtualNode, at: number) =>
      node.cluster.start({ ...PACE, nodeName: `n${at}`, host: HOSTS[at], seeds });
    const nodes = HOSTS.map((host) => world.node(host));
    for (const [at, node] of nodes.entries()) {
      node.cluster.actors.behaviors.register('echo', (message: unknown) => message);
      settle(start(node, at));
    }
    await world.advance(4_000);
    const guests = GUESTS.map((host) =>
      world.node(host, { isGuest: true, defaultHost: () => host }),
    );
    for (const { cluster } of guests) settle(joinAsGuest(cluster, { ...PACE, seeds }));
    await world.advance(500);

    let named = 0;
    const name = async (node: VirtualNode) => {
      const { actors } = node.cluster;
      named += 1;
      await actors.register(`name ${named}`, await actors.spawn('echo'));
    };
    const step = (at: number): void => {
      const node = any(nodes);
      const { cluster } = node;
      const isRunning = cluster.getStatus() === 'running';
      const chance = random.float();
      if (chance < 0.4 && isRunning) return settle(name(node));
      if (chance < 0.5 && isRunning) {
        const own = [...cluster.actors.names().values()].filter(
          ({ nodeId }) => nodeId === cluster.getLocalNodeId(),
        );
        return own.length > 0 ? settle(any(own).stop()) : undefined;
      }
      if (chance < 0.55 && isRunning) return settle(cluster.stop());
      if (chance < 0.65 && cluster.getStatus() === 'stopped') {
        return settle(start(node, nodes.indexOf(node)));
      }
      if (chance < 0.7) return node.clock.freeze();
      if (chance < 0.8) return node.clock.thaw();
      const { actors } = any(guests).cluster;
      const refs = [...actors.names().values()];
      if (refs.length > 0) settle(any(refs).ask(at));
    };
    for (let at = 0; at < STEPS; at += 1) {
      step(at);
      await world.advance(random.float() < 0.2 ? 3_500 : Math.ceil(random.float() * 50));
    }
    for (const { clock } of nodes) clock.thaw();
    await world.advance(5_000);
    for (const [at, node] of nodes.entries()) {
      if (node.cluster.getStatus() === 'stopped') settle(start(node, at));
    }
    await world.advance(60_000);
    expect(open.size).toBe(0);

    const [first] = nodes;
    const expected = [...(first?.cluster.actors.names() ?? [])].map(([text, ref]) => [
      text,
      ref.id,
    ]);
    for (const { cluster } of guests) {
      expect([...cluster.actors.names()].map(([text, ref]) => [text, ref.id])).toEqual(expected);
      const refs: readonly Ref[] = [...cluster.actors.names().values()];
      const asked = Promise.all(refs.map((ref, at) => ref.ask(at)));
      settle(asked);
      await world.advance(200);
      expect(await asked).toEqual(refs.map((_, at) => at));
    }
  },
);
