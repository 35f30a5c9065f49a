import { expect, test } from 'vitest';
import { startEnd, startPair } from '../actor-pair.ts';
import { Log } from './endpoints.fixtures.ts';

test('once `whenKnown` resolves, the peer has the latest notice that an endpoint (an internal message receiver) has announced', async () => {
  const { here, there } = await startPair();
  const [near, far, other] = [new Log(), new Log(), new Log('other')];
  near.open(here);
  far.open(there);
  other.open(there);
  near.post('one');
  near.post('two');
  await here.actors.running().endpoints.whenKnown();
  expect(near.told).toEqual(['here one', 'here two']);
  expect(far.told.at(-1)).toBe('here two');
  near.post('x'.repeat(100_000));
  await here.actors.running().endpoints.whenKnown();
  expect(far.told.at(-1)).toBe('here 100000');
  await near.endpoint?.close();
  expect(far.told.at(-1)).toBe('here gone');
  expect(other.told).toEqual([]);
});

test("a node that joins later gets the notice that an endpoint has announced, and the notice is withdrawn when the endpoint's node stops", async () => {
  const first = await startEnd('first');
  const log = new Log().open(first);
  log.post('early');
  const second = await startEnd('second', { seeds: [first.id] });
  await second.actors.running().endpoints.whenAnnounced();
  const late = new Log().open(second);
  expect(late.told).toEqual(['first early']);
  late.post('late');
  await second.actors.running().endpoints.whenKnown();
  await first.node.cluster.stop();
  await expect.poll(() => late.told.includes('first lost')).toBe(true);
  expect(late.told).toEqual(['first early', 'second late', 'first gone', 'first lost']);
  expect(log.told).toEqual(['first early', 'second late', 'over']);
});

test('an endpoint receives the messages that a peer sends to its number, but the peer can neither ask it nor stop it', async () => {
  const { here, there } = await startPair();
  const far = new Log().open(there);
  const number = far.endpoint?.number ?? 0;
  const way = here.actors.running().association(there.id);
  await expect(way?.ask(0, ['stop', number])).rejects.toMatchObject({ reason: 'failed' });
  await expect(way?.ask(number, 'what')).rejects.toMatchObject({ reason: 'failed' });
  way?.send(number, 'hello');
  await expect.poll(() => far.told.length > 0).toBe(true);
  expect(far.told).toEqual(['got hello']);
});
