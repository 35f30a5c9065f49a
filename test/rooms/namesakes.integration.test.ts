import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { reply } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';

const chart = (is: string) =>
  createMachine({ context: { is }, on: { who: { actions: reply(() => is) } } });

test('commands prefer an entity or an actor to a room of the same name, and never forget that room', async () => {
  const { cluster, id } = await LocalNode.start({ nodeName: 'a', guestsMayManage: true });
  const kind = defineKind({ name: 'orders', machine: chart('entity') });
  await entities(cluster, kind, { store: memoryStore() }).create('a');
  cluster.actors.behaviors.register('game', chart('actor'));
  await cluster.actors.register('games/a', await cluster.actors.spawn('game'));
  const namesakes = await Promise.all(
    ['orders', 'games'].map((name) => rooms(cluster, { name, machine: chart('room') }).create('a')),
  );
  const run = (...args: string[]) => callProgram([...args, '--json', '--seed', id]);

  for (const [target, is] of Object.entries({ 'orders/a': 'entity', 'games/a': 'actor' })) {
    expect(JSON.parse((await run('snapshot', target)).stdout)).toMatchObject({ context: { is } });
    expect(JSON.parse((await run('ask', target, 'who')).stdout)).toBe(is);
  }
  // The second command finds no entity any more.
  for (const _ of [1, 2]) expect((await run('forget', 'orders/a', '--yes')).code).toBe(0);
  const answers = await Promise.all(namesakes.map((room) => room.ask({ type: 'who' })));
  expect(answers).toEqual(['room', 'room']);
});
