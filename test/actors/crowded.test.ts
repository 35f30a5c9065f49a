import { expect, test } from 'vitest';
import { A, B } from '../api/virtual-nodes.ts';
import { A_ID, B_ID, Pair, SMALL_QUEUE } from './crowded.fixtures.ts';

const LARGE = new Uint8Array(900_000);

test('while a large message is in flight, `register`, `join` and `link` resolve only after their effect is visible on the calling node', async () => {
  const pair = await Pair.open();
  const sink = await pair.spawn(pair.b, A_ID);
  const far = await pair.spawn(pair.a, B_ID);
  const near = await pair.spawn(pair.a, A_ID);
  pair.slowDown();
  sink.send(LARGE);
  await pair.world.advance(100);
  const { actors } = pair.here;
  const options = { timeoutMs: 30_000 };
  const group = actors.group('team');
  const named = actors.register('far', far, options).then(() => actors.whereis('far')?.id);
  const joined = group.join(far, options).then(() => group.members.length);
  const linked = actors.link(near, far, options).then(() => 'linked');
  const outcome = await pair.outcome(Promise.all([named, joined, linked]), 20_000);
  expect(outcome).toEqual([far.id, 1, 'linked']);
});

test('a spawn that times out leaves no actor, even when the queue is full', async () => {
  const pair = await Pair.open(SMALL_QUEUE);
  const sink = await pair.spawn(pair.a, B_ID);
  pair.world.network.stall(A, B);
  const failed = pair.a.spawn('server', { on: B_ID, timeoutMs: 1_000 }).catch((error) => error);
  await pair.crowd(sink, 1_200, 100);
  pair.world.network.resume(A, B);
  expect(await pair.outcome(failed, 20_000)).toMatchObject({ reason: 'timeout' });
  expect(pair.processesThere).toBe(1);
});

test('a cancelled ask is closed on the peer, however full the queue is', async () => {
  const pair = await Pair.open(SMALL_QUEUE);
  const sink = await pair.spawn(pair.a, B_ID);
  const silent = await pair.spawn(pair.a, B_ID, 'silent');
  pair.world.network.stall(A, B);
  const abort = new AbortController();
  const asked = silent.ask('x', { signal: abort.signal, timeoutMs: 60_000 });
  const failed = asked.catch((error) => error);
  await pair.crowd(sink, 600, 100);
  abort.abort();
  pair.world.network.resume(A, B);
  expect(await pair.outcome(failed, 20_000)).toMatchObject({ reason: 'cancelled' });
  expect(pair.b.node.association(A_ID)?.incomingAsks.open.size).toBe(0);
});

test('the peer drops an ask after its timeout, even if no cancellation arrives', async () => {
  const pair = await Pair.open();
  const silent = await pair.spawn(pair.a, B_ID, 'silent');
  const asked = silent.ask('x', { timeoutMs: 1_000 }).catch((error) => error);
  await pair.world.advance(500);
  expect(pair.b.node.association(A_ID)?.incomingAsks.open.size).toBe(1);
  // Anything sent from here on arrives long after the timeout.
  pair.world.network.stall(A, B);
  expect(await pair.outcome(asked, 1_000)).toMatchObject({ reason: 'timeout' });
  expect(pair.b.node.association(A_ID)?.incomingAsks.open.size).toBe(0);
});

test('a large ask that is cancelled at once is closed on the peer', async () => {
  const pair = await Pair.open();
  const silent = await pair.spawn(pair.a, B_ID, 'silent');
  pair.slowDown();
  const abort = new AbortController();
  const asked = silent.ask(LARGE, { signal: abort.signal, timeoutMs: 60_000 });
  const failed = asked.catch((error) => error);
  abort.abort();
  expect(await pair.outcome(failed, 10_000)).toMatchObject({ reason: 'cancelled' });
  expect(pair.b.node.association(A_ID)?.incomingAsks.open.size).toBe(0);
});
