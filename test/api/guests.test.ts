/**
 * Guests on a virtual clock. Every hop takes a millisecond, and the heartbeat timeout is three
 * seconds.
 */
import { firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { Ref } from '../../src/index.ts';
import { meshTransport } from '../../src/sharding/index.ts';
import { createCounters } from '../../src/system/counters.ts';
import { cluster, G, known, names, SEED } from './guests.fixtures.ts';
import { A, B, C, PACE } from './virtual-nodes.ts';

interface Call {
  readonly back: Ref<string>;
  readonly text: string;
}

describe('a guest', () => {
  it('gets an error soon when an ask cannot reach its node', async () => {
    const { world, network, clusters, settled, visit } = await cluster([A, B]);
    const [, b] = clusters;
    b?.actors.behaviors.register('echo', (message: unknown) => message);
    const ref = b && (await settled(b.actors.spawn('echo')));
    if (ref) await settled(b.actors.register('echo', ref));
    const guest = await visit();
    network.cut(G, B);
    const before = world.clock.now();
    await expect(
      settled(guest.actors.whereis('echo')?.ask(1, { timeoutMs: 8_000 })),
    ).rejects.toMatchObject({
      ...{ code: 'ASK_FAILED', reason: 'node_down', delivered: 'no' },
    });
    expect(world.clock.now() - before).toBeLessThan(5_100);
    network.heal(G, B);
    expect(await settled(guest.actors.whereis('echo')?.ask(2))).toBe(2);
  });

  it('names the address that it cannot reach, and avoids that replica until it can', async () => {
    const { world, network, clusters, settled, visit } = await cluster([A, B]);
    for (const [at, { actors }] of clusters.entries()) {
      await settled(actors.serve('both', { get: () => at }));
      await settled(actors.serve(`only${at}`, { get: () => at }));
    }
    const guest = await visit();
    const ask = (name: string, timeoutMs: number) =>
      settled(guest.actors.service(name).ask('get', null, { timeoutMs }));
    const twoCalls = async () => [await ask('both', 100), await ask('both', 100)].sort();
    network.cut(G, B);
    await expect(ask('only1', 100)).rejects.toMatchObject({
      reason: 'timeout',
      message: expect.stringContaining(`Could not connect to b@${B}:4369 (timeout): `),
    });
    await expect(ask('only1', 8_000)).rejects.toMatchObject({
      ...{ reason: 'node_down', delivered: 'no', cause: { code: 'CONNECT_FAILED' } },
      message: expect.stringMatching(/Could not connect to b@.*:4369 .*`advertiseHost`/),
    });
    expect(await twoCalls()).toEqual([0, 0]);
    await world.advance(35_000);
    expect(await twoCalls()).toEqual([0, 0]);
    network.heal(G, B);
    await world.advance(40_000);
    await twoCalls();
    await world.advance(100);
    expect(await twoCalls()).toEqual([0, 1]);
  });

  it.each(['any', 'least'] as const)(
    'starts an actor with `on: %s` after the node has restarted',
    async (on) => {
      const { world, network, nodes, add, settled, visit } = await cluster([A], {
        guestsMayManage: true,
      });
      const guest = await visit();
      network.crash(A);
      nodes[0]?.clock.freeze();
      await world.advance(10_000);
      const again = await add(A, 'a');
      again.actors.behaviors.register('echo', (text: string) => text);
      // The guest waits before it dials again.
      expect(names(guest)).toEqual([]);
      expect((await settled(guest.actors.spawn('echo', { on }))).nodeId).toBe(SEED);
    },
  );

  it('opens at most one more link for an actor with `on: any`', async () => {
    const { clusters, settled, visit } = await cluster([A, B, C], { guestsMayManage: true });
    for (const node of clusters) node.actors.behaviors.register('echo', (text: string) => text);
    const guest = await visit();
    const { nodeId } = await settled(guest.actors.spawn('echo', { on: 'any' }));
    expect(new Set(names(guest))).toEqual(new Set(['a', nodeId.split('@')[0]]));
  });

  it('can use names, groups and monitors, and receives messages that nodes send to its own actors', async () => {
    const { world, clusters, settled, visit } = await cluster([A, B, C]);
    const [, b, c] = clusters;
    const double = (number: number) => 2 * number;
    for (const node of [b, c]) node?.actors.behaviors.register('double', double);
    const ref = b && (await settled(b.actors.spawn<typeof double>('double')));
    const member = c && (await settled(c.actors.spawn('double')));
    if (!ref || !member) throw new Error('two actors were started');
    await settled(b.actors.register('doubler', ref));
    await settled(c.actors.group('all').join(member));

    const guest = await visit();
    const found = guest.actors.whereis<typeof double>('doubler');
    expect(found && (await settled(found.ask(21)))).toBe(42);
    expect(await settled(guest.actors.group('all').ask(2))).toBe(4);
    const down = firstValueFrom(guest.actors.down$(member));
    await world.advance(5);
    await settled(member.stop());
    expect(await settled(down)).toMatchObject({ reason: 'stopped' });

    b.actors.behaviors.register('caller', ({ back, text }: Call) => back.send(text));
    const heard: unknown[] = [];
    guest.actors.behaviors.register('ear', (text: string) => void heard.push(text));
    const back = await settled(guest.actors.spawn('ear'));
    const caller = await settled(b.actors.spawn('caller'));
    await settled(b.actors.register('caller', caller));
    // The new name travels from b to the guest by way of a.
    await world.advance(2);
    await settled(guest.actors.whereis('caller')?.ask({ back, text: 'hello' }));
    await settled(back.ask('and more'));
    expect(heard).toEqual(['hello', 'and more']);
  });

  it('can spawn, register and stop actors on nodes only with `guestsMayManage`, and can never register its own actors', async () => {
    for (const guestsMayManage of [false, true]) {
      const { clusters, settled, visit } = await cluster([A, B], { guestsMayManage });
      const [a] = clusters;
      for (const node of clusters)
        node.actors.behaviors.register('echo', (message: unknown) => message);
      const ref = a && (await settled(a.actors.spawn('echo')));
      if (ref) await settled(a.actors.register('echo', ref));
      const guest = await visit();
      const outcome = (promise: Promise<unknown>) =>
        settled(promise.then(() => 'done').catch(({ reason }) => reason));
      const there = guest.actors.whereis('echo');
      if (!there) throw new Error('the actor has a name');
      const registered = await outcome(guest.actors.register('other', there));
      expect(guest.actors.whereis('other') !== undefined).toBe(guestsMayManage);
      const outcomes = [
        await outcome(guest.actors.spawn('echo', { on: 'any' })),
        registered,
        await outcome(there.stop()),
      ];
      const no = ['not_allowed', 'failed', 'not_allowed'];
      expect(outcomes).toEqual(guestsMayManage ? ['done', 'done', 'done'] : no);
      guest.actors.behaviors.register('own', () => {});
      const own = await settled(guest.actors.spawn('own'));
      expect(await outcome(guest.actors.register('own', own))).toBe('failed');
      expect(await outcome(guest.actors.group('own').join(own))).toBe('failed');
    }
  });

  it('learns of nodes that join, leave and return, and moves its link to another node', async () => {
    const { world, clusters, add, settled, visit } = await cluster([A, B]);
    const guest = await visit();
    const c = await add(C, 'c');
    c.actors.behaviors.register('echo', (message: unknown) => message);
    await settled(c.actors.register('echo', await settled(c.actors.spawn('echo'))));
    await world.advance(2_000);
    expect(known(guest)).toEqual(['a', 'b', 'c']);
    for (const node of clusters) {
      await settled(node.stop());
      await world.advance(500);
      expect([...guest.actors.names().keys()]).toEqual(['echo']);
    }
    expect(names(guest)).toEqual(['c']);
    expect(known(guest)).toEqual(['c']);
    await settled(c.stop());
    await world.advance(2_000);
    expect([names(guest), guest.actors.names().size]).toEqual([[], 0]);
    await settled(clusters[0]?.start({ nodeName: 'a', host: A, ...PACE }));
    // The guest dials its seed again after at most 30 s.
    await world.advance(30_000);
    expect(names(guest)).toEqual(['a']);
  });

  it("that is frozen does not delay a node's `subscribeShard`", async () => {
    const { world, clusters, settled, visitor, join } = await cluster([A, B]);
    const [a] = clusters;
    if (!a) throw new Error('it was started');
    const guest = visitor();
    await settled(join(guest));
    guest.clock.freeze();
    const before = world.clock.now();
    const transport = meshTransport(a);
    await settled(transport.subscribeShard(1, () => new Uint8Array()));
    expect(world.clock.now() - before).toBeLessThan(100);
    await settled(transport.close());
  });

  it('sends only heartbeats while nothing changes', async () => {
    const { world, settled, join } = await cluster([A, B, C]);
    const counters = createCounters();
    const guest = world.node(G, { isGuest: true, defaultHost: () => G, counters });
    await settled(join(guest));
    await world.advance(5_000);
    const before = counters.get('records.out');
    await world.advance(20_000);
    expect(counters.get('records.out') - before).toBe(20);
  });
});

describe('nodes', () => {
  it('accept at most `maxGuests` guests', async () => {
    const { settled, visitor, join } = await cluster([A], { limits: { maxGuests: 2 } });
    const [one, two, three] = ['10.0.0.7', '10.0.0.8', G].map(visitor);
    if (!one || !two || !three) throw new Error('three were made');
    await settled(Promise.all([join(one), join(two)]));
    await expect(settled(join(three))).rejects.toMatchObject({
      ...{ code: 'CONNECT_FAILED', reason: 'busy', target: SEED, retryable: true },
    });
    expect(three.cluster.getStatus()).toBe('stopped');
    await settled(one.cluster.stop());
    await settled(join(three));
    expect(names(three.cluster)).toEqual(['a']);
  });
});

describe('createGuest', () => {
  it.each([
    [{ seeds: [] }, 'seeds must name a node: a guest needs a node to connect to'],
    [{ host: A }, 'a guest does not listen on a port: leave out host'],
    [{ seeds: undefined }, 'seeds must name a node: a guest needs a node to connect to'],
    [{ clusterSecrets: 'x' }, 'unknown option "clusterSecrets"'],
  ])('refuses the invalid options %j with the reason', async (config, reason) => {
    const { join, visitor } = await cluster([]);
    await expect(join(visitor(), config)).rejects.toThrow(reason);
  });
});
