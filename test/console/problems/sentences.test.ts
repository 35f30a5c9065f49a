import { expect, test } from 'vitest';
import { instances } from '../../../src/console/problems/sentences.ts';

test.each([
  [1, 'orders', '1 instance of orders'],
  [2, 'orders', '2 orders'],
  [2, 'order', '2 orders'],
  [2, 'index', '2 instances of index'],
  [2, 'mail.debounced', '2 instances of mail.debounced'],
])('a count of %i for the kind %s reads "%s"', (count, kind, text) => {
  expect(instances(count, `entity:${kind}`)).toBe(text);
});
