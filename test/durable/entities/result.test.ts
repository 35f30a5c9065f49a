/** `result()` on simulated nodes, and from a guest of real ones. */
import { expect, expectTypeOf, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import type { TransactionRow } from '../../../src/durable/store/letters.ts';
import type { Transaction } from '../../../src/durable/store/transaction.ts';
import { createCluster, createGuest } from '../../../src/index.ts';
import { freePort } from '../../support/free-port.ts';
import { kind, start, track } from './result.fixtures.ts';

test('`result()` resolves to the typed output, whether it is called before or after the entity finishes', async () => {
  const { sim, tabs, settle } = await start();
  const tab = await settle(tabs.create('a', {}));
  const waiting = tab.result();
  expectTypeOf(waiting).toEqualTypeOf<Promise<{ total: number }>>();
  await settle(tab.ask({ type: 'add' }));
  await settle(tab.ask({ type: 'close' }));
  expect(await settle(waiting)).toEqual({ total: 1 });
  await sim.skip(3_600_000);
  expect(await settle(tab.result())).toEqual({ total: 1 });
});

test('`result()` of a loaded entity causes no store read, however many transitions it waits through', async () => {
  const { sim, tabs, settle, reads } = await start();
  const readsOf = async (key: string, isAwaited: boolean) => {
    const tab = await settle(tabs.create(key, {}));
    const before = reads.count;
    const result = isAwaited ? tab.result() : undefined;
    for (const type of ['add', 'add', 'add', 'add', 'close'] as const) {
      await sim.advance(100);
      await settle(tab.ask({ type }));
    }
    await settle(Promise.resolve(result));
    return reads.count - before;
  };
  expect((await readsOf('awaited', true)) - (await readsOf('alone', false))).toBe(0);
});

test('`result()` reads the store instead of the loaded entity if the owner cannot renew its lease', async () => {
  const { sim, tabs, settle, reads } = await start();
  const tab = await settle(tabs.create('a', {}));
  sim.store.cut('n1');
  await sim.advance(5_000);
  const before = reads.count;
  track(tab.result());
  await sim.advance(100);
  expect(reads.count).toBeGreaterThan(before);
});

test('a pending `result()` neither loads the entity nor keeps it in memory', async () => {
  const { sim, tabs, settle, reads } = await start({ idleMs: 1_000 });
  const tab = await settle(tabs.create('a', {}));
  const outcome = track(tab.result());
  // The request of `result()` is renewed just before this time is over.
  await sim.advance(48_500);
  const readsOfAsk = async () => {
    const before = reads.count;
    await settle(tab.ask({ type: 'add' }));
    return reads.count - before;
  };
  expect([await readsOfAsk(), await readsOfAsk(), outcome.now]).toEqual([1, 0, 'waits']);
  await settle(tab.ask({ type: 'close' }));
  await sim.advance(100);
  expect(outcome.now).toEqual({ total: 2 });
});

test('`result()` rejects with `halted` if the entity halts while it waits, or is already halted', async () => {
  const { tabs, settle } = await start();
  const tab = await settle(tabs.create('a', {}));
  const waiting = tab.result().catch((error) => error);
  await settle(tab.ask({ type: 'break' }));
  expect(await settle(waiting)).toMatchObject({
    reason: 'halted',
    message: 'The call result() for tabs/a failed: it is halted after an error',
    cause: { message: expect.stringContaining('a bug') },
  });
  await expect(settle(tab.result())).rejects.toMatchObject({ reason: 'halted' });
});

test('the errors of `snapshot`, `retry` and `forget` name the call that failed', async () => {
  const { tabs, settle } = await start();
  const messageOf = (call: Promise<unknown>) => settle(call.catch((error) => error.message));
  const signal = AbortSignal.abort();
  expect([
    await messageOf(tabs.get('a').snapshot({ signal })),
    await messageOf(tabs.retry('a', { signal })),
    await messageOf(tabs.forget('a', { signal })),
  ]).toEqual([
    'Reading the state of tabs/a failed: the signal was aborted',
    'The call retry() for tabs/a failed: the signal was aborted',
    'The call forget() for tabs/a failed: the signal was aborted',
  ]);
});

test('`result()` rejects with `unreadable` if a new version cannot read the record', async () => {
  const { sim, tabs, settle, served } = await start();
  const outcome = track((await settle(tabs.create('a', {}))).result());
  await sim.advance(100);
  const other = setup({}).createMachine({ initial: 'other', states: { other: {} } });
  Object.assign(served, { kind: defineKind({ name: 'tabs', machine: other, version: 2 }) });
  sim.kill('n1', { power: false });
  sim.start('n1');
  await sim.advance(15_000);
  expect(outcome.now).toBe('unreadable');
});

test('an abort or a timeout rejects `result()`, and leaves the entity running', async () => {
  const { sim, tabs, settle } = await start();
  const tab = await settle(tabs.create('a', {}));
  const abort = new AbortController();
  const aborted = track(tab.result({ signal: abort.signal }));
  const late = track(tab.result({ timeoutMs: 70_000 }));
  await sim.advance(69_000);
  expect([aborted.now, late.now]).toEqual(['waits', 'waits']);
  abort.abort();
  await sim.advance(1_100);
  expect([aborted.now, late.now]).toEqual(['cancelled', 'timeout']);
  await settle(tab.ask({ type: 'add' }));
  await settle(tab.ask({ type: 'close' }));
  expect(await settle(tab.result())).toEqual({ total: 1 });
});

test('`result()` rejects with `stopped` when the calling node stops', async () => {
  const { sim, tabs, settle } = await start();
  const outcome = track((await settle(tabs.create('a', {}))).result());
  await sim.advance(100);
  await settle(sim.node('n2').cluster.stop());
  expect(outcome.now).toBe('stopped');
});

test('`result()` rejects for a missing entity, an unserved kind and invalid options', async () => {
  const { sim, tabs, settle } = await start();
  const misspelt = entities(sim.node('n2').cluster, { name: 'tbas' }).get('a');
  await expect(settle(tabs.get('a').result())).rejects.toMatchObject({ reason: 'not_found' });
  await expect(settle(misspelt.result())).rejects.toMatchObject({ reason: 'not_served' });
  await expect(tabs.get('a').result({ timeoutMs: -1 })).rejects.toThrow('a positive number');
  await expect(tabs.get('a').result({ timeout: 1 } as object)).rejects.toThrow('timeoutMs');
});

test('`result()` rejects with `forgotten` after `forget`, even if the key is reused immediately', async () => {
  const { sim, tabs, settle } = await start();
  const outcomes = [];
  for (const key of ['gone', 'again']) {
    outcomes.push(track((await settle(tabs.create(key, {}))).result()));
  }
  await sim.advance(100);
  await settle(Promise.all([tabs.forget('gone'), tabs.forget('again'), tabs.create('again', {})]));
  await sim.advance(500);
  expect(outcomes).toEqual([{ now: 'forgotten' }, { now: 'forgotten' }]);
});

test('`result()` waits for an entity whose committed creation is still in the inbox, instead of failing with `not_found`', async () => {
  const { sim, tabs, settle } = await start();
  const session = await sim.store.open('default', sim.clock);
  const own = entities<typeof kind>(sim.node('n1').cluster, { name: 'tabs' });
  // The memory store has transactions only in feeds. This one commits when the test says so.
  const rows: TransactionRow[] = [];
  const receiver = { id: session.id, post: (row: TransactionRow) => rows.push(row) };
  const tx = { query: async () => ({ rows: [receiver] }) } as Transaction;
  await settle(own.create('a', { ms: 500 }, { tx }));
  await settle(own.create('bad', { isBad: true }, { tx }));
  await sim.advance(30_000);
  await settle(
    Promise.all(rows.map((row, id) => session.post({ ...row, callId: `p${id}`, until: 0 }))),
  );
  const outcomes = [track(tabs.get('a').result()), track(tabs.get('bad').result())];
  await sim.advance(1_000);
  expect(outcomes).toEqual([{ now: { total: 0 } }, { now: 'not_found' }]);
});

test('`result()` waits for an entity whose first event is still in flight, instead of failing with `not_found`', async () => {
  const { tabs, settle } = await start({ input: () => ({}) });
  tabs.get('a').send({ type: 'close' });
  expect(await settle(tabs.get('a').result())).toEqual({ total: 0 });
});

test('`result()` works from a guest', async () => {
  const store = memoryStore();
  const node = createCluster();
  await node.start({ store, port: await freePort(), host: '127.0.0.1' });
  onTestFinished(() => node.stop());
  const tab = await entities(node, kind).create('a', {});
  const guest = await createGuest({ store });
  onTestFinished(() => guest.stop());
  const seen = entities<typeof kind>(guest, { name: 'tabs' }).get('a');
  const result = seen.result();
  await seen.ask({ type: 'add' });
  await tab.ask({ type: 'close' });
  expect(await result).toEqual({ total: 1 });
});
