import { expect, test } from 'vitest';
import {
  meshOf,
  pair,
  readMesh,
  shortNames,
  withLosses,
} from '../../../src/console/problems/mesh.ts';
import type { InstanceQuery } from '../../../src/operations/inventory/reader.ts';
import { A, B, C, countsOf, inState, machine, row, standIn } from './stand-in.ts';

const alive = (count: number) => machine('node:peer', { 'peer.connected.alive': inState(count) });
const peer = (node: typeof A, key: string, state: string) =>
  row({ machine: 'node:peer', node, key, state });

test('when all connections of a cluster are listed, the connection matrix does not show an unlisted one as healthy', () => {
  const counts = countsOf([alive(1)], [A, B]);
  expect(meshOf(counts, [peer(A, B, 'connected.alive')], true).rows).toEqual(['-.', '?-']);
});

test('for a large cluster, the connection matrix reads only the faulty connections, and infers the healthy ones from counts', async () => {
  const nodes = [A, B, C];
  const troubled = machine('node:peer', {
    'peer.connected.alive': inState(1),
    'peer.connected.suspect': inState(1),
  });
  const total = { ...troubled, running: 2_450 };
  const counts = {
    machines: [total],
    nodes: [alive(2), troubled, alive(1)].map((each, index) => ({
      ...{ node: nodes[index] ?? A, machines: [each] },
    })),
  };
  const asked: InstanceQuery[] = [];
  const list = async (query: InstanceQuery) => {
    asked.push(query);
    return { rows: [peer(B, C, 'connected.suspect')], next: null };
  };
  const { rows } = await readMesh(standIn({ list }), counts);
  // The third node counts one healthy connection of two, and it is unknown which.
  expect(rows).toEqual(['-..', '.-s', '??-']);
  expect(asked.map(({ state }) => state)).toEqual(['peer.connected.suspect']);
});

test('the connection matrix keeps the column of a lost node, but not of a node that has left gracefully', () => {
  const counts = countsOf([], [A]);
  const rows = [peer(A, B, 'disconnected.waiting'), peer(A, C, 'disconnected.left')];
  expect(meshOf(counts, rows, true)).toMatchObject({ nodes: [A, B], rows: ['-x', '?-'] });
});

test('the age of a lost connection is measured from its loss, not from the last dial', () => {
  const lost = { ...peer(A, B, 'connecting.dialing'), since: 9_000 };
  const mesh = meshOf(countsOf([], [A]), [lost], true);
  const news = [8_000, 3_000].map((at) => ({
    ...{ node: A, at, type: 'node.down', about: B, text: '', times: 1 },
  }));
  expect([...withLosses(mesh, news).since]).toEqual([[pair(A, B), 8_000]]);
});

test('the console shows nodes by their names without their addresses, unless two share a name', () => {
  expect([...shortNames([A, B, 'b@10.0.0.9:4369']).values()]).toEqual([
    ...['a', 'b@10.0.0.2:4369', 'b@10.0.0.9:4369'],
  ]);
});
