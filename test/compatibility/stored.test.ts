/** Today's build resumes from everything that a release had stored before it was killed. */
import { expect, test } from 'vitest';
import type { KindName } from './kinds.mjs';
import type { Member } from './member.ts';
import { ask, describeStores, snapshot } from './mixed-cluster.ts';
import { describeUpgrades, isSince } from './release.ts';

/** For an ask that gets no answer before its process ends. */
function askInVain(...args: Parameters<typeof ask>): void {
  ask(...args).catch(() => {});
}

function eventually(member: Member, kind: KindName, key: string) {
  return expect.poll(() => snapshot(member, kind, key));
}

/**
 * Expects the teller and the ledger to have exactly these numbers. It first sends one more request
 * along the same path, because a duplicate would arrive before that request's reply.
 */
async function expectLedger(member: Member, numbers: readonly number[]): Promise<void> {
  const last = { type: 'question', n: 99, to: 'l' };
  expect(await ask(member, 'tellers', 't', last)).toEqual({ n: 99, by: 'today' });
  const all = [...numbers, 99];
  expect(await snapshot(member, 'tellers', 't')).toMatchObject({ context: { sent: all } });
  expect(await snapshot(member, 'ledgers', 'l')).toMatchObject({ context: { got: { t: all } } });
}

describeUpgrades('entities that their first event has created', '0.1.0-b', (release) => {
  describeStores((openCluster) => {
    test('stored delays fire once without any call to the entity, and a long delay keeps its due time', async () => {
      const site = await openCluster();
      const old = await site.start(release);
      await ask(old, 'orders', 'long', { type: 'reserve' });
      const [reserved] = await site.list('orders');
      expect(reserved).toMatchObject({ key: 'long', state: 'reserved', due: expect.anything() });
      askInVain(old, 'orders', 'short', { type: 'remind', crash: true });
      await old.ended();
      expect((await site.list('orders'))[1]).toMatchObject({ key: 'short', state: 'reminding' });

      const today = await site.upgrade(old);
      // The table shows the end of the delay without a call that would wake the entity.
      await expect.poll(() => site.list('orders')).toMatchObject([{}, { state: 'open' }]);
      await eventually(today, 'ledgers', 'l').toMatchObject({ context: { got: { order: [1] } } });
      expect(await ask(today, 'orders', 'short', { type: 'add', text: 'after the reminder' })).toBe(
        2,
      );
      expect(await ask(today, 'orders', 'long', { type: 'add', text: 'written anew' })).toBe(1);
      expect((await site.list('orders'))[0]).toEqual(reserved);
    });

    test('an interrupted action runs again with the same idempotency key', async () => {
      const site = await openCluster();
      const old = await site.start(release);
      askInVain(old, 'orders', 'o', { type: 'remind', crash: true });
      await old.ended();
      const key = site.effects()[0]?.key;
      expect(key).toMatch(/./);

      await site.upgrade(old);
      await expect
        .poll(() => site.effects())
        .toEqual([
          { build: release, what: 'crash', key },
          { build: 'today', what: 'crash', key },
        ]);
    });

    test('spawned and invoked children resume from their states', async () => {
      const site = await openCluster();
      const old = await site.start(release);
      for (const type of ['wrap', 'pack', 'deliver', 'knock']) {
        await ask(old, 'orders', 'o', { type, grams: 40 });
      }
      await old.kill();

      const today = await site.upgrade(old);
      await ask(today, 'orders', 'o', { type: 'knock' });
      await ask(today, 'orders', 'o', { type: 'pack', grams: 2 });
      await ask(today, 'orders', 'o', { type: 'ship' });
      await eventually(today, 'orders', 'o').toMatchObject({
        value: 'open',
        context: { log: ['delivered', 'shipped 42 g'] },
      });
    });

    test('interrupted invocations restart without any call to the entity, with the same idempotency keys', async () => {
      const site = await openCluster();
      const old = await site.start(release);
      await ask(old, 'orders', 'parent', { type: 'pay' });
      for (const type of ['wrap', 'ship']) await ask(old, 'orders', 'child', { type });
      await expect
        .poll(() => site.effects())
        .toMatchObject([{ what: 'payment' }, { what: 'postage' }]);
      await old.kill();
      const begun = site.effects();
      expect(new Set(begun.map(({ key }) => key)).size).toBe(2);

      // A node of another name has to find out first that the old one is gone.
      const today = await site.start('today');
      await expect.poll(() => site.effects()).toHaveLength(4);
      await eventually(today, 'orders', 'parent').toMatchObject({ context: { log: ['receipt'] } });
      await eventually(today, 'orders', 'child').toMatchObject({
        context: { log: ['shipped 0 g'] },
      });
      const again = site.effects().slice(2);
      expect(again.toSorted((a, b) => a.what.localeCompare(b.what))).toEqual(
        begun.map((effect) => ({ ...effect, build: 'today' })),
      );

      // A payment provider would treat a new invocation with an old key as a retry.
      await ask(today, 'orders', 'parent', { type: 'pay' });
      await expect.poll(() => new Set(site.effects().map(({ key }) => key)).size).toBe(3);
    });

    test('messages and a forwarded request in flight arrive once and in order', async () => {
      const site = await openCluster();
      const old = await site.start(release, ['tellers']);
      const question = { type: 'question', n: 3, to: 'l' };
      for (const n of [1, 2]) await ask(old, 'tellers', 't', { type: 'note', n, to: 'l' });
      askInVain(old, 'tellers', 't', question, 'q');
      await eventually(old, 'tellers', 't').toMatchObject({ context: { sent: [1, 2, 3] } });
      await ask(old, 'tellers', 't', { type: 'note', n: 4, to: 'l' });
      await old.kill();

      const today = await site.upgrade(old);
      // Nobody calls the sender meanwhile.
      await eventually(today, 'ledgers', 'l').toMatchObject({
        context: { got: { t: [1, 2, 3, 4] } },
      });
      expect(await ask(today, 'tellers', 't', question, 'q')).toEqual({ n: 3, by: 'today' });
      await expectLedger(today, [1, 2, 3, 4]);
    });

    test.each(['note', 'question'])(
      'a %s that was delivered before its sender recorded the delivery does not arrive again',
      async (type) => {
        const site = await openCluster();
        const old = await site.start(release);
        const event = { type, n: 1, to: 'l', crash: true };
        askInVain(old, 'tellers', 't', event, 'e');
        await old.ended();
        // In format 1, the sender is still due, because it has a message to deliver.
        if (release === '0.1.0-b')
          expect(await site.list('tellers')).toMatchObject([{ due: expect.anything() }]);
        expect(await site.list('ledgers')).toMatchObject([{ key: 'l' }]);

        const today = await site.upgrade(old);
        expect(await ask(today, 'tellers', 't', event, 'e')).toEqual({ n: 1, by: release });
        await expectLedger(today, [1]);
      },
    );

    test('a forwarded ask whose `replyTo` the receiver has stored can still be answered', async () => {
      const site = await openCluster();
      const old = await site.start(release);
      const question = { type: 'keep', n: 1, to: 'l' };
      askInVain(old, 'tellers', 't', question, 'q');
      await eventually(old, 'ledgers', 'l').toMatchObject({ context: { got: { t: [1] } } });
      await old.kill();

      const today = await site.upgrade(old);
      const answer = ask(today, 'tellers', 't', question, 'q');
      await ask(today, 'ledgers', 'l', { type: 'answer', text: 'at last' });
      expect(await answer).toEqual({ type: 'answered', text: 'at last' });
      await expectLedger(today, [1]);
    });

    test('`once` returns the first reply again, and refuses a different event', async () => {
      const site = await openCluster();
      const old = await site.start(release);
      const add = (member: Member, text: string, once: string) =>
        ask(member, 'orders', 'o', { type: 'add', text }, once);
      expect([await add(old, 'a', 'first'), await add(old, 'b', 'last')]).toEqual([1, 2]);
      await old.kill();

      const today = await site.upgrade(old);
      expect([await add(today, 'b', 'last'), await add(today, 'a', 'first')]).toEqual([2, 1]);
      expect(await add(today, 'c', 'first')).toEqual({ failed: 'once_conflict' });
      expect(await add(today, 'c', 'new')).toBe(3);
      expect([await add(today, 'b', 'last'), await add(today, 'a', 'first')]).toEqual([2, 1]);
      expect(await snapshot(today, 'orders', 'o')).toMatchObject({
        context: { log: ['a', 'b', 'c'] },
      });
    });

    test('a halted entity waits for `retry`, and none of its messages is lost', async () => {
      const site = await openCluster();
      const old = await site.start(release, ['tellers']);
      for (const n of [1, 2]) await ask(old, 'tellers', 't', { type: 'note', n, to: 'l' });
      await ask(old, 'tellers', 't', { type: 'break' });
      const halted = [
        { state: 'breaking', halted: expect.stringContaining('a fault of the release') },
      ];
      await expect.poll(() => site.list('tellers')).toMatchObject(halted);
      await old.kill();

      const today = await site.upgrade(old);
      const note = { type: 'note', n: 3, to: 'l' };
      expect(await ask(today, 'tellers', 't', note)).toEqual({ failed: 'halted' });
      expect(await site.list('tellers')).toMatchObject(halted);
      await today.run(({ kinds }) => kinds.of('tellers').retry('t'));
      await expect
        .poll(() => site.list('tellers'))
        .toMatchObject([{ state: 'mended', halted: null }]);
      await expectLedger(today, [1, 2]);
    });

    test('a finished entity keeps its output, and a forgotten one starts afresh', async () => {
      const site = await openCluster();
      const old = await site.start(release);
      for (const key of ['finished', 'forgotten'])
        await ask(old, 'orders', key, { type: 'add', text: 'a' });
      await ask(old, 'orders', 'finished', { type: 'close' });
      expect(await ask(old, 'orders', 'finished', { type: 'add', text: 'b' })).toEqual(
        isSince('2.0.0', release) ? { failed: 'finished' } : ['a'],
      );
      await old.run(({ kinds }) => kinds.of('orders').forget('forgotten'));
      await old.kill();

      const today = await site.upgrade(old);
      expect(await ask(today, 'orders', 'finished', { type: 'add', text: 'b' })).toEqual({
        failed: 'finished',
      });
      expect(await snapshot(today, 'orders', 'finished')).toMatchObject({
        status: 'done',
        value: 'closed',
        output: ['a'],
      });
      expect(await ask(today, 'orders', 'forgotten', { type: 'add', text: 'b' })).toBe(1);
    });
  });
});
