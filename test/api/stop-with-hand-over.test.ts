/** What other nodes see of the actors of n2 while it hands over an entity with a running step. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { step } from '../../src/machine.ts';
import { addWorker, outcomeOf, services, sleep, timeOf } from './services.ts';

async function site({ stepMs = 8_000, handOverMs = 20_000 } = {}) {
  const { sim, warnings, actorsOf } = await services({ nodes: 2 });
  const node = sim.node('n2');
  const machine = setup({ actors: { work: step(() => sleep(node, stepMs)) } }).createMachine({
    invoke: { id: 'work', src: 'work' },
  });
  const kind = defineKind({ name: 'jobs', machine, handOverMs });
  await addWorker(sim, 'n2');
  await sim.settle(entities(node.cluster, kind, { store: sim.store }).create('j-1'));
  const caller = actorsOf('n1');
  const ref = caller.whereis('n2');
  const members = () => caller.group('workers').members.map(({ nodeId }) => nodeId.slice(0, 2));
  const ask = (ms: number) => outcomeOf(ref?.ask(ms, { timeoutMs: 60_000 }));
  return { sim, node, warnings, caller, members, ask, stop: () => node.cluster.stop() };
}

test('on a stopping node, a named actor and the last member of a group keep answering until the entities are handed over', async () => {
  const { sim, caller, ask, stop, warnings } = await site();
  const stopped = stop();
  await sim.advance(7_500);
  expect(await sim.settle(ask(0))).toBe('n2');
  expect(await sim.settle(caller.group('workers').ask(0))).toBe('n2');
  const last = ask(1_900);
  await sim.advance(1_500);
  expect(await sim.settle(ask(0))).toBe('stopping, no');
  expect(caller.group('workers').members).toEqual([]);
  await sim.settle(stopped);
  expect(await last).toBe('n2');
  expect(warnings).toEqual([]);
});

test('a stopping node refuses spawns immediately, while it still hands over its entities', async () => {
  const { sim, node, caller, stop } = await site();
  void stop();
  const spawned = caller.spawn('work', { on: node.cluster.getLocalNodeId() });
  await expect(sim.settle(spawned)).rejects.toMatchObject({ reason: 'node_down' });
});

test('an actor on a stopping node leaves its group immediately if another node has a member', async () => {
  const { sim, members, stop } = await site();
  await addWorker(sim, 'n1');
  void stop();
  await sim.advance(50);
  expect(members()).toEqual(['n1']);
});

test('the last member of a group stays in it while its node hands over entities, until a member on another node joins', async () => {
  const { sim, members, stop } = await site();
  void stop();
  await sim.advance(50);
  expect(members()).toEqual(['n2']);
  await addWorker(sim, 'n1');
  expect(members()).toEqual(['n1']);
});

test.for([5_000, 300])(
  'a stop with `handOverMs: %i` cuts off no ask that takes less than `leaveTimeoutMs`',
  async (handOverMs) => {
    const { sim, ask, stop, warnings } = await site({ stepMs: 0, handOverMs });
    const asks = [];
    for (let tick = 0; tick < 60; tick += 1) {
      if (tick === 5) void stop();
      asks.push(ask(1_900));
      await sim.advance(100);
    }
    expect(new Set(await Promise.all(asks))).toEqual(
      new Set(['n2', 'stopping, no', 'node_down, no']),
    );
    expect(warnings).toEqual([]);
  },
);

test('stuck asks delay `stop` by at most `leaveTimeoutMs` and one second', async () => {
  const { sim, ask, stop, warnings } = await site({ stepMs: 0, handOverMs: 1_000 });
  void ask(50_000);
  await sim.advance(50);
  const stopped = stop();
  void ask(50_000);
  expect(await timeOf(sim, stopped)).toBeLessThan(8_100);
  expect(warnings).toEqual([expect.stringContaining('asks without a reply: 2')]);
});

test('an ask that a stopping node accepts during the hand-over does not shorten the time for `terminate`', async () => {
  const { sim, node, ask, stop, warnings } = await site({ stepMs: 1_000, handOverMs: 5_000 });
  const terminate = () => sleep(node, 1_900);
  node.cluster.actors.behaviors.register('log', {
    init: () => 0,
    handleCall: () => [0, 0] as const,
    handleCast: () => 0,
    terminate,
  });
  await sim.settle(node.cluster.actors.spawn('log'));
  const stopped = stop();
  await sim.advance(900);
  const asked = ask(1_400);
  await sim.settle(stopped);
  expect([await asked, warnings]).toEqual(['n2', []]);
});

test('an actor on a stopping node rejoins its group if all other members leave during the hand-over', async () => {
  const { sim, members, stop } = await site();
  const other = await addWorker(sim, 'n1');
  void stop();
  await sim.settle(other.stop());
  await sim.advance(50);
  expect(members()).toEqual(['n2']);
});
