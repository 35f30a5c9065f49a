import { describe, expect, test } from 'vitest';
import { SETUPS } from './engines.ts';
import { ADD, refusal } from './web.fixtures.ts';
import { requestOf, WebNodes } from './web-nodes.ts';

describe.each(SETUPS)('a web handler for %s, called through %s:', (engine, path) => {
  describe('`once`', () => {
    test('runs an event once, on whichever node it is retried', async () => {
      const shop = await WebNodes.open({ engine, path, nodes: 2 });
      for (const node of ['n1', 'n2', 'n1']) {
        expect(await shop.answerTo(requestOf('ask', ADD), node)).toMatchObject({ answer: 5 });
      }
      const other = await shop.ask('ann', { type: 'pay' }, { once: 'a' });
      expect(other).toEqual(refusal(409, 'once_conflict'));
      expect(await shop.stored()).toMatchObject({ cents: 5 });
    });
  });

  describe('the permission that the rules give an event', () => {
    /** Ann adds 60 cents, one every few milliseconds, while the server sends events, too. */
    async function race(
      other: (n: number) => { type: 'review' } | { type: 'transfer'; to: string },
    ) {
      const shop = await WebNodes.open({ engine, path, nodes: 2 });
      const asks: Promise<Response>[] = [];
      for (let n = 0; n < 60; n += 1) {
        const body = { ...ADD, event: { type: 'add', cents: 1 }, once: `e-${n}` };
        asks.push(shop.api(n % 3 === 0 ? 'n1' : 'n2')(requestOf('ask', body)));
        await shop.sim.advance(n % 3);
        void shop.orders().get('o-1').ask(other(n));
        await shop.sim.advance(n % 5);
      }
      const responses = await shop.settle(Promise.all(asks));
      return { done: responses.filter(({ ok }) => ok).length, stored: await shop.stored() };
    }

    test('is checked again if the order changes owner before the event runs, so no event of a former owner runs', async () => {
      const { done, stored } = await race((n) => ({ type: 'transfer', to: n % 2 ? 'ann' : 'bob' }));
      expect(done).toBeGreaterThan(5);
      expect(stored).toMatchObject({ intrusions: 0, cents: done });
    });

    test('stays valid if concurrent events change only fields that no rule has read', async () => {
      expect(await race(() => ({ type: 'review' }))).toMatchObject({ done: 60 });
    });
  });
});
