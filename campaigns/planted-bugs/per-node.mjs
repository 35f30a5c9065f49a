// Planted bugs in `perNode`, in the shares of permits that nodes keep, and in the moves of shards
// to nodes with free slots. There is one for each rule.
import { edit } from '../../harness/bundle.mjs';

const PERMITS = 'src/durable/permits/shared-permits.ts';
const TURNS = 'src/durable/permits/turns.ts';
const STEALING = 'src/durable/ownership/work-stealing.ts';
const moves = (title) => ({
  file: 'test/durable/ownership/work-stealing.integration.test.ts',
  title,
});
const bounds = (title) => ({ file: 'test/durable/permits/per-node.integration.test.ts', title });
const shares = (title) => ({ file: 'test/durable/permits/shares.test.ts', title });

const MUTANTS = [
  {
    name: 'a node runs one attempt too many',
    rule: 'a node exceeded its perNode',
    edits: [edit(PERMITS, 'limit.perNode ?? NO_LIMIT', '(limit.perNode ?? NO_LIMIT) + 1')],
  },
  {
    name: 'a full node announces no backlog',
    rule: 'jobs waited beside a free slot',
    edits: [edit(PERMITS, 'this.#host.full();', ';')],
  },
  {
    name: 'a shard moves while a promise runs',
    rule: 'a move repeated running code',
    edits: [edit('src/durable/entity/entity.ts', 'this.#execution?.code.hasStartedCode', 'false')],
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
    test: moves('a call that may still succeed after its timeout'),
    edits: [
      edit(
        'src/durable/executor/running-code.ts',
        'this.hasLateCalls || hasStartedCode',
        'hasStartedCode',
      ),
    ],
  },
  {
    name: 'a node gets more shards than it has room for',
    test: moves('the queued step with the highest priority moves'),
    edits: [edit(STEALING, 'left -= offer.count;', '')],
  },
  {
    name: 'the shard that has just arrived goes back',
    test: moves('the shard that has just arrived'),
    edits: [edit('src/durable/scheduler/entity-table.ts', 'ageMs < STEALING.settlingMs', 'false')],
  },
  {
    name: 'moves ignore priorities',
    test: moves('the queued step with the highest priority moves'),
    edits: [edit(STEALING, 'b.priority - a.priority || ', '')],
  },
  {
    name: 'a chosen limit has no room before its first use',
    test: moves('has never chosen'),
    edits: [edit('src/durable/permits/store-permits.ts', 'this.#choosesLimits = true;', '')],
  },
  {
    name: 'a node takes entities that it cannot load',
    test: moves('a node that has reached'),
    edits: [edit('src/durable/serving/store-parts.ts', 'this.table.isCongested(kind)', 'false')],
  },
  {
    name: 'a turn ignores the order of the queue',
    test: bounds('still respect priorities and groups'),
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
  {
    name: 'shares: a node reuses more than its entry has',
    rule: 'the nodes exceeded a shared limit',
    plan: 'shares',
    edits: [edit(TURNS, 'Math.min(heldBy(own), ', 'Math.min(')],
  },
  {
    name: 'shares: the first node keeps all permits',
    rule: 'a busy node did not keep its share',
    plan: 'shares',
    edits: [edit(TURNS, 'mostKeptBy(own, ledger, granted)', 'heldBy(own)')],
  },
  {
    name: 'shares: a read starts no turn',
    test: shares('writes the ledger only for its heartbeats'),
    edits: [edit(PERMITS, 'this.#startTurn(sight, 0);', ';')],
  },
  {
    name: 'shares: steps that their group holds back take up room',
    rule: 'a tenant at its cap delayed others',
    plan: 'shares',
    edits: [edit(PERMITS, 'if (this.#groupCaps === null) return', 'return')],
  },
  {
    name: 'shares: steps that their group holds back are offered',
    test: shares('holds back do not count'),
    edits: [edit(PERMITS, 'roomOf(group) > 0', 'true')],
  },
  {
    name: 'shares: a node keeps its share beside one without permits',
    test: shares('gives its permit to a new node'),
    edits: [edit(TURNS, 'if (short.length === 0) return granted', 'if (true) return granted')],
  },
  {
    name: 'shares: a turn counts from the reply',
    test: shares('a slow read has missed'),
    edits: [edit(TURNS, 'endsAt: sentAt', 'endsAt: sentAt + time.latest - time.earliest')],
  },
  {
    name: 'shares: a read starts a turn after a failed swap',
    test: shares('a failed ledger write may still turn out'),
    edits: [edit(PERMITS, " || this.#entry.phase === 'unknown'", '')],
  },
  {
    name: 'shares: a node wants a surplus beside one below its share',
    test: shares('leaves its surplus'),
    edits: [edit(TURNS, 'short.length === 0 || yieldsShare(own, members, isDraining)', 'true')],
  },
  {
    name: 'shares: a node that holds back is not notified',
    test: shares('leaves its surplus'),
    edits: [edit(PERMITS, 'nodesHoldingBack(this.#id, ledger)', '[]')],
  },
];

export const PER_NODE_MUTANTS = MUTANTS.map((mutant) => ({
  plan: 'workers',
  ...mutant,
  name: `perNode: ${mutant.name}`,
}));
