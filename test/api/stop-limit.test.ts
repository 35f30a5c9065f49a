/** All running work shares `leaveTimeoutMs`, and state moves without waiting for it. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { sequence } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import type { SimulatedNode } from '../../src/testing/index.ts';
import { addWorker, outcomeOf, services, sleep, timeOf } from './services.ts';

/** `n2` stops. `hang` opens a call to it that never ends, and `work` logs its end there. */
async function site(nodes = 2) {
  const made = await services({ nodes });
  const { sim, actorsOf } = made;
  const node = sim.node('n2');
  const log: string[] = [];
  const work = (name: string, ms: number) => sleep(node, ms).then(() => void log.push(name));
  await sim.settle(actorsOf('n2').serve('bank', { work: (ms: number) => work('call', ms) }));
  const call = (ms: number, timeoutMs?: number) =>
    outcomeOf(actorsOf('n1').service('bank').ask('work', ms, { timeoutMs }));
  const hang = () => {
    void call(600_000, 600_000);
    return sim.advance(50);
  };
  const jobsOn = (each: SimulatedNode, run: () => Promise<unknown>) =>
    entities(
      each.cluster,
      defineKind({ name: 'jobs', machine: sequence().step('run', run).done() }),
      {
        store: sim.store,
      },
    );
  return { ...made, node, log, work, call, hang, jobsOn, stop: () => node.cluster.stop() };
}

test('a call, a promise, a sent message, actions and a step all run side by side', async () => {
  const { sim, actorsOf, node, log, work, call, jobsOn, stop, warnings } = await site();
  const store = sim.store;
  const acting = (name: string, ms: number) => createMachine({ entry: () => work(name, ms) });
  const mails = defineKind({ name: 'mails', machine: acting('action', 6_600) });
  const jobs = jobsOn(node, () => work('step', 6_200));
  const letters = entities(node.cluster, mails, { store });
  await sim.settle(Promise.all([jobs.started, letters.started]));
  await sim.settle(Promise.all([jobs.create('j'), letters.create('m')]));
  actorsOf('n2').behaviors.register('handler', () => work('handler', 6_400));
  (await sim.settle(actorsOf('n2').spawn('handler'))).send('go');
  node.cluster.waitUntil(work('promise', 5_500));
  const called = call(4_900);
  await sim.advance(20);
  expect(await timeOf(sim, stop())).toBeLessThan(6_700);
  expect([log, await called]).toEqual([
    ['call', 'promise', 'step', 'handler', 'action'],
    undefined,
  ]);
  expect(warnings).toEqual([]);
});

test("a stop waits for the promise of a room's action", async () => {
  const { sim, node, log, work, stop } = await site();
  const machine = createMachine({ entry: () => work('action', 3_000) });
  await sim.settle(rooms(node.cluster, { name: 'games', machine }).create('g'));
  await sim.settle(stop());
  expect(log).toEqual(['action']);
});

test('endless work of every sort and a frozen peer together hold a stop for nine seconds', async () => {
  const { sim, actorsOf, node, work, hang, jobsOn, stop, warnings } = await site(3);
  await sim.settle(jobsOn(node, () => work('step', 50_000)).create('j'));
  actorsOf('n2').behaviors.register('loop', () => work('handler', 50_000));
  (await sim.settle(actorsOf('n2').spawn('loop'))).send('go');
  node.cluster.waitUntil(work('promise', 50_000));
  await hang();
  sim.freeze('n3');
  expect(await timeOf(sim, stop())).toBeLessThanOrEqual(9_000);
  sim.thaw();
  expect(warnings).toEqual([
    expect.stringContaining('handlers of sent messages: 1, promises of `waitUntil`: 1'),
  ]);
});

test('rooms and entities move while a call hangs, and the node can still use them', async () => {
  const { sim, node, hang, jobsOn, stop } = await site();
  const ranOn: string[] = [];
  const machine = createMachine({});
  const [there, here] = sim.nodes.map((each) => ({
    jobs: jobsOn(each, async () => ranOn.push(each.name)),
    games: rooms(each.cluster, { name: 'games', machine }),
  }));
  await sim.advance(5_000);
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const key of keys) await sim.settle(Promise.resolve(here?.games.create(key)));
  await hang();
  void stop();
  await sim.advance(1_000);
  for (const key of keys) await sim.settle(Promise.resolve(here?.jobs.create(key)));
  await sim.advance(200);
  expect(ranOn).toEqual(['n1', 'n1', 'n1', 'n1', 'n1', 'n1']);
  expect(await sim.settle(Promise.resolve(here?.jobs.count()))).toBe(6);
  expect(node.status).toBe('running');
  sim.kill('n2');
  expect(await sim.settle(Promise.resolve(there?.games.list()))).toHaveLength(6);
});

test('a singleton with a call that hangs moves within 2 s', async () => {
  const { sim, actorsOf, stop } = await site();
  const desks = [];
  for (const name of ['n2', 'n1']) {
    actorsOf(name).behaviors.register('desk', (isPoll: unknown) =>
      isPoll ? new Promise(() => {}) : name,
    );
    desks.push(await sim.settle(actorsOf(name).singleton('desk')));
    await sim.advance(3_000);
  }
  void outcomeOf(desks[1]?.ask(true, { timeoutMs: 60_000 }));
  await sim.advance(50);
  void stop();
  await sim.advance(2_200);
  expect(await sim.settle(outcomeOf(desks[1]?.ask(false, { timeoutMs: 50 })))).toBe('n1');
});

test('a kind that no other node serves stays for running work, and starts attempts for 2 s', async () => {
  const { sim, node, log, work, hang, jobsOn, stop } = await site();
  const jobs = jobsOn(node, () => work('step', 10));
  await sim.settle(jobs.started);
  await hang();
  const stopped = stop();
  await sim.advance(1_500);
  await sim.settle(jobs.create('early'));
  await sim.advance(1_000);
  await sim.settle(jobs.create('late'));
  await sim.settle(stopped);
  expect(log).toEqual(['step']);
});

test('a step can call local actors and services after its node has begun to refuse asks', async () => {
  const { sim, actorsOf, node, log, jobsOn, stop } = await site();
  await addWorker(sim, 'n2');
  const jobs = jobsOn(node, async () => {
    await sleep(node, 6_000);
    await actorsOf('n2').service('bank').ask('work', 10);
    log.push(String(await actorsOf('n2').group('workers').ask(10)));
  });
  await sim.settle(jobs.create('j'));
  await sim.advance(50);
  await sim.settle(stop());
  expect(log).toEqual(['call', 'n2']);
});

test('a stop outlasts its limit for as long as the arrival of rooms is being confirmed', async () => {
  const { sim, stop } = await site();
  const machine = createMachine({ context: ({ input }) => ({ drawing: input }) });
  const [boards] = sim.nodes.map(({ cluster }) => rooms(cluster, { name: 'boards', machine }));
  await sim.advance(3_000);
  for (let index = 0; index < 60; index += 1)
    await sim.settle(Promise.resolve(boards?.create(`b${index}`, 'x'.repeat(100_000))));
  sim.slowReceiver('n1', 250_000);
  expect(await timeOf(sim, stop())).toBeGreaterThan(9_000);
  await sim.advance(10_000);
  expect(await sim.settle(Promise.resolve(boards?.list()))).toHaveLength(60);
});

test('the only server of a kind keeps starting the steps of a job that `waitUntil` awaits', async () => {
  const { sim, node, log, work, stop } = await site();
  const machine = sequence()
    .step('first', () => work('first', 3_000))
    .step('second', () => work('second', 1_000))
    .done();
  const jobs = entities(node.cluster, defineKind({ name: 'jobs', machine }), { store: sim.store });
  await sim.settle(jobs.create('j'));
  node.cluster.waitUntil(jobs.get('j').result());
  await sim.settle(stop());
  expect(log).toEqual(['first', 'second']);
});

test('the handler of a sent message can still ask a server, whose `terminate` follows', async () => {
  const { sim, actorsOf, log, work, stop } = await site();
  const actors = actorsOf('n2');
  const terminate = () => void log.push('terminate');
  const handleCall = () => [log.push('asked'), 0] as const;
  actors.behaviors.register('pool', { init: () => 0, handleCall, handleCast: () => 0, terminate });
  const pool = await sim.settle(actors.spawn('pool'));
  actors.behaviors.register('handler', () => work('slept', 400).then(() => pool.ask('query')));
  (await sim.settle(actors.spawn('handler'))).send('go');
  await sim.settle(stop());
  expect(log).toEqual(['slept', 'asked', 'terminate']);
});

test('a long `handOverMs` of idle entities does not prolong the wait for a promise', async () => {
  const { sim, node, stop } = await site();
  const kind = defineKind({ name: 'mails', machine: createMachine({}), handOverMs: 120_000 });
  for (const { cluster } of sim.nodes) entities(cluster, kind, { store: sim.store });
  await sim.advance(5_000);
  node.cluster.waitUntil(new Promise(() => {}));
  expect(await timeOf(sim, stop())).toBe(7_010);
});

test('a step that begins late in a stop still has half of `handOverMs`', async () => {
  const { sim } = await services({ nodes: 1, config: { leaveTimeoutMs: 30_000 } });
  const node = sim.node('n1');
  let isDone = false;
  const run = () => sleep(node, 14_000).then(() => (isDone = true));
  const kind = defineKind({
    name: 'jobs',
    machine: sequence().step('run', run).done(),
    handOverMs: 30_000,
  });
  const jobs = entities(node.cluster, kind, { store: sim.store });
  await sim.settle(jobs.started);
  const created = sleep(node, 24_000).then(() => jobs.create('late'));
  node.cluster.waitUntil(created.then(() => sleep(node, 4_000)));
  await sim.settle(node.cluster.stop());
  expect(isDone).toBe(true);
});
