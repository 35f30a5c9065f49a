/**
 * When an ask is repeated with the same `once` key, a halted entity still reports that the event
 * has run.
 */
import { expect, test } from 'vitest';
import { assign } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { reply, step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

async function haltedBy(type: string) {
  const charge = step(() => Promise.reject(new Error('503')), { retries: 0 });
  const keep = assign({ replyTo: ({ event }) => event.replyTo });
  const on = {
    pay: { target: 'charging', actions: reply(() => 'accepted') },
    payAndWait: { target: 'charging', actions: keep },
  };
  const states = { open: { on }, charging: { invoke: { id: 'charge', src: 'charge' } } };
  const machine = machineWith({ charge }, { context: {}, initial: 'open', states });
  const kind = defineKind({ name: 'orders', machine });
  const site = await KindNode.start([kind]);
  await site.create(kind, 'o');
  const ask = (once: string, fields = {}) =>
    site.run(
      site
        .of(kind)
        .get('o')
        .ask({ type, ...fields }, { once }),
    );
  const first = await ask('click-1');
  expect(await site.snapshot(kind, 'o')).toHaveProperty('halted');
  return { site, ask, first };
}

const REFUSED = { reason: 'halted', delivered: 'no' };

test('a halted entity answers a repeated `once` key with the original reply, also after a crash', async () => {
  const { site, ask, first } = await haltedBy('pay');
  expect([first, await ask('click-1')]).toEqual(['accepted', 'accepted']);
  await site.crash();
  expect(await ask('click-1')).toBe('accepted');
  expect(await ask('click-2')).toMatchObject(REFUSED);
  expect(await ask('click-1', { cents: 1 })).toMatchObject(REFUSED);
});

test("a halted entity fails a repeated `once` key with `delivered: 'yes'` if the original ask got no reply", async () => {
  const { ask, first } = await haltedBy('payAndWait');
  const delivered = { reason: 'halted', delivered: 'yes' };
  expect([first, await ask('click-1')]).toMatchObject([delivered, delivered]);
  expect(await ask('click-2')).toMatchObject(REFUSED);
});
