/** What the machines of a node do, as numbers with attributes. */
import type { Inventory, MachineCounts } from '../inventory/inventory.ts';

export type Report = (value: number, attributes: Readonly<Record<string, string>>) => void;

/** Entities by kind. Sleeping ones do not count. */
export function reportActive(inventory: Inventory, report: Report): void {
  const sums = new Sums();
  for (const counts of inventory.counts()) {
    const entity = kindOf(counts);
    if (entity !== undefined) sums.add(counts.running, { entity });
  }
  sums.report(report);
}

/** The same by state, in nested states and in their parents. */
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

/** Steps between the states of the charts of peers. */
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

/** Of entities; undefined for other machines, and for those inside an entity. */
function kindOf({ machine, chart }: MachineCounts): string | undefined {
  // After a change of the program, the second machine of a kind has its hash at the end.
  const end = `~${chart}`;
  const id = machine.endsWith(end) ? machine.slice(0, -end.length) : machine;
  return /^entity:([^/]+)$/.exec(id)?.[1];
}

/** The id of a state without that of its machine. */
export function below(root: string, state: string): string {
  return state.startsWith(`${root}.`) ? state.slice(root.length + 1) : state;
}

/** Attributes may come several times, and a metric takes one value for each. */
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
