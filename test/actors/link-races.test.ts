import { describe, expect, test, vi } from 'vitest';
import { Actors } from '../../src/actors/actors.ts';
import type { AskOptions } from '../../src/actors/association/association.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import type { Limits } from '../../src/limits.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { A, B, virtualWorld } from '../api/virtual-nodes.ts';
import { spawnOn, startPair } from './actor-pair.ts';

const A_ID = NodeId.parse('a@10.0.0.1:4369');
const B_ID = NodeId.parse('b@10.0.0.2:4369');

const echo = (message: unknown) => message;

function outcomeOf(linked: Promise<void>): Promise<unknown> {
  return linked.then(
    () => 'linked',
    ({ reason }) => reason,
  );
}

test('two actors are not linked if their nodes disconnect right after the peer has agreed', async () => {
  const { here, there } = await startPair();
  const [far, near] = [await spawnOn(here, there, echo), await spawnOn(here, here, echo)];
  const association = here.actors.associationTo(there.id, far.uid);
  const { receive } = association;
  // The answer and the goodbye come in one chunk.
  association.receive = (body) => {
    const fault = receive.call(association, body);
    if (association.pending.size === 0)
      here.actors.node.gone({ peerId: there.id, peerUid: far.uid });
    return fault;
  };
  expect(await outcomeOf(here.node.cluster.actors.link(near, far))).toBe('node_down');
  expect(await near.ask('alive')).toBe('alive');
  expect(here.actors.node.links.size).toBe(0);
});

/** An actor on each of two nodes, with a virtual millisecond between the nodes. */
async function startApart(limits: Partial<Limits> = {}) {
  const world = virtualWorld();
  const [a, b] = [new Actors(), new Actors()];
  const nodes = [world.node(A, { actors: a }), world.node(B, { actors: b })] as const;
  await world.start(nodes[0], { host: A, limits });
  await world.start(nodes[1], { host: B, seeds: [A_ID] });
  await world.advance(10);
  const refs: Ref[] = [];
  for (const actors of [a, b]) {
    actors.behaviors.register('echo', echo);
    void actors.spawn('echo').then((ref) => refs.push(ref));
    await world.advance(10);
  }
  const [x, y] = refs;
  const outbox = a.node.association(B_ID)?.outbox;
  if (!x || !y || !outbox) throw new Error('both were spawned, and the two are connected');
  const atA = nodes[0].cluster.actors;
  const outcomes: unknown[] = [];
  const note = (outcome: unknown) => void outcomes.push(outcome);
  return {
    ...{ world, x, y, outbox, outcomes, atA, node: a.node },
    linkFromA: (options?: AskOptions) => void outcomeOf(atA.link(x, y, options)).then(note),
    linkFromB: () => void outcomeOf(nodes[1].cluster.actors.link(y, x)).then(note),
    halves: () => [a.node.links.size, b.node.links.size],
  };
}

describe('after `link` has failed, a new `link` from the peer does not leave the actors linked on one side only', () => {
  test('while the rollback of the failed link waits for room in the outbox', async () => {
    const { world, outbox, outcomes, linkFromA, linkFromB, halves } = await startApart();
    // There is room for the monitor, but for no further message.
    const { open } = outbox;
    const full = vi.spyOn(outbox, 'open').mockReturnValue(null);
    full.mockImplementationOnce(() => open.call(outbox));
    linkFromA();
    await world.advance(10);
    full.mockRestore();
    linkFromB();
    await world.advance(100);
    expect([outcomes, halves()]).toEqual([
      ['overloaded', 'overloaded'],
      [0, 0],
    ]);
    linkFromB();
    await world.advance(10);
    expect([outcomes.at(-1), halves()]).toEqual(['linked', [1, 1]]);
  });

  test('while the rollback of the failed link is in flight', async () => {
    const { world, outcomes, linkFromA, linkFromB, halves } = await startApart();
    world.network.stall(B, A);
    linkFromA({ timeoutMs: 100 });
    await world.advance(100);
    world.network.resume(B, A);
    linkFromB();
    await world.advance(100);
    expect([outcomes, halves()]).toEqual([
      ['timeout', 'overloaded'],
      [0, 0],
    ]);
  });
});

describe('while the outbox for a node is full', () => {
  test('failed links queue at most `maxMonitors` unlink messages for it', async () => {
    const { world, x, y, outbox, node, atA, outcomes } = await startApart({ maxMonitors: 3 });
    vi.spyOn(outbox, 'open').mockReturnValue(null);
    for (let n = 0; n < 5; n += 1) {
      void outcomeOf(atA.link(y, x)).then((outcome) => outcomes.push(outcome));
      await world.advance(1);
    }
    const association = node.association(B_ID);
    expect(association && node.retryQueue.count(association)).toBe(3);
    expect(outcomes).toEqual(['overloaded', 'overloaded', 'overloaded', 'queue', 'queue']);
  });

  test('unlinking links that never existed queues at most one message for it', async () => {
    const { world, y, outbox, node } = await startApart();
    vi.spyOn(outbox, 'open').mockReturnValue(null);
    for (let number = 100; number < 110; number += 1) node.loopback.send(0, ['unlink', number, y]);
    await world.advance(10);
    const association = node.association(B_ID);
    expect(association && node.retryQueue.count(association)).toBe(1);
  });
});
