/** Computes the values of the metrics that describe a node's running machines. */
import type { Inventory, MachineCounts } from '../inventory/inventory.ts';

export type Report = (value: number, attributes: Readonly<Record<string, string>>) => void;

/** Reports the number of awake entities of each kind. */
export function reportActive(inventory: Inventory, report: Report): void {
  const sums = new Sums();
  for (const counts of inventory.counts()) {
    const entity = kindOf(counts);
    if (entity !== undefined) sums.add(counts.running, { entity });
  }
  sums.report(report);
}

/**
 * Reports the number of awake entities in each state. An entity in a nested state also counts for
 * the parents of that state.
 */
export function reportStates(inventory: Inventory, report: Report): void {
  const sums = new Sums();
  for (const counts of inventory.counts()) {
    const entity = kindOf(counts);
    if (entity === undefined) continue;
    const root = inventory.chart(counts.machine)?.id ?? '';
    for (const [state, { count }] of Object.entries(counts.states)) {
      sums.add(count, { entity, state: below(root, state) });
    }
  }
  sums.report(report);
}

/**
 * Reports how often each transition was taken by the `node:peer` machines, which manage the
 * connections to other nodes.
 */
export function reportTransitions(inventory: Inventory, report: Report): void {
  const sums = new Sums();
  for (const { machine, edges } of inventory.counts()) {
    const chart = machine === 'node:peer' ? inventory.chart(machine) : undefined;
    for (const [index, count] of chart ? Object.entries(edges) : []) {
      const { from = '', to = [] } = chart?.edges[Number(index)] ?? {};
      const [target] = to;
      if (target === undefined) continue;
      const root = chart?.id ?? '';
      sums.add(count, { from: below(root, from), to: below(root, target) });
    }
  }
  sums.report(report);
}

/**
 * The kind of an entity's machine. Undefined for any other machine, including the child machines of
 * an entity.
 */
function kindOf({ machine, chart }: MachineCounts): string | undefined {
  // If a node has run two different charts under one name, the name of the second ends with `~` and
  // its hash.
  const end = `~${chart}`;
  const id = machine.endsWith(end) ? machine.slice(0, -end.length) : machine;
  return /^entity:([^/]+)$/.exec(id)?.[1];
}

/** Removes the machine's id, `root`, from the beginning of a state's id. */
export function below(root: string, state: string): string {
  return state.startsWith(`${root}.`) ? state.slice(root.length + 1) : state;
}

/**
 * Adds up the values that have the same attributes, because a metric accepts only one value for
 * each set of attributes.
 */
class Sums {
  readonly #sums = new Map<string, number>();

  add(value: number, attributes: Readonly<Record<string, string>>): void {
    const name = JSON.stringify(attributes);
    this.#sums.set(name, (this.#sums.get(name) ?? 0) + value);
  }

  report(report: Report): void {
    for (const [name, sum] of this.#sums) report(sum, JSON.parse(name));
  }
}
