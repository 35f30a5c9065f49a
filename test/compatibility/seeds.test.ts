/** Entities on nodes of both builds that find each other through seeds, and not in the store. */
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { Member } from './member.ts';
import { ask, describeStores, snapshot } from './mixed-cluster.ts';
import { describeLastRelease } from './release.ts';

const TELLERS = Array.from({ length: 12 }, (_, index) => `t${index}`);
const NUMBERS = [1, 2, 3, 4, 5, 6];

/** Retries with one idempotency key, as a caller does whose request was cut off. */
async function deliver(member: Member, teller: string, n: number): Promise<void> {
  const event = { type: n % 2 === 0 ? 'note' : 'question', n, to: `ledger-of-${teller}` };
  await expect.poll(() => ask(member, 'tellers', teller, event, `${n}`)).toMatchObject({ n });
}

describeLastRelease('entities beside a seed of release', () => {
  describeStores((openCluster) => {
    test('events and messages run once and in order, although the seed is killed', async () => {
      const site = await openCluster();
      const seed = await site.start(LAST_RELEASE);
      await site.start('today');
      const caller = await site.start('today', []);
      await Promise.all(TELLERS.map((teller) => deliver(caller, teller, 1)));
      await ask(caller, 'orders', 'o', { type: 'reserve' });
      const reserved = await site.list('orders');

      await Promise.all(
        TELLERS.map(async (teller) => {
          for (const n of NUMBERS) {
            await deliver(caller, teller, n);
            if (n === 3) await seed.kill();
          }
        }),
      );

      for (const teller of TELLERS) {
        expect((await snapshot(caller, 'tellers', teller))?.context.sent).toEqual(NUMBERS);
        await expect
          .poll(async () => (await snapshot(caller, 'ledgers', `ledger-of-${teller}`))?.context.got)
          .toEqual({ [teller]: NUMBERS });
      }
      expect(await ask(caller, 'orders', 'o', { type: 'add', text: 'a' })).toBe(1);
      expect(await site.list('orders')).toEqual(reserved);
    });
  });
});
