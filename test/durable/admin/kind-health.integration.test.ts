import { expect, test } from 'vitest';
import { createMachine, fromPromise, setup } from 'xstate';
import { EntityNodes, list, upTo } from '../entities/entity-nodes.ts';
import { order, readerOf, shop, tell } from './kind-health.fixtures.ts';

test('an incompatible entity is listed as unreadable, before and after it wakes', async () => {
  const fail = () => {
    throw new Error('no currency');
  };
  const site = await EntityNodes.start(({ lives }) => [
    {
      name: 'orders',
      machine: list,
      ifIncompatible: 'serve',
      ...(lives > 1 && { version: 2, migrate: { 1: fail } }),
    },
  ]);
  await tell(site, 'a', 'add');
  await site.crash('n1', 10_000);
  const reader = readerOf(site);
  const broken = { isUnreadable: true, halted: expect.stringContaining('no currency') };
  expect(await reader.show('a')).toMatchObject(broken);
  expect((await reader.total())?.trouble).toMatchObject({ unreadable: 0, oldVersions: 1 });
  await tell(site, 'a', 'add');
  expect(await reader.show('a')).toMatchObject(broken);
  expect(await reader.halted()).toMatchObject([{ key: 'a', halted: broken.halted }]);
  await site.sim.advance(1_000);
  const trouble = { halted: 0, unreadable: 1, causes: [{ isUnreadable: true, keys: ['a'] }] };
  expect(await reader.total()).toMatchObject({ halted: 1, trouble });
});

test('more than a thousand unreadable entities are reported once each, with one cause', async () => {
  const timed = createMachine({ on: { hold: {} }, after: { 20000: {} } });
  const site = await EntityNodes.start(({ lives }) => [
    { name: 'orders', machine: timed, version: lives, idleMs: 1_000, ifIncompatible: 'serve' },
  ]);
  for (const n of upTo(1_100)) site.get('orders', `o-${n}`).send({ type: 'hold' });
  await site.sim.advance(3_000);
  await site.crash('n1', 150_000);
  expect(site.told.filter((line) => line.includes(' orders/'))).toHaveLength(1_100);
  const trouble = { unreadable: 1_100, late: 0, causes: [{ count: 1_100 }] };
  expect(await readerOf(site).total()).toMatchObject({ trouble });
});

test('posts that wait for a `maxAwake` slot count as late after a minute', async () => {
  const site = await EntityNodes.start(() => [{ name: 'orders', machine: order, maxAwake: 2 }]);
  for (const key of ['a', 'b']) await tell(site, key, 'hang');
  for (const key of ['x', 'y', 'y']) {
    await site.sim.settle(site.get('orders', key).post({ type: 'close' }));
  }
  await site.sim.advance(50_000);
  expect((await readerOf(site).total())?.trouble).toMatchObject({ late: 0 });
  await site.sim.advance(20_000);
  expect((await readerOf(site).total())?.trouble).toMatchObject({ late: 2 });
  await tell(site, 'a', 'close');
  await site.sim.advance(20_000);
  expect((await readerOf(site).total())?.trouble).toMatchObject({ late: 0 });
});

test('unfinished work that waits for a slot is reported once', async () => {
  const site = await EntityNodes.start(({ lives }) => [
    { name: 'orders', machine: order, maxAwake: lives === 1 ? 4 : 1 },
  ]);
  for (const key of ['a', 'b', 'c']) await tell(site, key, 'hang');
  await site.crash('n1', 50_000);
  expect(site.told).toEqual([]);
  await site.sim.advance(150_000);
  expect(site.told).toEqual([
    expect.stringMatching(/^entity.troubled orders\/[abc]: NoPlaceError: Capacity reached/),
  ]);
});

test('entities that wait for a `maxAwake` slot are not reported as long as the queue keeps moving', async () => {
  const slow = setup({ actors: { hang: fromPromise(() => new Promise(() => {})) } }).createMachine({
    initial: 'open',
    states: {
      open: { on: { go: 'busy' } },
      busy: { invoke: { src: 'hang' }, after: { 20000: 'open' } },
    },
  });
  const site = await EntityNodes.start(() => [{ name: 'orders', machine: slow, maxAwake: 1 }]);
  for (const n of upTo(8)) {
    await site.sim.settle(site.get('orders', `o-${n}`).post({ type: 'go' }));
    if (n > 1) await site.sim.advance(20_000);
  }
  await site.sim.advance(120_000);
  expect(site.told).toEqual([]);
  expect((await readerOf(site).total())?.states).toMatchObject({ '(machine).open': { count: 8 } });
});

test('without `stuckAfterMs`, an entity does not count as stuck even if it stays in a state far longer than the others', async () => {
  const site = await shop();
  for (const type of ['wait', 'nap', 'hang']) {
    for (const n of upTo(21)) await tell(site, `${type}-${n}`, type);
    for (const n of upTo(20)) await tell(site, `${type}-${n}`, 'close');
  }
  for (const type of ['nap', 'plan']) await tell(site, 'planned', type);
  await site.sim.advance(20_000);
  expect((await readerOf(site).total())?.states).toMatchObject({
    'order.waiting': { count: 1, stuck: 0 },
    'order.idle': { count: 2, stuck: 0 },
    'order.calling': { count: 1, stuck: 0 },
  });
});
