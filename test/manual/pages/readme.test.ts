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

test('each headline figure of the README is a ratio of two rates in docs/internals/performance.md', () => {
  const tables = read('docs/internals/performance.md').split('\n\n').map(tableRows);
  const rateOf = (cell = '') => Number(cell.replaceAll(',', '').replace(/k$/, 'e3'));
  const ratiosTo = (rival: string) =>
    tables.flatMap((rows) => {
      const [ours = [], theirs = []] = ['chartmesh', rival].map((name) =>
        rows.find(([first]) => first?.startsWith(name)),
      );
      return ours.map((cell, column) => rateOf(cell) / rateOf(theirs[column]));
    });
  const text = section(readme, 'Performance').replace(/ *\n +/g, ' ');
  /**
   * Converts a claim of the README into the name of the alternative, and the rate of chartmesh
   * divided by the rate of that alternative.
   */
  const ratioIn = (claim: string, name: string) => {
    const [, faster, factor] = /^(.*) ([\d.]+)×$/.exec(claim) ?? [];
    return { name, ratio: faster === name ? 1 / Number(factor) : Number(factor) };
  };
  const figures = text
    .split('\n\n')
    .flatMap(tableRows)
    .flatMap(([, name = '', ...claims]) =>
      claims.filter(Boolean).map((claim) => ratioIn(claim, name)),
    );
  expect(figures).toHaveLength(13);
  const calls = /(\d+) times as fast as calls in the framework moleculer/.exec(text)?.[1];
  figures.push({ name: 'moleculer', ratio: Number(calls) });
  // Both pages round their figures.
  const unfounded = figures.filter(
    ({ name, ratio }) => !ratiosTo(name).some((found) => Math.abs(found / ratio - 1) < 0.06),
  );
  expect(unfounded).toEqual([]);
});

test('the figures of topics in the README are ratios of the published rates', () => {
  const rateOf = (cell = '') => Number.parseInt(cell.replaceAll(',', ''), 10);
  const rows = tableRows(section(read('docs/internals/performance.md'), 'Topics'));
  const [three = [], ten = [], large = []] = rows.map(([, ours, redis, nats]) =>
    [nats, redis].map((theirs) => (rateOf(ours) / rateOf(theirs)).toFixed(1)),
  );
  expect(readme.replace(/\s+/g, ' ')).toContain(
    `${three[0]} times as many small messages a second as NATS, and ${three[1]} times as many as Redis pub/sub. ` +
      `Among ten, the ratios are ${ten.join(' and ')}. ` +
      `With messages of 10 kB among three, they are ${large.join(' and ')}.`,
  );
});
