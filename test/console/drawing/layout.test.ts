import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { bestLayout } from '../../../src/console/drawing/layout.ts';
import { chartOf } from '../../../src/inventory/chart.ts';

test.each([
  [6, 1],
  [15, 4],
  [16, 1],
])(
  'for a chart with %i transition lines, `bestLayout` tries %i layouts',
  async (lines, expected) => {
    const stages = Array.from({ length: lines }, (_, n) => [n, { on: { next: `${n + 1}` } }]);
    const states = { ...Object.fromEntries(stages), [lines]: {} };
    let layouts = 0;
    const counted = async <T>(graph: T) => {
      layouts += 1;
      return graph;
    };
    await bestLayout({ layout: counted }, chartOf(createMachine({ initial: '0', states })), 'wide');
    expect(layouts).toBe(expected);
  },
);
