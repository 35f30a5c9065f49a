import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { CHARTS_PATH } from '../../../scripts/page-charts.ts';
import { Drawings } from '../../../src/console/drawing/drawings.ts';
import { MissingPackageError } from '../../../src/errors/sharding.ts';
import { chartOf } from '../../../src/inventory/chart.ts';
import { clusterMachine } from '../../../src/machines/cluster.ts';

const cart = chartOf(setup({}).createMachine({ initial: 'open', states: { open: {} } }));
const host = { ready: async () => ({}), failed: () => {}, now: () => 0 };

test('without elkjs, the console draws only the pre-rendered charts of chartmesh itself, and advises installing it', async () => {
  const drawings = new Drawings(
    { ...host, ready: async () => JSON.parse(readFileSync(CHARTS_PATH, 'utf8')) },
    () => Promise.reject(new MissingPackageError('elkjs', {})),
  );
  expect(await drawings.of(cart, 'wide')).toEqual({
    ...{ chart: cart, drawing: null, advice: 'npm install elkjs' },
  });
  const ready = await drawings.of(chartOf(clusterMachine), 'wide');
  expect(ready.advice).toBeNull();
  expect(Object.keys(ready.drawing?.boxes ?? {})).toContain('cluster.running');
});

test.each([
  ['error', new Error('java.lang.IllegalStateException')],
  ['timeout', new DOMException('The operation was aborted', 'AbortError')],
])(
  'a chart layout that fails (%s) is logged, and is retried only after ten minutes',
  async (failure, error) => {
    const logged: unknown[] = [];
    let now = 0;
    const drawings = new Drawings(
      { ...host, failed: (_, cause) => logged.push(cause), now: () => now },
      () => Promise.reject(error),
    );
    const drawn = { chart: cart, drawing: null, advice: null, failure };
    expect(await drawings.of(cart, 'wide')).toEqual(drawn);
    now = 599_999;
    expect(await drawings.of(cart, 'wide')).toEqual(drawn);
    expect(logged).toEqual([error]);
    now = 600_000;
    await drawings.of(cart, 'wide');
    expect(logged).toEqual([error, error]);
  },
);

test('charts are drawn as soon as elkjs is installed, without a restart', async () => {
  let isInstalled = false;
  const drawings = new Drawings(host, async (work) => {
    if (!isInstalled) throw new MissingPackageError('elkjs', {});
    return work({ layout: async (graph) => graph });
  });
  expect((await drawings.of(cart, 'wide')).drawing).toBeNull();
  isInstalled = true;
  expect((await drawings.of(cart, 'wide')).drawing).not.toBeNull();
});
