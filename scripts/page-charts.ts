// Draws the node's own charts for the console: `npm run page:charts`. A test
// compares the file with the charts and with the way of drawing.
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { AnyStateMachine } from 'xstate';
import { withElk } from '../src/console/drawing/elk-thread.ts';
import { bestLayout, type Elk, type Layout, type Width } from '../src/console/drawing/layout.ts';
import { chartOf } from '../src/inventory/chart.ts';
import { clusterMachine } from '../src/machines/cluster.ts';
import { peerMachine } from '../src/machines/peer.ts';
import { seedMachine } from '../src/machines/seed.ts';
import { singletonMachine } from '../src/machines/singleton.ts';

export const OWN_MACHINES: readonly AnyStateMachine[] = [
  clusterMachine,
  peerMachine,
  seedMachine,
  singletonMachine,
];
export const CHARTS_PATH = fileURLToPath(
  new URL('../src/console/drawing/own-charts.json', import.meta.url),
);

/** By the hash of the chart. */
export type OwnCharts = Readonly<Record<string, Readonly<Record<Width, Layout>>>>;

async function ownCharts(elk: Elk): Promise<OwnCharts> {
  const charts: Record<string, Record<Width, Layout>> = {};
  for (const machine of OWN_MACHINES) {
    const chart = chartOf(machine);
    charts[chart.hash] = {
      wide: await bestLayout(elk, chart, 'wide', Infinity),
      narrow: await bestLayout(elk, chart, 'narrow', Infinity),
    };
  }
  return charts;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(CHARTS_PATH, `${JSON.stringify(await withElk(ownCharts))}\n`);
}
