import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { withElk } from '../../../src/console/drawing/elk-thread.ts';
import { layout } from '../../../src/console/drawing/layout.ts';
import { chartOf } from '../../../src/inventory/chart.ts';

test('a short line ends at its label, below the state that it leaves', {
  tags: 'slow',
}, async () => {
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
