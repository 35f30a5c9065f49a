// Planted bugs in `perNode` and in the moves to nodes with room, one for each rule.
import { edit } from './bundle.mjs';

const PERMITS = 'src/durable/permits/shared-permits.ts';
const STEALING = 'src/durable/ownership/work-stealing.ts';
const moves = (title) => ({ file: 'test/durable/ownership/work-stealing.test.ts', title });
const bounds = (title) => ({ file: 'test/durable/permits/per-node.test.ts', title });

const MUTANTS = [
  {
    name: 'a node runs one attempt too many',
    rule: 'a node exceeded its perNode',
    edits: [edit(PERMITS, 'limit.perNode ?? NO_LIMIT', '(limit.perNode ?? NO_LIMIT) + 1')],
  },
  {
    name: 'a full node announces no backlog',
    rule: 'jobs waited beside a free slot',
    seed: 3,
    edits: [edit(PERMITS, 'this.#host.full();', ';')],
  },
  {
    name: 'a shard moves while a promise runs',
    rule: 'a move repeated running code',
    edits: [edit('src/durable/entity/entity.ts', 'this.#execution?.hasStartedCode', 'false')],
  },
  {
    name: 'the balancer returns busy shards',
    rule: 'a move repeated running code',
    edits: [edit('src/durable/ownership/balancer.ts', 'this.#needs.isStolenFrom(kind)', 'false')],
  },
  {
    name: 'the new owner does not look for waiting steps',
    rule: 'a job under perNode did not succeed',
    edits: [edit('src/durable/queue/backlog-scan.ts', 'void this.#scanAll();', '')],
  },
  {
    name: 'a shard moves while a late call may count',
    test: moves('a call that may succeed after its timeout'),
    edits: [
      edit(
        'src/durable/executor/execution.ts',
        'this.hasLateCalls || hasStartedCode',
        'hasStartedCode',
      ),
    ],
  },
  {
    name: 'a node gets more shards than it has room for',
    test: moves('moves first, and alone'),
    edits: [edit(STEALING, 'left -= offer.count;', '')],
  },
  {
    name: 'the shard that has just arrived goes back',
    test: moves('the shard that has just arrived'),
    edits: [edit('src/durable/scheduler/entity-table.ts', 'ageMs < STEALING.settlingMs', 'false')],
  },
  {
    name: 'moves ignore priorities',
    test: moves('the step with the highest priority moves first'),
    edits: [edit(STEALING, 'b.priority - a.priority || ', '')],
  },
  {
    name: 'a chosen limit has no room before its first use',
    test: moves('has never chosen'),
    edits: [edit('src/durable/permits/store-permits.ts', 'this.#choosesLimits = true;', '')],
  },
  {
    name: 'a node takes entities that it cannot load',
    test: moves('a node that cannot load more entities'),
    edits: [edit('src/durable/service/store-parts.ts', 'this.table.isCongested(kind)', 'false')],
  },
  {
    name: 'a turn ignores the order of the queue',
    test: bounds('turns keep priorities and groups'),
    edits: [
      edit(
        PERMITS,
        'const [next] = this.queue.lanes();',
        'const next = [...this.queue.lanes()].at(-1);',
      ),
    ],
  },
  {
    name: 'one group takes all free slots',
    test: bounds('free slots go to the highest priority'),
    edits: [edit('src/durable/permits/node-share.ts', '.slice(0, left)', '.slice(0, 1)')],
  },
];

export const PER_NODE_MUTANTS = MUTANTS.map((mutant) => ({
  seed: 1,
  plan: 'workers',
  ...mutant,
  name: `perNode: ${mutant.name}`,
}));
