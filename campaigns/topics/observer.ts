/** The application in one simulated process: it publishes numbers, and records what it receives. */
import type { LocalCluster, NodeId, NodeInfo } from '../../src/index.ts';
import type { SimulatedNode } from '../../src/testing/index.ts';

const NAMES = ['even', 'odd'];

/** One run of a node. */
export interface Run {
  /** The runs with which this one has had a session. */
  readonly met: Set<Run>;
}

export interface Published {
  readonly from: NodeId;
  readonly run: Run;
}

/** What all processes of a seed share. A message is its index in `published`. */
export interface Ledger {
  readonly published: Published[];
  readonly observers: Map<NodeId, Observer>;
  /** The run that each uid stands for. */
  readonly runs: Map<string, Run>;
}

export class Observer {
  readonly node: SimulatedNode;
  readonly cluster: LocalCluster;
  run: Run = { met: new Set() };
  available: readonly NodeInfo[] = [];
  /**
   * The published messages for which this node has received neither the message nor a later gap,
   * each with this node's run at that time.
   */
  readonly owed = new Map<number, Run>();
  /** The nodes that were lost without a goodbye, and for which no gap has followed. */
  readonly unreported = new Set<NodeId>();
  readonly counts = { delivered: 0, gaps: 0, disordered: 0 };
  readonly #ledger: Ledger;
  readonly #latest = new Map<Run | undefined, number>();

  constructor(node: SimulatedNode, ledger: Ledger) {
    const { cluster } = node;
    this.node = node;
    this.cluster = cluster;
    this.#ledger = ledger;
    for (const name of NAMES) {
      cluster.topic<[number, string]>(name).messages$.subscribe(([index]) => this.#receive(index));
    }
    cluster.topic('even').gaps$.subscribe((from) => this.#gap(from));
    cluster.availableNodes$.subscribe((nodes) => {
      this.available = nodes;
    });
    cluster.events$.subscribe((event) => {
      const met = event.type === 'session.opened' && ledger.runs.get(event.uid);
      if (met) this.run.met.add(met);
      if (event.type === 'node.down' && event.reason !== 'graceful_shutdown')
        this.unreported.add(event.nodeId);
    });
  }

  begin(uid: string): void {
    this.run = { met: new Set() };
    this.#ledger.runs.set(uid, this.run);
  }

  publish(bytes: number): void {
    const { observers, published } = this.#ledger;
    const index = published.push({ from: this.node.id, run: this.run }) - 1;
    for (const observer of observers.values()) observer.owed.set(index, observer.run);
    this.cluster.topic(index % 2 === 0 ? 'even' : 'odd').publish([index, 'x'.repeat(bytes)]);
  }

  #receive(index: number): void {
    const run = this.#ledger.published[index]?.run;
    if (index <= (this.#latest.get(run) ?? -1)) this.counts.disordered += 1;
    this.#latest.set(run, index);
    this.counts.delivered += 1;
    this.owed.delete(index);
  }

  #gap(from: NodeId): void {
    this.counts.gaps += 1;
    this.unreported.delete(from);
    for (const index of this.owed.keys()) {
      if (this.#ledger.published[index]?.from === from) this.owed.delete(index);
    }
  }
}
