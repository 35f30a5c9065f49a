import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CHARTS_PATH, OWN_MACHINES, type OwnCharts } from '../../../scripts/page-charts.ts';
import { withElk } from '../../../src/console/drawing/elk-thread.ts';
import { layout } from '../../../src/console/drawing/layout.ts';
import { chartOf } from '../../../src/inventory/chart.ts';

const stored: OwnCharts = JSON.parse(readFileSync(CHARTS_PATH, 'utf8'));

test.each(OWN_MACHINES)(
  'the drawing of $id is up to date; `npm run page:charts` regenerates it',
  async (machine) => {
    const chart = chartOf(machine);
    const drawn = stored[chart.hash];
    expect(Object.keys(drawn ?? {}), `own-charts.json has no ${machine.id}`).toEqual([
      'wide',
      'narrow',
    ]);
    await withElk(async (elk) => {
      for (const { drawing, style } of Object.values(drawn ?? {})) {
        expect(await layout(elk, chart, style)).toEqual(drawing);
      }
    });
  },
);

test('own-charts.json contains drawings only for the current machines of chartmesh itself', () => {
  expect(Object.keys(stored).sort()).toEqual(
    OWN_MACHINES.map((machine) => chartOf(machine).hash).sort(),
  );
});
