import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { generatedChart } from '../../../harness/generated-chart.ts';
import { withElk } from '../../../src/console/drawing/elk-thread.ts';
import { bestLayout, layout } from '../../../src/console/drawing/layout.ts';
import { linesOf } from '../../../src/console/drawing/lines.ts';
import { chartOf } from '../../../src/inventory/chart.ts';
import { allOrFew } from '../../support/cases.ts';

test('with `isShort`, a backward transition is drawn as a stub that ends at its label, below its source state', async () => {
  const light = createMachine({
    ...{ id: 'light', initial: 'off' },
    states: { off: { on: { flip: 'on' } }, on: { on: { flip: 'off' } } },
  });
  const style = { isNarrow: true, isShort: true, labelWidth: 70, seed: 1 } as const;
  const { boxes, lines } = await withElk((elk) => layout(elk, chartOf(light), style));
  expect(Object.keys(boxes)).toEqual(['light', 'light.off', 'light.on']);
  const [down, back] = lines;
  expect([down?.from, down?.isShort, back?.from, back?.isShort]).toEqual([
    ...['light.off', undefined, 'light.on', true],
  ]);
  const [, top = 0, , height = 0] = boxes['light.on'] ?? [];
  const [, labelTop] = back?.box ?? [];
  expect(labelTop).toBeGreaterThan(top + height);
  expect(back?.points.at(-1)?.[1]).toBe(labelTop);
});

test('a transition of the root state is drawn from a box around all states', async () => {
  const order = createMachine({
    ...{ id: 'order', initial: 'open', on: { cancel: '.cancelled' } },
    states: { open: {}, cancelled: {} },
  });
  const { drawing } = await withElk((elk) => bestLayout(elk, chartOf(order), 'wide'));
  expect(Object.keys(drawing.boxes)).toEqual(['order', 'order.open', 'order.cancelled']);
  expect(drawing).toMatchObject({ showsRoot: true, lines: [{ from: 'order', edges: [0] }] });
});

test.for(['wide', 'narrow'] as const)(
  'the %s layout of randomly generated charts contains every state and every transition line',
  { timeout: 300_000 },
  async (width) => {
    const charts = Array.from({ length: 60 }, (_, seed) => chartOf(generatedChart(seed)));
    const small = charts.filter(({ states }) => states.length <= 16).slice(0, allOrFew(25, 3));
    await withElk(async (elk) => {
      for (const chart of small) {
        const { drawing } = await bestLayout(elk, chart, width, 1);
        expect(Object.keys(drawing.boxes).sort()).toEqual(chart.states.map(({ id }) => id).sort());
        expect(drawing.lines).toHaveLength(linesOf(chart).length);
      }
    });
  },
);
