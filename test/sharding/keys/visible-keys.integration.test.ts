import { expect, test } from 'vitest';
import { createMachine, type InspectionEvent } from 'xstate';
import { reply } from '../../../src/index.ts';
import { actorHandler, Client, meshTransport, message, Node } from '../../../src/sharding/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

test('the inspector, `ls` and `show` find a keyed machine by its key, and `send` does not mistake a numeric key for an actor number', async () => {
  const [shown, own]: [unknown[], string[]] = [[], []];
  const inspect = ({ actorRef }: InspectionEvent) => void shown.push(Reflect.get(actorRef, 'id'));
  const { cluster, id } = await LocalNode.start({ nodeName: 'a', inspect });
  const machine = createMachine({
    id: 'room',
    entry: ({ self }) => own.push(self.id),
    initial: 'chatting',
    states: { chatting: { on: { say: { actions: reply(() => 1) } } } },
  });
  const transport = meshTransport(cluster);
  const node = new Node({
    transport,
    numShards: 4,
    handler: actorHandler(() => machine, { cacheSize: 1_024, idleMs: Infinity }),
  });
  void node.run();
  await node.started;
  for (const key of ['lobby', '1'])
    await new Client({ transport, numShards: 4 }).key(key).request(message('say'), {});
  const run = (...args: string[]) => callProgram([...args, '--seed', id]);

  expect(shown).toContain('room/lobby');
  expect(own[0]).toMatch(/^x:\d+$/);
  expect((await run('ls')).stdout).toMatch(/keyed:room +chatting +2/);
  expect((await run('ls', 'actors', 'room')).stdout).toMatch(/room\/lobby +chatting/);
  expect((await run('show', 'room/lobby')).stdout).toContain('chatting');
  expect((await run('snapshot', 'room/lobby')).stderr).toContain('run: chartmesh show room/lobby');
  expect((await run('send', 'room/1', 'say', '--timeout', '1')).code).toBe(1);
});
