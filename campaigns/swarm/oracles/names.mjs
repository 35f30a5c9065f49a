// Findings name times and calls as the trace does.

export const timeOf = (ms) => `${(ms / 1_000).toFixed(3)} s`;

export function nameOf({ kind, id, part, item, attempt, node, at }) {
  return `${kind.name} ${id} ${part.name}.${item} #${attempt} on ${node.name} at ${timeOf(at)}`;
}
