import { expect, test } from 'vitest';
import { fittingScale, initialScale, zoomed } from '../../../../src/console/browser/chart/scale.ts';

const room = { width: 600, height: 600 };

test.each([
  ['small', 200, 200, 1.15, 1.15],
  ['tall', 400, 1_200, 0.85, 0.5],
  ['very tall', 400, 2_400, 1, 0.25],
  ['slightly too wide', 800, 400, 0.75, 0.75],
  ['large', 1_200, 2_400, 0.9, 0.25],
])(
  'a %s chart of %i by %i pixels opens at the zoom level %d, and is fully visible at %d',
  (_, width, height, initial, fitting) => {
    expect(initialScale({ width, height }, room)).toBe(initial);
    expect(fittingScale({ width, height }, room)).toBe(fitting);
  },
);

test('zooming in stops at 2, and zooming out at 0.5 or, if that is smaller, at the level where the whole chart is visible', () => {
  expect([zoomed(1, 1, 1), zoomed(1.9, 1, 1)]).toEqual([1.25, 2]);
  expect([zoomed(0.55, -1, 1), zoomed(0.3, -1, 0.25)]).toEqual([0.5, 0.25]);
});
