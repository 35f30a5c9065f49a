/**
 * The README and the introductory pages: their programs run as written, and their limits and
 * figures are those of the code and of the other pages.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import type { AnyStateNode } from 'xstate';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { backticked, section, tableRows } from '../../../harness/manual/markdown.ts';
import { FIXED, LIMITS } from '../../../src/limits.ts';
import { clusterMachine } from '../../../src/machines/cluster.ts';
import { peerMachine } from '../../../src/machines/peer.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const read = (path: string) => readFileSync(`${root}${path}`, 'utf8');
const readme = read('README.md');

test('each arrow in the state diagram of the README is a real transition of the cluster or peer machine', () => {
  const pathOf = (node: AnyStateNode) => node.path;
  const arrowsOf = (node: AnyStateNode): string[] => {
    const transitions = [...node.transitions.values(), node.always ?? []].flat();
    const targets = transitions.flatMap(({ target = [] }) => target.flatMap(pathOf));
    return [
      ...node.path.flatMap((from) => targets.map((to) => `${from} --> ${to}`)),
      ...Object.values(node.states).flatMap(arrowsOf),
    ];
  };
  const real = [clusterMachine.root, peerMachine.root].flatMap(arrowsOf);
  const drawn = blockOf('README.md', 'stateDiagram').match(/\w+ --> \w+/g) ?? [];
  expect(drawn).toHaveLength(10);
  expect(drawn.filter((arrow) => !real.includes(arrow))).toEqual([]);
});

test('the README names the supported versions of XState and RxJS', () => {
  const { xstate, rxjs } = JSON.parse(read('package.json')).peerDependencies;
  const text = section(readme, 'Installing').replace(/\s+/g, ' ');
  expect(text).toContain(xstate.replace(/^\^((\d+)\..*)/, 'XState $2, from $1'));
  expect(text).toContain(rxjs.replace(/^\^((\d+)\..*)/, 'RxJS $2, from $1'));
});

test('docs/start/installing.md lists every entry point of the package', () => {
  const listed = tableRows(read('docs/start/installing.md')).map(
    ([path = '']) => backticked(path)[0],
  );
  const { exports }: { readonly exports: object } = JSON.parse(read('package.json'));
  const modules = Object.keys(exports).filter((path) => !path.endsWith('.json'));
  expect(listed.sort()).toEqual(modules.map((path) => path.replace('.', 'chartmesh')).sort());
});

test('the limits in docs/production/scaling.md equal those in the code', () => {
  const text = read('docs/production/scaling.md').replace(/\s+/g, ' ');
  expect(text).toContain(
    `${LIMITS.maxNodes.toLocaleString('en')} known nodes, ` +
      `${FIXED.maxRecordBytes / 1_024} KiB in each chunk of a message, ` +
      `${LIMITS.maxPendingHandshakes} handshakes at once`,
  );
});

/** A rate in a section of the page about performance, by the start of its row and its column. */
function rateOf(heading: string, row: string, column: number): number {
  const rows = tableRows(section(read('docs/internals/performance.md'), heading));
  const cell = rows.find(([first]) => first?.startsWith(row))?.[column] ?? '';
  return Number.parseInt(cell.replaceAll(',', ''), 10);
}

test('each headline figure of the README is a ratio of two rates in docs/internals/performance.md', () => {
  const [topics, workflows, queues] = ['Topics', 'Whole workflows', 'Job queues'] as const;
  const ratios = [
    rateOf('Messages', 'chartmesh', 1) / rateOf('Messages', 'moleculer', 1),
    rateOf(topics, '3 processes, small', 1) / rateOf(topics, '3 processes, small', 3),
    rateOf(workflows, 'chartmesh', 2) / rateOf(workflows, 'Restate', 2),
    rateOf('Queues', 'a queue with 200 keys', 1) / rateOf('Queues', 'BullMQ on Redis', 1),
    rateOf(queues, 'BullMQ on PostgreSQL', 4) / rateOf(queues, 'chartmesh', 4),
  ];
  const claims = section(readme, 'Performance').matchAll(/([\d.]+)\s+times\s+as\s+fast/g);
  expect([...claims].map(([, factor]) => Number(factor))).toEqual(
    ratios.map((ratio) => Number(ratio.toFixed(1))),
  );
});
