// Draws the machines of the manual into docs/charts, from the code blocks that the tests run:
// `npm run docs:charts`. The layout is that of the console. A test compares each drawing with its
// block.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { blockOf, everyBlockOf, filesOf } from '../harness/manual/blocks.ts';
import { machineModule, withSourceImports } from '../harness/manual/machine-source.ts';
import { withElk } from '../src/console/drawing/elk-thread.ts';
import { bestLayout } from '../src/console/drawing/layout.ts';
import { type Chart, chartOf } from '../src/inventory/chart.ts';
import { svgOf } from './guide-charts/svg.ts';

export const CHARTS_DIR = fileURLToPath(new URL('../docs/charts/', import.meta.url));
const TMP_DIR = fileURLToPath(new URL('../.tmp/', import.meta.url));

export interface GuideChart {
  /** The page that has the machine, and shows the drawing. */
  readonly page: string;
  /** Words that only the block with the constant `machine` has. */
  readonly words: string;
}

/** By the name of the file in docs/charts. */
export const GUIDE_CHARTS: Readonly<Record<string, GuideChart>> = {
  'approval.svg': { page: 'docs/recipes/approval.md', words: 'const machine' },
  'children-order.svg': { page: 'docs/entities/children.md', words: '// order.ts' },
  'children-shipment.svg': { page: 'docs/entities/children.md', words: '// shipment.ts' },
  'home.svg': { page: 'docs/home.md', words: '// shop.ts' },
  'saga.svg': { page: 'docs/recipes/saga.md', words: 'const machine' },
  'sequence.svg': { page: 'docs/entities/jobs.md', words: '// removals.ts' },
  'steps-order.svg': { page: 'docs/entities/steps.md', words: '// order.ts' },
  'steps-post.svg': { page: 'docs/entities/steps.md', words: '// post.ts' },
  'timers.svg': { page: 'docs/entities/timers.md', words: '// subscription.ts' },
  'tutorial.svg': { page: 'docs/start/tutorial.md', words: '// order.ts' },
};

/** Runs the block up to its machine, beside the other files of its page. */
export async function chartIn({ page, words }: GuideChart): Promise<Chart> {
  const files = {
    ...filesOf(everyBlockOf(page, 'ts')),
    'drawn.ts': machineModule(blockOf(page, words)),
  };
  mkdirSync(TMP_DIR, { recursive: true });
  const folder = mkdtempSync(join(TMP_DIR, 'chart-'));
  try {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), withSourceImports(text));
    }
    return chartOf((await import(join(folder, 'drawn.ts'))).default);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The text of each file of docs/charts. */
export function drawings(): Promise<Map<string, string>> {
  return withElk(async (elk) => {
    const files = new Map<string, string>();
    for (const [name, source] of Object.entries(GUIDE_CHARTS)) {
      const chart = await chartIn(source);
      files.set(name, svgOf(chart, (await bestLayout(elk, chart, 'wide')).drawing));
    }
    return files;
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const files = await drawings();
  rmSync(CHARTS_DIR, { recursive: true, force: true });
  mkdirSync(CHARTS_DIR);
  for (const [name, text] of files) writeFileSync(join(CHARTS_DIR, name), text);
}
