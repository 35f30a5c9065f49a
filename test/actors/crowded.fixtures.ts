import { Actors } from '../../src/actors/actors.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import { A, B, virtualWorld } from '../api/virtual-nodes.ts';

export const A_ID = NodeId.parse('a@10.0.0.1:4369');
export const B_ID = NodeId.parse('b@10.0.0.2:4369');
const SLOW = { latencyMs: { min: 1, max: 1 }, bytesPerSecond: 200_000 };
export const SMALL_QUEUE = { maxDataQueueBytes: 500_000 };

/** Two nodes on a network that the test can slow down. */
export class Pair {
  readonly world = virtualWorld();
  readonly a = new Actors();
  readonly b = new Actors();
  readonly nodes = [this.a, this.b].map((actors, index) => {
    actors.behaviors.register('echo', (message: unknown) => message);
    actors.behaviors.register('silent', () => new Promise(() => {}));
    actors.behaviors.register('server', {
      init: () => Promise.resolve(0),
      handleCall: (message: unknown) => [message, 0],
      handleCast: () => 0,
    });
    return this.world.node(index === 0 ? A : B, { actors });
  });

  static async open(limits = {}): Promise<Pair> {
    const pair = new Pair();
    const [a, b] = pair.nodes;
    if (!a || !b) throw new Error('two were made');
    await pair.world.start(a, { host: A, limits });
    await pair.world.start(b, { host: B, seeds: [A_ID], limits });
    await pair.world.advance(500);
    return pair;
  }

  get here() {
    return this.nodes[0]?.cluster ?? this.#none();
  }

  get processesThere(): number {
    return this.nodes[1]?.cluster.getLocalNodeInfo().processCount ?? this.#none();
  }

  async spawn(from: Actors, on: NodeId, name = 'echo'): Promise<Ref> {
    let spawned: Ref | null = null;
    void from.spawn(name, { on }).then((ref) => {
      spawned = ref;
    });
    await this.world.advance(500);
    return spawned ?? this.#none();
  }

  /**
   * Advances the clock by `forMs`, and returns the value or error of the promise, or `'open'` if it
   * is still pending.
   */
  async outcome(promise: Promise<unknown>, forMs: number): Promise<unknown> {
    let outcome: unknown = 'open';
    const settle = (value: unknown) => {
      outcome = value;
    };
    promise.then(settle, settle);
    await this.world.advance(forMs);
    return outcome;
  }

  /** Keeps the queue from here to there full for a while. */
  async crowd(sink: Ref, forMs: number, everyMs: number): Promise<void> {
    for (let ms = 0; ms < forMs; ms += everyMs) {
      while (!this.a.isBusy(sink.nodeId)) sink.send(new Uint8Array(10_000));
      fill(sink);
      await this.world.advance(everyMs);
    }
  }

  slowDown(): void {
    this.world.network.setConditions(A, B, SLOW);
    this.world.network.setConditions(B, A, SLOW);
  }

  #none(): never {
    throw new Error('there is none');
  }
}

function fill(sink: Ref): void {
  try {
    for (;;) sink.send(new Uint8Array(10_000));
  } catch {
    // `send` throws once the queue is full.
  }
}
