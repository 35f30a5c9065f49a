/** A stub cluster with canned answers. */
import type {
  ClusterCounts,
  FoundView,
  InstanceRow,
  MachineTotal,
  Source,
} from '../../../src/console/problems/source.ts';
import type { StateCounts } from '../../../src/inventory/inventory.ts';
import { NodeId } from '../../../src/membership/node-id.ts';

export const A = NodeId.parse('a@10.0.0.1:4369');
export const B = NodeId.parse('b@10.0.0.2:4369');
export const C = NodeId.parse('c@10.0.0.3:4369');

export const inState = (count: number, more: Partial<StateCounts> = {}): StateCounts => ({
  ...{ count, oldest: 1_000, usualMs: null, stuck: 0 },
  ...more,
});

export function machine(name: string, states: MachineTotal['states'], more = {}): MachineTotal {
  const running = Object.values(states).reduce((sum, { count }) => sum + count, 0);
  return {
    ...{ machine: name, chart: `hash of ${name}`, running, ended: 0, halted: 0, states, edges: {} },
    ...{ total: running, nodes: [A], shards: {}, ...more },
  };
}

export function countsOf(machines: readonly MachineTotal[], nodes = [A]): ClusterCounts {
  return { machines, nodes: nodes.map((node) => ({ node, machines })) };
}

export const row = (more: Partial<InstanceRow> = {}): InstanceRow => ({
  ...{ machine: 'entity:orders', key: 'o-17', node: A, state: 'open', since: 1_000 },
  ...{ due: null, halted: null, ...more },
});

export const instance = (more: Partial<FoundView> = {}): FoundView => ({
  ...row(),
  ...{ status: 'active', states: { 'order.open': 1_000 }, context: {} },
  ...{
    delays: [],
    invocations: [],
    events: [],
    steps: [],
    hasAllSteps: true,
    isAwake: true,
    ...more,
  },
});

/** A cluster of one node without instances, apart from what is given. */
export function standIn(answers: Partial<Source> = {}): Source {
  return {
    counts: async () => countsOf([]),
    chart: async () => undefined,
    list: async () => ({ rows: [], next: null }),
    where: async () => ({ rows: [], next: null }),
    show: async () => undefined,
    find: async () => [],
    news: async () => [],
    ...answers,
  };
}
