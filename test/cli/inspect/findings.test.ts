import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { nodeNotes } from '../../../src/cli/inspect/joining.ts';
import { RELEASE } from '../../../src/inspect/diagnosis.ts';
import { nodeFinding } from '../../../src/operations/diagnosis/mistakes.ts';
import { nodeFindingsIn } from '../../../src/operations/diagnosis/node-findings.ts';
import { examine } from '../../../src/operations/inventory/examined.ts';

const QUIET = {
  hungPermits: [],
  longLeases: [],
  refusedKinds: [],
  kindTimeouts: [],
  unreachedSeeds: [],
  flappingPeers: [],
};

const found = (...nodes: { id: string; release: string; aheadMs: number; errorMs?: number }[]) =>
  nodeFindingsIn(
    nodes.map((node) => ({ ...QUIET, errorMs: 0, troubles: [], storeLinks: [], ...node })),
  )
    .flatMap((each) => nodeFinding(each) ?? [])
    .map(({ mistake, at, cause }) => [mistake, at, cause]);

test("`doctor` does not report clock skew that the latency of the node's reply can explain", () => {
  const slow = { id: 'a@h:1', release: '1.0.0', aheadMs: 2_500, errorMs: 2_500 };
  expect(found(slow)).toEqual([]);
  expect(found({ ...slow, aheadMs: 5_000 })).toHaveLength(1);
});

test('`doctor` reports clock skew between hosts only above two seconds', () => {
  const a = { id: 'a@h:1', release: '1.0.0', aheadMs: -1_000 };
  const b = { id: 'b@h:1', release: '1.0.0', aheadMs: 900 };
  expect(found(a, b)).toEqual([]);
  expect(found({ ...a, aheadMs: -60_000 }, b)).toEqual([
    ['clock', 'b@h:1', 'its clock is 61 s ahead of that of a@h:1'],
  ]);
  expect(found({ ...a, aheadMs: -5_000 })).toEqual([
    ['clock', 'this machine', 'its clock is 5 s ahead of that of a@h:1'],
  ]);
});

test('`doctor` reports nodes that run different releases', () => {
  const a = { id: 'a@h:1', release: '1.1.0', aheadMs: 0 };
  const b = { id: 'b@h:1', release: '1.0.0', aheadMs: 0 };
  expect(found(a, b)).toEqual([['release', '1.0.0 and 1.1.0', 'a@h:1 has 1.1.0, b@h:1 has 1.0.0']]);
});

test('`doctor` names a node that has refused asks, with a receiver and the remedy', async () => {
  const refusedAsks = { count: 12, latest: 'the actor #7', agoMs: 3_200 };
  const answer = async () => ({ release: '3.0.0', wallMs: 0, refusedAsks });
  const node = await examine('a@h:1', { wallNow: () => 0 }, answer);
  expect(nodeNotes(node ? [node] : [])).toEqual([
    {
      lines: [
        'a@h:1: asks that an overload has recently refused: 12',
        '  the latest was one to the actor #7, 3 s ago',
        '  Add nodes, spread the asks over more actors or keys, or make the handlers faster.',
      ],
      record: { trouble: 'overloaded', node: 'a@h:1', refusedAsks },
    },
  ]);
});

test('a node reports its package version', () => {
  const text = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8');
  expect(JSON.parse(text).version).toBe(RELEASE);
});
