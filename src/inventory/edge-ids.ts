/**
 * The ids by which a history entry names the edges that were taken. An index in `Chart.edges` would
 * name another edge after an edit of the machine, so an id is a hash of the edge itself. The hash
 * is a stored format: see docs/internals/formats.md.
 */
import { createHash } from 'node:crypto';
import type { AnyTransitionDefinition } from 'xstate';
import { type Chart, chartOf, edgeIndexOf } from './chart.ts';

const known = new WeakMap<Chart, readonly number[]>();

/** The id of each edge, in the order of `Chart.edges`. */
export function edgeIdsOf(chart: Chart): readonly number[] {
  return known.getOrInsertComputed(chart, () => computeIds(chart));
}

export function edgeIdOf(transition: AnyTransitionDefinition): number | undefined {
  const ids = edgeIdsOf(chartOf(transition.source.machine));
  return ids[edgeIndexOf(transition) ?? -1];
}

function computeIds({ edges }: Chart): readonly number[] {
  const keys = edges.map(({ from, event, to, guard }) => JSON.stringify([from, event, to, guard]));
  const totals = new Map<string, number>();
  const positions = keys.map((key) => {
    const position = (totals.get(key) ?? 0) + 1;
    totals.set(key, position);
    return position;
  });
  // Edges that differ only in an inline guard have the same key, so their position identifies them.
  // The total is hashed too, because adding or removing one of them shifts the positions.
  return keys.map((key, index) => hashOf(`${key}${positions[index]}/${totals.get(key)}`));
}

/** 31 bits, which take five bytes in MessagePack. */
function hashOf(text: string): number {
  return createHash('sha256').update(text).digest().readUInt32BE() >>> 1;
}
