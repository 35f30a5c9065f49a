/** A client outside a page, whose `headers` may name another user in each request. */
import { expect, test } from 'vitest';
import { WebNodes } from '../web/web-nodes.ts';
import { ADD, browser, centsOf, changes } from './connect.fixtures.ts';

async function openShared() {
  const shop = await WebNodes.open({ engine: 'rooms' });
  const login = { user: 'ann' };
  const client = shop.client(() => login.user);
  return { shop, login, client, order: () => client.entity('orders', 'o-1') };
}

test('the view from a reply stays in the actor that has asked', async () => {
  const { shop, order } = await openShared();
  const asking = order();
  await shop.settle(asking.ask(ADD));
  expect([centsOf(asking.getSnapshot()), centsOf(order().getSnapshot())]).toEqual([1, 'loading']);
});

test('in a page, every call of `entity` returns the same actor', async () => {
  browser();
  const { order } = await openShared();
  expect(order()).toBe(order());
});

test('`entity` returns the actor that has a subscriber, even if a later one exists', async () => {
  const { order } = await openShared();
  const [watched] = [order(), order()];
  watched.subscribe();
  expect(order()).toBe(watched);
});

test('the actors of one entity share the order of their events, also with `merge`', async () => {
  const { shop, order } = await openShared();
  const [one, other] = [order(), order()];
  const merge = <TEvent>(_: TEvent, next: TEvent) => next;
  one.send({ type: 'note', text: 'first' }, { merge });
  other.send({ type: 'note', text: 'second' });
  one.send({ type: 'note', text: 'third' }, { merge });
  await shop.sim.advance(1_000);
  expect((await shop.stored())?.note).toBe('ann: third');
});

test('the actors of one entity share the limit of 1,000 pending events', async () => {
  const { shop, order } = await openShared();
  for (let sent = 0; sent < 1_000; sent += 1) order().send(ADD, { timeoutMs: 0 });
  await expect(shop.settle(order().ask(ADD))).rejects.toMatchObject({
    reason: 'too_many_requests',
  });
});

test('a stream for a second user fails as `other_caller` until `reconnect` is called', async () => {
  const { shop, login, client, order } = await openShared();
  const seen = changes(order(), ({ context }) => context?.reviews);
  await shop.sim.advance(1_000);
  login.user = 'clerk';
  client.entity('orders', 'o-2').subscribe();
  await shop.sim.advance(1_000);
  expect(client.connection.getSnapshot()).toEqual({ status: 'offline', reason: 'other_caller' });
  expect(seen).toEqual([undefined]);
  client.reconnect();
  await shop.sim.advance(1_000);
  expect(seen).toEqual([undefined, 0]);
});

test('another user may subscribe once the last subscriber has left', async () => {
  const { shop, login, order } = await openShared();
  const subscription = order().subscribe();
  await shop.sim.advance(1_000);
  subscription.unsubscribe();
  await shop.sim.advance(60_000);
  login.user = 'clerk';
  const seen = changes(order(), ({ context }) => context?.reviews);
  await shop.sim.advance(1_000);
  expect(seen.at(-1)).toBe(0);
});
