/**
 * The application of one process, which serves its share of the shards and sends keyed requests.
 */

import type { ClusterEvent } from '../../src/inspect/events.ts';
import type { Timer } from '../../src/ports.ts';
import {
  Client,
  type Envelope,
  type HandlerContext,
  type MeshTransport,
  meshTransport,
  Node,
  ShardingError,
} from '../../src/sharding/index.ts';
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import { between, chance, pick, whole } from './draw.ts';
import type { Life, WatchedActors } from './life.ts';
import type { KeyedRequest, Wish } from './requests.ts';
import type { Scene } from './scene.ts';
import type { Shards } from './shards.ts';
import type { ShardsPlan } from './shards-plan.ts';
import type { Watch } from './watch.ts';

const KEYS = 12;
/** The longest time for which a host stops serving shards. */
const PAUSE_MS = 3_000;
const PROBE_MS = 1_000;
/** Events after which requests meet a link that is closing or opening. */
const TURNING: ReadonlySet<ClusterEvent['type']> = new Set([
  'peer.suspect',
  'session.opened',
  'session.closed',
]);

export class ShardHost {
  readonly watch: Watch;
  readonly #actors: WatchedActors;
  readonly #scene: Scene;
  readonly #shards: Shards;
  readonly #plan: ShardsPlan;
  readonly #random: SeededRandom;
  readonly #transport: MeshTransport;
  readonly #client: Client;
  readonly #timers = new Set<Timer>();
  /** A function to end each running handler. */
  readonly #works = new Set<() => void>();
  #node: Node | null = null;

  constructor(watch: Watch, actors: WatchedActors, scene: Scene, shards: Shards, plan: ShardsPlan) {
    this.watch = watch;
    this.#actors = actors;
    this.#scene = scene;
    this.#shards = shards;
    this.#plan = plan;
    this.#random = watch.member.node.random.fork('shards');
    const { clock, cluster } = watch;
    const { numShards, maxHandlers } = plan;
    this.#transport = meshTransport(cluster, { maxConcurrentHandlers: maxHandlers });
    this.#client = new Client({ transport: this.#transport, numShards, clock });
    this.#client.failures$.subscribe(({ type, error }) => {
      shards.requests.notifyFailed(this.#life, Number(type), error);
    });
    cluster.onStatusChange((status) => {
      shards.stir();
      if (status === 'running') this.#begin();
      else this.#hush();
      if (status === 'stopped') for (const end of [...this.#works]) end();
    });
    cluster.events$.subscribe(({ type }) => {
      if (TURNING.has(type) && chance(this.#random, 0.2)) this.#askSoon(whole(this.#random, 1, 3));
    });
  }

  /** The shards that this process currently owns. */
  get owned(): readonly number[] {
    return this.#node?.shards ?? [];
  }

  /** The number of requests and handlers that have not ended. */
  get left(): number {
    const { pending, working, waiting } = this.#transport.load();
    return pending + working + waiting;
  }

  /** Resolves to the id of the node that has answered, or null. */
  probe(shard: number): Promise<string | null> {
    const wish = { shard, isNotify: false, workMs: 0, twist: 'none' } as const;
    const request = this.#shards.requests.make(this.#life, wish);
    const options = { timeoutMs: PROBE_MS };
    const asked = this.#client.requestShard(shard, `${request.number}`, undefined, options);
    return this.#answer(request, PROBE_MS, asked);
  }

  get #life(): Life {
    if (!this.#actors.life) throw new Error('shards are offered without a node');
    return this.#actors.life;
  }

  #begin(): void {
    this.#offer();
    this.#goOn();
    // Send requests before the owners of the shards are known.
    if (chance(this.#random, 0.5)) this.#askSoon(whole(this.#random, 1, 3));
  }

  #offer(): void {
    const { clock } = this.watch;
    const { numShards } = this.#plan;
    const transport = this.#transport;
    const node = new Node({
      ...{ transport, numShards, clock, random: this.#random },
      handler: (envelope, context) => this.#handle(envelope, context),
    });
    this.#node = node;
    node.run().catch((error: unknown) => {
      if (error instanceof ShardingError && error.retryable) return;
      this.#note(`ends to offer shards by ${String(error)}`);
    });
  }

  /** Stops serving for a while, so that other nodes take its shards. */
  #pause(): void {
    void this.#node?.stop();
    this.#later(between(this.#random, 0, PAUSE_MS), () => this.#offer());
  }

  #goOn(): void {
    this.#later(between(this.#random, 0, 2 * this.#plan.gapMs), () => {
      this.#goOn();
      const isPausing = chance(this.#random, 0.03) && this.#scene.now() < this.#scene.plan.calmMs;
      if (isPausing && this.#node?.status === 'running') this.#pause();
      for (let count = pick(this.#random, [1, 1, 2, 4]); count > 0; count -= 1) void this.#ask();
    });
  }

  #askSoon(count: number): void {
    if (this.watch.status !== 'running') return;
    this.#later(between(this.#random, 0, 40), () => {
      for (let left = count; left > 0; left -= 1) void this.#ask();
    });
  }

  /** Sends a random keyed request. For a nested request, `within` is the handler that makes it. */
  async #ask(within?: HandlerContext): Promise<void> {
    const random = this.#random;
    const key = `key ${whole(random, 1, KEYS)}`;
    const isCalm = this.#scene.now() > this.#scene.plan.calmMs;
    const request = this.#shards.requests.make(this.#life, {
      shard: this.#client.shardOf(key),
      isNotify: chance(random, 0.25),
      // In the calm phase handlers answer at once, so that probes of the owners do not queue.
      workMs: isCalm || chance(random, 0.5) ? 0 : between(random, 0, pick(random, [100, 5_000])),
      twist: this.#twist(within === undefined),
    });
    const type = `${request.number}`;
    if (request.isNotify) return this.#notify(request, key);
    const timeoutMs = pick(random, [whole(random, 1, 200), 5_000, 20_000]);
    const signal = chance(random, 0.15) ? this.#cancelled(timeoutMs) : undefined;
    const options = { timeoutMs, signal, within };
    await this.#answer(request, timeoutMs, this.#client.requestKey(key, type, undefined, options));
  }

  #twist(mayAsk: boolean): Wish['twist'] {
    if (chance(this.#random, 0.05)) return 'fails';
    if (mayAsk && chance(this.#random, 0.1)) return 'asks';
    return pick(this.#random, ['none', 'heeds']);
  }

  #notify(request: KeyedRequest, key: string): void {
    try {
      this.#client.notifyKey(key, `${request.number}`);
    } catch (error) {
      this.#shards.requests.failed(request, error);
    }
  }

  /** Resolves to the id of the node that has answered, or null. */
  async #answer(
    request: KeyedRequest,
    timeoutMs: number,
    asked: Promise<Uint8Array>,
  ): Promise<string | null> {
    const { asks, requests } = this.#shards;
    const open = asks.begin(this.watch, this.#life, `request ${request.number}`, timeoutMs);
    try {
      const [number, nodeId = ''] = Buffer.from(await asked)
        .toString()
        .split(' ');
      asks.end(open);
      requests.answered(request, Number(number));
      return nodeId;
    } catch (error) {
      asks.end(open);
      requests.failed(request, error);
      return null;
    }
  }

  #cancelled(withinMs: number): AbortSignal {
    const controller = new AbortController();
    const afterMs = between(this.#random, -0.1, 1) * Math.min(withinMs, 500);
    if (afterMs <= 0) controller.abort();
    else this.#later(afterMs, () => controller.abort());
    return controller.signal;
  }

  #handle({ shard, type }: Envelope, context: HandlerContext) {
    this.#shards.stir();
    const life = this.#life;
    const request = this.#shards.requests.handled(life, Number(type), shard);
    if (request === undefined) return undefined;
    if (request.twist === 'fails') throw new RangeError('as it was asked to');
    const answer = `${request.number} ${life.id}`;
    if (request.twist === 'asks') {
      // The nested request is cancelled with the handler.
      context.signal.addEventListener('abort', () => this.#shards.stir(), { once: true });
      return this.#ask(context).then(() => answer);
    }
    if (request.workMs === 0) return answer;
    return this.#work(request, context.signal).then(() => answer);
  }

  /**
   * Simulates the work of a handler. It ends after `workMs` or when its node stops, and with the
   * twist `heeds` also when the signal is aborted.
   */
  #work({ workMs, twist }: KeyedRequest, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        this.watch.clock.clearTimeout(timer);
        this.#works.delete(end);
        this.#shards.stir();
        resolve();
      };
      const timer = this.watch.clock.setTimeout(end, workMs);
      this.#works.add(end);
      if (twist === 'heeds') signal.addEventListener('abort', end, { once: true });
    });
  }

  #hush(): void {
    for (const timer of this.#timers) this.watch.clock.clearTimeout(timer);
    this.#timers.clear();
  }

  #later(afterMs: number, run: () => void): void {
    const timer = this.watch.clock.setTimeout(() => {
      this.#timers.delete(timer);
      this.#shards.stir();
      run();
    }, afterMs);
    this.#timers.add(timer);
  }

  #note(what: string): void {
    this.#scene.note(this.watch.member, 'K3', what);
  }
}
