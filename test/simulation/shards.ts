/** Keyed requests between the nodes: the hosts of shards, and their invariants. */
import { ownerOfShard } from '../../src/sharding/index.ts';
import { Asks } from './asks.ts';
import type { WatchedActors } from './life.ts';
import { Requests } from './requests.ts';
import type { Scene } from './scene.ts';
import { ShardHost } from './shard-host.ts';
import type { Watch } from './watch.ts';

/** Enough turns of the microtask queue for the promises of one tick of a node. */
const TURNS = 16;
/** Ticks that a node needs to take or release its shards. */
const NODE_TURNS = 3;
/** Finished requests are cleaned up in the same tick. */
const STOPPED_SLACK_MS = 1;

export class Shards {
  readonly requests: Requests;
  readonly asks: Asks;
  readonly #scene: Scene;
  readonly #endTurn: () => void;
  readonly #all: readonly number[];
  readonly #hosts = new Map<number, ShardHost>();
  /** Shards that have not answered a probe since the faults ended. */
  readonly #silent: Set<number>;
  #isRestless = false;

  /** `endTurn`: runs the callbacks that nodes defer to the end of a tick. */
  constructor(scene: Scene, endTurn: () => void) {
    this.#scene = scene;
    this.#endTurn = endTurn;
    this.requests = new Requests(scene);
    this.asks = new Asks(scene, 'K1');
    this.#all = Array.from({ length: scene.plan.shards?.numShards ?? 0 }, (_, shard) => shard);
    this.#silent = new Set(this.#all);
  }

  /** Whether pending promises may be ready to settle. */
  get isRestless(): boolean {
    return this.#isRestless || this.asks.isDue;
  }

  stir(): void {
    this.#isRestless = true;
  }

  /** Called when a process starts. */
  born(watch: Watch, actors: WatchedActors): void {
    const plan = this.#scene.plan.shards;
    if (!plan) return;
    this.#hosts.set(watch.member.index, new ShardHost(watch, actors, this.#scene, this, plan));
  }

  /** Lets pending promises settle. */
  async settle(): Promise<void> {
    this.#isRestless = false;
    for (let nodeTurn = 0; nodeTurn < NODE_TURNS; nodeTurn += 1) {
      this.#endTurn();
      for (let turn = 0; turn < TURNS; turn += 1) await null;
    }
    this.asks.look();
  }

  /**
   * Checks that keyed requests settle in time (K1), and that a stopped node has no requests or
   * handlers left (K4).
   */
  look(): void {
    this.asks.look();
    for (const { watch, left } of this.#present()) {
      const isOver = this.#scene.now() > watch.statusAtMs + STOPPED_SLACK_MS;
      if (watch.status !== 'stopped' || !isOver || left === 0) continue;
      this.#scene.note(watch.member, 'K4', `leaves ${left} requests, and has stopped`);
    }
  }

  /** After the faults: probes each shard that has not answered yet, from the nodes in turn. */
  probe(): void {
    this.stir();
    const hosts = this.#running();
    const nodeIds = hosts.map(({ watch }) => watch.member.node.id);
    for (const shard of this.#silent) {
      const owner = ownerOfShard(shard, nodeIds);
      void hosts[shard % hosts.length]?.probe(shard).then((nodeId) => {
        if (nodeId === null) return;
        this.#silent.delete(shard);
        if (nodeId !== owner) this.#scene.note(null, 'K3', `${nodeId} answers for ${owner}`);
      });
    }
  }

  /** K3: describes a problem with the ownership of shards, or returns null. */
  disorder(): string | null {
    const [silent] = this.#silent;
    if (silent !== undefined) return `nobody answers for the shard ${silent}`;
    const hosts = this.#running();
    const nodeIds = hosts.map(({ watch }) => watch.member.node.id);
    const owners = this.#all.map((shard) => ownerOfShard(shard, nodeIds));
    for (const { owned, watch } of hosts) {
      const { id } = watch.member.node;
      const due = this.#all.filter((shard) => owners[shard] === id);
      if (owned.join() !== due.join()) return `${id} takes the shards [${owned}], and not [${due}]`;
    }
    return null;
  }

  #running(): readonly ShardHost[] {
    return this.#present().filter(({ watch }) => watch.isRunning);
  }

  /** The hosts whose processes still exist. */
  #present(): readonly ShardHost[] {
    return [...this.#hosts.values()].filter(
      ({ watch }) => this.#scene.watchOf(watch.member.index) === watch,
    );
  }
}
