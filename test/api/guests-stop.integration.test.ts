/**
 * A guest dials a node only when it has a message for it, so the node may be stopping just as the
 * guest dials it.
 */
import { describe, expect, it } from 'vitest';
import type { MemberChoice } from '../../src/actors/group-route.ts';
import { joinAsGuest } from '../../src/api/guest.ts';
import { outcomeOf } from './services.ts';
import { A, B, C, PACE, virtualWorld } from './virtual-nodes.ts';

const SEED = `a@${A}:4369`;
const G = '10.0.0.9';

/** A group with a member on b and on c, and a guest that is linked only to a. */
async function guestOfGroup() {
  const world = virtualWorld();
  const settled = async <T>(promise: Promise<T>): Promise<T> => {
    let isOver = false;
    const over = () => {
      isOver = true;
    };
    promise.then(over, over);
    for (let steps = 0; !isOver && steps < 10_000; steps += 1) await world.advance(1);
    return promise;
  };
  const handled: string[] = [];
  const serve = async (host: string, name: string) => {
    const node = world.node(host);
    await world.start(node, { host, seeds: [SEED] });
    const { actors } = node.cluster;
    actors.behaviors.register('work', () => {
      handled.push(name);
      return name;
    });
    await settled(actors.group('workers').join(await settled(actors.spawn('work'))));
    return node.cluster;
  };
  await world.start(world.node(A), { host: A });
  const b = await serve(B, 'b');
  await serve(C, 'c');
  const { cluster } = world.node(G, { isGuest: true, defaultHost: () => G });
  const guest = await settled(joinAsGuest(cluster, { ...PACE, seeds: SEED }));
  const askAll = (choices: readonly MemberChoice[]) =>
    Promise.all(choices.map((by) => outcomeOf(guest.actors.group('workers').ask(0, { by }))));
  return { world, settled, b, askAll, handled };
}

describe('the ask of a guest to a group', () => {
  it.each([-7, -6, -5, -4, -3, 0, 1])(
    'is handled exactly once if it is made %i ms after `stop` on the node of a member, to which the guest is not connected',
    async (afterMs) => {
      const { world, settled, b, askAll, handled } = await guestOfGroup();
      if (afterMs >= 0) void b.stop();
      await world.advance(Math.max(0, afterMs));
      const asked = askAll(['roundRobin', 'roundRobin']);
      await world.advance(Math.max(0, -afterMs));
      void b.stop();
      const replies = await settled(asked);
      expect(replies).toEqual([afterMs === -7 ? 'b' : 'c', 'c']);
      expect(handled.sort()).toEqual(replies);
    },
  );

  it('by key fails with `node_down`, and is not rerouted, if only the guest cannot reach the member for that key', async () => {
    const { world, settled, askAll } = await guestOfGroup();
    world.network.cut(G, B);
    const outcomes = await settled(askAll([...'abcdefgh'].map((key) => ({ key }))));
    expect(new Set(outcomes)).toEqual(new Set(['c', 'node_down, no']));
  });
});
