/**
 * The matrix of connections: a string for each node, with one letter for the state of its
 * connection to each other node.
 */
import {
  type ClusterCounts,
  type ClusterNews,
  type InstanceRow,
  listPages,
  type MachineCounts,
  PAGE,
  type Source,
} from './source.ts';

export interface Mesh {
  readonly nodes: readonly string[];
  /**
   * One string for each node, made of `LETTERS`. `-` marks the node itself, and `?` an unknown
   * state.
   */
  readonly rows: readonly string[];
  /**
   * When each connection entered its state, by `pair(from, to)`. In a large cluster, it contains
   * only the unhealthy connections.
   */
  readonly since: ReadonlyMap<string, number>;
}

const PEER = 'node:peer';
const LETTERS = {
  alive: '.',
  suspect: 's',
  waiting: 'x',
  dialing: 'x',
  greeting: 'g',
  left: 'l',
  idle: 'i',
} as const;
const CONNECTED = 'alive';
/**
 * In a large cluster, only unhealthy connections are listed, and at most this many pages for each
 * state.
 */
const MAX_PAGES = 5;

const order = new Intl.Collator('en', { numeric: true });
export const pair = (from: string, to: string): string => `${from} ${to}`;
const lastOf = (state: string) => state.slice(state.lastIndexOf('.') + 1);

export async function readMesh(source: Source, counts: ClusterCounts): Promise<Mesh> {
  const total = counts.machines.find(({ machine }) => machine === PEER);
  // One page has all connections of up to 14 nodes.
  const isSmall = (total?.running ?? 0) <= PAGE;
  const queries = isSmall
    ? [{ machine: PEER }]
    : Object.keys(total?.states ?? {})
        .filter((state) => lastOf(state) in LETTERS && lastOf(state) !== CONNECTED)
        .map((state) => ({ machine: PEER, state }));
  const lists = await Promise.all(queries.map((query) => listPages(source, query, MAX_PAGES)));
  const rows = lists.flatMap((list) => list.rows);
  return meshOf(counts, rows, isSmall);
}

/**
 * Builds the matrix. If `isWhole` is true, `rows` lists all connections, so a missing one does not
 * exist. Otherwise a missing one is taken as healthy, if the node's counts agree.
 */
export function meshOf(
  counts: ClusterCounts,
  rows: readonly InstanceRow[],
  isWhole: boolean,
): Mesh {
  const letters = new Map<string, string>();
  const since = new Map<string, number>();
  const present = new Set<string>(counts.nodes.map(({ node }) => node));
  for (const { node, key, state, since: at } of rows) {
    const letter = Object.entries(LETTERS).find(([name]) => name === lastOf(state))?.[1] ?? '?';
    if (node === null) continue;
    letters.set(pair(node, key), letter);
    since.set(pair(node, key), at);
    // A node that has left is no member any more.
    if (letter !== 'l' && letter !== 'i') present.add(key);
  }
  const nodes = [...present].sort(order.compare);
  const grid = nodes.map((from) => {
    const own = counts.nodes.find(({ node }) => node === from)?.machines;
    const known = nodes.map((to) => (from === to ? '-' : letters.get(pair(from, to))));
    const missing = known.filter((letter) => letter === undefined).length;
    const rest = own && !isWhole && connectedOf(own) === missing ? '.' : '?';
    return known.map((letter) => letter ?? rest).join('');
  });
  return { nodes, rows: grid, since };
}

function connectedOf(machines: readonly MachineCounts[]): number {
  const states = machines.find(({ machine }) => machine === PEER)?.states ?? {};
  return Object.entries(states).find(([state]) => lastOf(state) === CONNECTED)?.[1].count ?? 0;
}

/**
 * Dates each lost connection by its `node.down` event, as long as a node remembers that event. The
 * time in the state would be too recent, because each attempt to reconnect changes the state.
 */
export function withLosses(mesh: Mesh, news: readonly ClusterNews[]): Mesh {
  const since = new Map(mesh.since);
  const losses = news.filter(({ type }) => type === 'node.down');
  for (const { node, about, at } of losses.toReversed()) {
    const [row, column] = [mesh.nodes.indexOf(node), mesh.nodes.indexOf(about ?? '')];
    if (mesh.rows[row]?.[column] === 'x') since.set(pair(node, about ?? ''), at);
  }
  return { ...mesh, since };
}

/**
 * Maps each node id to the node's name alone, or to the whole id if several nodes have that name.
 */
export function shortNames(nodes: readonly string[]): ReadonlyMap<string, string> {
  const nameOf = (id: string) => id.slice(0, id.indexOf('@'));
  const names = nodes.map(nameOf);
  return new Map(
    nodes.map((id, index) => {
      const name = names[index] ?? id;
      return [id, names.indexOf(name) === names.lastIndexOf(name) ? name : id];
    }),
  );
}
