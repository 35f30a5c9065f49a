/** What one process can do with the actors of another, tested between two real processes. */
import { expect, test } from 'vitest';
import type { Down, Ref } from '../../../src/index.ts';
import { Downs, downOf } from '../../actors/downs.ts';
import { otherProcess } from '../../support/other-process.ts';

const both = otherProcess();
let kinds = 0;

/** A local actor that queues what it receives, and a function that returns the next message. */
async function mailbox(): Promise<{ readonly ref: Ref; readonly next: () => Promise<unknown> }> {
  const { actors } = both();
  const messages: unknown[] = [];
  let arrived = () => {};
  kinds += 1;
  const name = `mailbox ${kinds}`;
  actors.behaviors.register(name, (message: unknown) => {
    messages.push(message);
    arrived();
  });
  const next = async () => {
    while (messages.length === 0) {
      await new Promise<void>((resolve) => {
        arrived = resolve;
      });
    }
    return messages.shift();
  };
  return { ref: await actors.spawn(name), next };
}

/** Waits until everything sent to the other process has arrived. */
async function settled(): Promise<void> {
  const { actors, there } = both();
  await (await actors.spawn('echo', { on: there })).ask('?');
}

test('an actor reference in a message works in the other process, and equals the original after it has crossed the link', async () => {
  const { actors, there } = both();
  const [counter, { ref, next }] = [await actors.spawn('counter', { on: there }), await mailbox()];
  counter.send({ type: 'pass', to: ref });
  const { from } = (await next()) as { readonly from: Ref };
  expect(from.equals(counter)).toBe(true);
  expect(await from.ask({ type: 'read' })).toBe(0);
});

test('a remote actor with `handleCall` and `handleCast` (a noex server) keeps its state, and can receive monitor notifications', async () => {
  const { actors, there } = both();
  const server = await actors.spawn('server', { on: there });
  const watched = await actors.spawn('counter', { on: there });
  server.send('first');
  actors.monitor(watched, server as never);
  await settled();
  await watched.stop();
  expect(await server.ask('what was said?')).toEqual(['what was said?', 'first', 'down stopped']);
  expect(await server.snapshot()).toEqual({ said: ['first', 'down stopped'] });
});

test('the timeout of an ask and its cancellation reach the other process', async () => {
  const { actors, there } = both();
  const patient = await actors.spawn('patient', { on: there });
  const { ref, next } = await mailbox();
  const cancel = new AbortController();
  const asked = patient.ask({ tell: ref }, { timeoutMs: 12_345, signal: cancel.signal });
  await settled();
  cancel.abort();
  await expect(asked).rejects.toMatchObject({ reason: 'cancelled', delivered: 'maybe' });
  expect(await next()).toEqual({ gaveUp: 12_345 });
});

test.each([
  ['the node whose actors they are', (there: string) => there],
  ['any node', () => 'any'],
  ['the one with the fewest actors', () => 'least'],
  ['what a function chooses', () => (nodes: readonly { readonly id: string }[]) => nodes[1]?.id],
])(
  'a behavior that only the other process has registered is spawned there when `on` selects %s',
  async (_, where) => {
    const { actors, there } = both();
    const ref = await actors.spawn('counter', { on: where(there) as never });
    expect(ref.nodeId).toBe(there);
  },
);

test.each([
  ['its time is over', () => ({ timeoutMs: 60 }), 'timeout'],
  ['it is cancelled', () => ({ signal: AbortSignal.timeout(60) }), 'cancelled'],
])('a remote actor that finishes starting after %s is stopped', async (_, options, reason) => {
  const { actors, there } = both();
  const lives = await actors.spawn<never>('lives', { on: there });
  const { begun, ended } = (await lives.ask({} as never)) as { begun: number; ended: number };
  const started = actors.spawn('server', { on: there, input: { isHeld: true }, ...options() });
  await expect(started).rejects.toMatchObject({ reason });
  await expect
    .poll(() => lives.ask('go on' as never))
    .toEqual({ begun: begun + 1, ended: ended + 1 });
});

test('a remote actor with a schema receives the parsed message, and an invalid message is refused', async () => {
  const { actors, there } = both();
  const shout = await actors.spawn('shout', { on: there });
  expect(await shout.ask({ text: 'hello' })).toBe('HELLO');
  await expect(shout.ask({ text: 1 })).rejects.toMatchObject({ reason: 'invalid' });
});

test('a remote actor that fails is restarted, and its monitor is notified', async () => {
  const { actors, there } = both();
  const phoenix = await actors.spawn('phoenix', { on: there, input: { from: 3 } });
  phoenix.send({ type: 'add', by: 1 });
  const again = new Promise((resolve) => actors.monitor(phoenix, () => {}, resolve));
  await settled();
  phoenix.send({ type: 'fail', message: 'it broke' });
  expect(await again).toMatchObject({ error: { name: 'RangeError', message: 'it broke' } });
  await expect.poll(() => phoenix.ask({ type: 'read' }).catch(() => null)).toBe(3);
});

test('only the monitor that was not removed is notified when the actor is stopped', async () => {
  const { here, actors, there } = both();
  const ref = await actors.spawn('counter', { on: there });
  const downs = new Downs();
  const monitor = actors.monitor(ref, downs.add);
  const told = downOf(here, ref);
  actors.demonitor(monitor);
  await settled();
  await ref.stop();
  expect((await told).reason).toBe('stopped');
  await settled();
  expect(downs.all).toEqual([]);
});

test('linked actors of two processes end together when one fails, unless they were unlinked', async () => {
  const { here, actors, there } = both();
  const { ref: near } = await mailbox();
  const [far, other] = [
    await actors.spawn('counter', { on: there }),
    await actors.spawn('counter', { on: there }),
  ];
  await actors.link(near, far);
  await actors.link(near, other);
  await actors.unlink(near, other);
  const told: Promise<Down> = downOf(here, near);
  const end = downOf(here, other);
  await settled();
  other.send({ type: 'fail', message: 'alone' });
  expect((await end).reason).toBe('error');
  far.send({ type: 'fail', message: 'together' });
  expect(await told).toMatchObject({
    reason: 'error',
    error: { message: `The linked actor ${far.id} is down (error)` },
  });
});

test('names are registered, looked up and unregistered across processes', async () => {
  const { actors, there } = both();
  const ref = await actors.spawn('counter', { on: there });
  await actors.register('the counter', ref);
  expect(actors.whereis('the counter')?.equals(ref)).toBe(true);
  expect(await actors.unregister('the counter')).toBe(true);
  expect(actors.whereis('the counter')).toBeUndefined();
  await actors.register('its own', ref, { scope: 'node' });
  expect((await actors.whereis('its own', { on: there }))?.equals(ref)).toBe(true);
  expect(await actors.unregister('its own', { scope: 'node', on: there })).toBe(true);
  expect(await actors.whereis('its own', { on: there })).toBeUndefined();
});

test('a group with members in two processes supports `send`, `ask` and `leave`, and drops a member that stops', async () => {
  const { actors, there } = both();
  const [far, { ref: near, next }] = [await actors.spawn('server', { on: there }), await mailbox()];
  const group = actors.group('workers');
  await group.join(far);
  await group.join(near);
  expect(group.members).toHaveLength(2);
  group.send('to all');
  expect(await next()).toBe('to all');
  expect(await far.ask('?')).toEqual(['?', 'to all']);
  await group.leave(near);
  expect(await group.ask('one of you')).toEqual(['one of you', 'to all']);
  await far.stop();
  await expect.poll(() => group.members).toEqual([]);
});
