import { expect, test } from 'vitest';
import { enteredText } from '../../../../src/console/browser/views/state-change.ts';

test.each([
  [undefined, 'open', 'open'],
  ['open', 'open', ''],
  ['open', 'payment.charging', 'payment.charging'],
  ['check.id.open, check.bank.open', 'check.id.done, check.bank.open', 'check.id.done'],
  ['new', 'check.id.open, check.bank.open', 'check (id.open, bank.open)'],
  ['new', 'check.a.x, check.b.x, check.c.x, check.d.x', 'check (4 regions)'],
  [undefined, 'id.open, bank.open', 'id.open, bank.open'],
])('the timeline summarizes a transition from %s to %s as %j', (before, after, text) => {
  expect(enteredText(before, after)).toBe(text);
});
