import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { linesOf } from '../../../src/console/drawing/lines.ts';
import { wrapped } from '../../../src/console/drawing/text-width.ts';
import { chartOf } from '../../../src/inventory/chart.ts';

const order = setup({ guards: { isRich: () => true } }).createMachine({
  id: 'order',
  initial: 'open',
  states: {
    open: {
      on: {
        pay: [{ guard: 'isRich', target: 'packing' }, { target: 'lost' }],
        look: {},
        again: 'open',
        jump: { target: ['#order.packing.basket.full', '#order.packing.rider.here'] },
      },
      after: { 60000: 'lost' },
    },
    packing: {
      type: 'parallel',
      states: {
        basket: { initial: 'empty', states: { empty: {}, full: {} } },
        rider: { initial: 'away', states: { away: {}, here: {} } },
      },
    },
    lost: {},
  },
});

test('all transitions from one state to another are drawn as one line, and self-transitions get no line', () => {
  const lines = linesOf(chartOf(order)).map(({ id, labels }) => [
    id,
    labels.map(({ text }) => text),
  ]);
  expect(lines).toEqual([
    // A transition into several regions leads to the state that contains them.
    ['order.open>order.packing', ['pay [isRich]', 'jump']],
    ['order.open>order.lost', ['pay [else]', 'after 1 min']],
  ]);
});

test('a drawn line lists its transitions, and the label of a delayed transition carries its timer event', () => {
  const chart = chartOf(order);
  const line = linesOf(chart).find(({ to }) => to === 'order.lost');
  expect(line?.edges.map((edge) => chart.edges[edge]?.label)).toEqual(['pay', 'after 1 min']);
  expect(line?.labels.map(({ delay }) => delay)).toEqual([null, 'xstate.after.60000.order.open']);
});

test('a long transition label wraps at spaces, but never inside a word', () => {
  expect(wrapped('authorizeCard failed [canRetry]', 130)).toEqual([
    ...['authorizeCard failed', '[canRetry]'],
  ]);
  expect(wrapped('aVeryLongNameWithoutAnyPlaceToBreakIt', 20)).toHaveLength(1);
});
