import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { CHARTS_PATH } from '../../../scripts/page-charts.ts';
import { Drawings } from '../../../src/console/drawing/drawings.ts';
import { MissingPackageError } from '../../../src/errors/sharding.ts';
import { chartOf } from '../../../src/inventory/chart.ts';
import { clusterMachine } from '../../../src/machines/cluster.ts';

test('without the layout library only the charts of the nodes are drawn', async () => {
  const cart = chartOf(setup({}).createMachine({ initial: 'open', states: { open: {} } }));
  const drawings = new Drawings(
    async () => JSON.parse(readFileSync(CHARTS_PATH, 'utf8')),
    () => Promise.reject(new MissingPackageError('elkjs', {})),
  );
  expect(await drawings.of(cart, 'wide')).toEqual({
    ...{ chart: cart, drawing: null, advice: 'npm install elkjs' },
  });
  const ready = await drawings.of(chartOf(clusterMachine), 'wide');
  expect(ready.advice).toBeNull();
  expect(Object.keys(ready.drawing?.boxes ?? {})).toContain('cluster.running');
});
