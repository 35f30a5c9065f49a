import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { chartOf } from '../../src/inventory/chart.ts';
import { pathTest } from '../../src/inventory/state-values.ts';

const chart = chartOf(
  createMachine({
    id: 'order',
    initial: 'failed',
    states: { failed: {}, refund: { initial: 'asked', states: { asked: {}, failed: {} } } },
  }),
);
const PATHS = ['failed', 'refund', 'refund.asked', 'refund.failed'];

test.each([
  ['failed', ['failed']],
  ['refund.failed', ['refund.failed']],
  ['order.failed', ['failed']],
  ['asked', ['refund.asked']],
])('--state %s names %j', (wanted, paths) => {
  expect(PATHS.filter(pathTest(chart, wanted))).toEqual(paths);
});
