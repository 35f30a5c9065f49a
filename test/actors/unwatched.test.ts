/** Actors that fail without a monitor, and without a message that could report the error. */
import { expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import type { ClusterEvent } from '../../src/index.ts';
import { A, virtualWorld } from '../api/virtual-nodes.ts';

const broken = () => {
  throw new Error('broken');
};

const BEHAVIORS = {
  'a rejected promise': fromPromise(async () => broken()),
  'a timer': createMachine({
    initial: 'waiting',
    states: { waiting: { after: { 5: { actions: broken } } } },
  }),
  'an invoked promise without onError': createMachine({
    invoke: { src: fromPromise(async () => broken()) },
  }),
};

test.each(Object.entries(BEHAVIORS))(
  'an unmonitored actor that fails in %s causes an `actor.failed` event and a log line, both rate-limited',
  async (name, behavior) => {
    const world = virtualWorld();
    const node = world.node(A);
    const failures: ClusterEvent[] = [];
    const lines: string[] = [];
    const log = (_: object, text: string) => lines.push(text);
    node.cluster.events$.subscribe((event) => {
      if (event.type === 'actor.failed') failures.push(event);
    });
    const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: log };
    await world.start(node, { host: A, logger });
    const { actors } = node.cluster;
    actors.behaviors.register(name, behavior);
    const spawned = actors.spawn(name);
    await world.advance(10);
    const { number } = await spawned;
    const error = expect.objectContaining({ message: 'broken' });
    expect(failures).toEqual([
      { type: 'actor.failed', behavior: name, number, error, suppressed: 0 },
    ]);
    expect(lines).toEqual([`chartmesh actor ${number} (${name}) ended with Error: broken`]);
    // Repeats of the same failure are suppressed.
    for (let i = 0; i < 20; i += 1) void actors.spawn(name);
    await world.advance(20);
    expect(failures.length).toBe(1);
  },
);

test('a function that throws on a sent message has its error logged', async () => {
  const world = virtualWorld();
  const node = world.node(A);
  const lines: string[] = [];
  const log = (_: object, text: string) => lines.push(text);
  const logger = { debug: () => {}, info: () => {}, warn: log, error: log };
  await world.start(node, { host: A, logger, clusterSecret: 'a secret of enough length' });
  const { actors } = node.cluster;
  actors.behaviors.register('function', async () => broken());
  const spawned = actors.spawn('function');
  await world.advance(5);
  const ref = await spawned;
  ref.send({ type: 'x' });
  await world.advance(5);
  expect(lines).toEqual([
    expect.stringMatching(/threw Error: broken\. Thrown at .*unwatched\.test\.ts:8:/),
    `chartmesh a message ("x") from a@10.0.0.1:4369 to ${ref.id} failed (threw): Error: broken`,
  ]);
});
