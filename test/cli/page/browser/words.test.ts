import { expect, test } from 'vitest';
// @ts-expect-error: a browser module, without types.
import * as words from '../../../../src/cli/page/browser/words.js';

const { clearNameIn, commandFor, countdown, nameIn } = words;

const state = (id: string, parent: string | null) => {
  return { id, parent, name: id.slice(id.lastIndexOf('.') + 1) };
};
const chart = {
  states: [
    ...[state('order', null), state('order.pack', 'order'), state('order.mail', 'order')],
    ...[state('order.pack.todo', 'order.pack'), state('order.mail.todo', 'order.mail')],
    state('order.mail.sent', 'order.mail'),
  ],
};

test('two states with the same name get distinct labels', () => {
  expect(clearNameIn(chart, 'order.pack.todo')).toBe('pack.todo');
  expect(clearNameIn(chart, 'order.mail.todo')).toBe('mail.todo');
  expect(clearNameIn(chart, 'order.mail.sent')).toBe('sent');
  expect(clearNameIn(chart, 'gone')).toBe('gone');
  // The drawing shows where it is.
  expect(nameIn(chart, 'order.pack.todo')).toBe('todo');
});

test('an overdue delay is shown as late', () => {
  // The clock of a page that has received no update is at 0.
  expect([65_000, -1_000, -120_000].map(countdown)).toEqual(['1:05', '0:00', '2 min late']);
});

test.each([
  ['entity:orders', 'o-17', 'orders/o-17'],
  ['entity:orders', 'a; echo $(id)', "'orders/a; echo $(id)'"],
  ['entity:orders', "it's", "'orders/it'\\''s'"],
  ['entity:orders', 'a\u202eb', "'orders/a'$'\\u202e''b'"],
  ['actor:cart', '16', 'cart/16@web'],
])('the command for %s %s has its target as a single shell word', (machine, key, target) => {
  const one = { status: 'active', halted: null, node: 'web' };
  expect(commandFor({ machine, key }, one)).toBe(`npx chartmesh send ${target} EVENT`);
});
