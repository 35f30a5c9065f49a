/** How asks and spawns fail between two processes, and how that is reported. */
import { expect, test } from 'vitest';
import { createActor, setup } from 'xstate';
import type { DeadLetter } from '../../../src/index.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { spawnOn, startEnd } from '../../actors/actor-pair.ts';
import { downOf } from '../../actors/downs.ts';
import { ChildNode } from '../../support/child-node.ts';
import { otherProcess } from '../../support/other-process.ts';

const both = otherProcess({ limits: { maxMailbox: 3 } });

test.each([
  ['unknown there', 'nobody', undefined, { reason: 'unknown_behavior', retryable: false }],
  [
    'failed while it started',
    'server',
    { fails: 'no database' },
    { reason: 'failed', cause: { name: 'RangeError', message: 'no database' } },
  ],
])(
  'a remote spawn rejects with the matching reason for the behavior: %s',
  async (_, behavior, input, expected) => {
    const { actors, there } = both();
    await expect(actors.spawn(behavior, { on: there, input })).rejects.toMatchObject(expected);
  },
);

test('a spawn on an unknown node fails', async () => {
  const on = NodeId.parse('nobody@127.0.0.1:1');
  await expect(both().actors.spawn('echo', { on })).rejects.toMatchObject({ reason: 'node_down' });
});

test('a pending spawn fails when its node dies', async () => {
  const child = await ChildNode.start({ nodeName: 'brief' });
  const here = await startEnd('starter', { seeds: [child.id] });
  await here.node.journal.waitForUp(child.id, 5_000);
  const on = NodeId.parse(child.id);
  const starting = here.node.cluster.actors.spawn('server', { on, input: { isHeld: true } });
  const failed = expect(starting).rejects.toMatchObject({ reason: 'node_down', retryable: true });
  const lives = await here.node.cluster.actors.spawn('lives', { on });
  // Waits until the start has begun.
  await expect.poll(() => lives.ask('?')).toMatchObject({ begun: 1 });
  child.kill();
  await failed;
});

test("messages arrive once and in order, and a dead letter is reported on its target's node", async () => {
  const { here, actors, there } = both();
  const log = await actors.spawn('server', { on: there });
  const numbers = Array.from({ length: 5_000 }, (_, index) => index);
  for (const number of numbers) log.send(number);
  expect(await log.ask('all')).toEqual(['all', ...numbers]);

  const letters: DeadLetter[] = [];
  actors.deadLetters$.subscribe((letter) => letters.push(letter));
  const gone = await spawnOn(here, here, () => {});
  await gone.stop();
  const counter = await actors.spawn('counter', { on: there });
  counter.send({ type: 'pass', to: gone });
  await expect
    .poll(() => letters)
    .toEqual([{ target: gone.id, from: there, reason: 'no_actor', message: 'counted', count: 1 }]);
});

test('an ask fails with the error that the actor threw', async () => {
  const { actors, there } = both();
  const ref = await actors.spawn('throws', { on: there });
  await expect(ref.ask('it broke')).rejects.toMatchObject({
    ...{ reason: 'failed', delivered: 'yes', retryable: false },
    cause: {
      ...{ name: 'RangeError', message: 'it broke', code: 'E_ODD' },
      cause: { message: 'the reason for it' },
    },
  });
});

test('an unanswered ask fails when its timeout expires, or when the actor is stopped', async () => {
  const { actors, there } = both();
  const ref = await actors.spawn('silent', { on: there });
  await expect(ref.ask('x', { timeoutMs: 30 })).rejects.toMatchObject({
    ...{ reason: 'timeout', delivered: 'maybe', retryable: true },
  });
  const asked = expect(ref.ask('y')).rejects.toMatchObject({
    ...{ reason: 'stopped', delivered: 'yes', retryable: true },
  });
  await ref.stop();
  await asked;
  await expect(ref.ask('z')).rejects.toMatchObject({ reason: 'no_actor', delivered: 'no' });
});

test('an actor with a full mailbox refuses further asks', async () => {
  const { actors, there } = both();
  const ref = await actors.spawn('silent', { on: there });
  const kept = [1, 2, 3].map((n) => ref.ask(n).catch(({ reason }) => reason));
  await expect(ref.ask(4)).rejects.toMatchObject({
    ...{ reason: 'busy', delivered: 'no', retryable: true },
  });
  await ref.stop();
  expect(await Promise.all(kept)).toEqual(['stopped', 'stopped', 'stopped']);
});

test('an actor that restarts whenever it ends refuses asks as `busy` during the restart, and ends after too many restarts', async () => {
  const { here, actors, there } = both();
  const ref = await actors.spawn('reborn', { on: there, input: { from: 7 } });
  const down = downOf(here, ref);
  ref.send({ type: 'add', by: 1 });
  ref.send({ type: 'finish' });
  await expect(ref.ask({ type: 'read' })).rejects.toMatchObject({ reason: 'busy' });
  await expect.poll(() => ref.ask({ type: 'read' }).catch(() => null)).toBe(7);
  ref.send({ type: 'finish' });
  expect(await down).toMatchObject({
    reason: 'error',
    error: { message: 'the actor ended too often to be restarted again, though without an error' },
  });
});

test('a local machine receives an event when a remote actor ends', async () => {
  const { actors, there } = both();
  const ref = await actors.spawn('counter', { on: there });
  let told = (_: unknown) => {};
  const event = new Promise((resolve) => {
    told = resolve;
  });
  const watching = setup({ actions: { tell: ({ event }) => told(event) } }).createMachine({
    on: { down: { actions: 'tell' } },
  });
  const watcher = createActor(watching).start();
  actors.monitor(ref, watcher);
  // This ask arrives after the monitor request.
  await ref.ask({ type: 'read' });
  ref.send({ type: 'fail', message: 'it broke' });
  expect(await event).toMatchObject({
    ...{ type: 'down', reason: 'error', error: { name: 'RangeError', message: 'it broke' } },
  });
  watcher.stop();
});

test('a reference to an actor of a killed process does not reach the actor with the same number in the restarted process', async () => {
  const former = await ChildNode.start({ nodeName: 'again' });
  const here = await startEnd('asker', { seeds: [former.id] });
  await here.node.journal.waitForUp(former.id, 5_000);
  const { actors } = here.node.cluster;
  const on = NodeId.parse(former.id);
  const ref = await actors.spawn('echo', { on });
  const { mark } = here.node.journal;
  former.kill();
  await here.node.journal.waitForDown(on, 5_000, mark);
  await ChildNode.start({ nodeName: 'again', port: former.port });
  await here.node.journal.waitForUp(on, 10_000, mark);
  const next = await actors.spawn('echo', { on });
  expect([next.number, next.equals(ref)]).toEqual([ref.number, false]);
  await expect(ref.ask('x')).rejects.toMatchObject({ reason: 'node_down', delivered: 'no' });
  expect(await next.ask('x')).toBe('x');
});
