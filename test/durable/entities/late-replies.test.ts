import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { reply } from '../../../src/machine.ts';
import { EntityNodes } from './entity-nodes.ts';

const auction = createMachine({
  context: { seller: undefined, cents: 500 },
  on: {
    sell: { actions: assign({ seller: ({ event }) => event.replyTo }) },
    close: {
      actions: reply(
        ({ context }) => context.seller,
        ({ context }) => context.cents,
      ),
    },
  },
});
const start = () => EntityNodes.start(() => [{ name: 'auctions', machine: auction }]);

test('`reply(to, answer)` answers an earlier ask whose `replyTo` was stored, and a repeat of its `once` key gets the same answer', async () => {
  const site = await start();
  const ask = (type: string) => site.get('auctions', 'a').ask({ type }, { once: type });
  const selling = ask('sell');
  await site.sim.advance(100);
  expect(await site.outcome(ask('close'))).toBe(undefined);
  expect(await site.outcome(selling)).toBe(500);
  await site.crash();
  expect(await site.outcome(ask('sell'))).toBe(500);
});

test('reply(to, answer) does nothing without a target', async () => {
  const site = await start();
  expect(await site.outcome(site.get('auctions', 'a').ask({ type: 'close' }))).toBe(undefined);
  expect(site.told).toEqual([]);
});
