/** The way of all requests of this node: each has a channel, and each channel finds the owner. */
import { Deadlines } from '../../actors/association/deadlines.ts';
import type { Clock, Counters, Random } from '../../ports.ts';
import { Channel } from './channel.ts';
import type { EntityMesh } from './entity-mesh.ts';
import type { EntityAnswer } from './frames.ts';

/** Idle channels stay, since the next request for the entity may follow soon. */
const MAX_IDLE = 1_000;

export interface ChannelsHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly counters: Counters;
  /** Null while the node does not run. */
  readonly mesh: EntityMesh | null;
  shardOf(key: string): number;
}

export class Channels {
  readonly #host: ChannelsHost;
  readonly #channels = new Map<string, Channel>();
  readonly #deadlines: Deadlines;
  #last = 0;
  /** Idle channels are looked for at this size. */
  #maxSize = MAX_IDLE;

  constructor(host: ChannelsHost) {
    this.#host = host;
    this.#deadlines = new Deadlines(host.clock, (now) => this.#expire(now));
  }

  /** The node has stopped: without open requests, no timer has to keep the process alive. */
  rest(): void {
    this.#forgetIdle();
    if (this.#channels.size === 0) this.#deadlines.rest();
  }

  /** The owners of some shards have become known. */
  routed(): void {
    for (const channel of [...this.#channels.values()]) channel.routed();
  }

  /**
   * The channel of that lane to the entity, which is made when there is none. `confirm`: see
   * `ChannelHost`.
   */
  to(kind: string, key: string, lane: string, confirm?: () => Promise<unknown>): Channel {
    // Neither a lane nor a kind has a slash, and a key may hold anything.
    const name = `${lane}/${kind}/${key}`;
    const present = this.#channels.get(name);
    if (present) return present;
    if (this.#channels.size >= this.#maxSize) this.#forgetIdle();
    const { clock, random, shardOf } = this.#host;
    const shard = shardOf(key);
    this.#last += 1;
    const channel: Channel = new Channel({
      clock,
      confirm,
      number: this.#last,
      owner: () => this.#host.mesh?.routes.ownerOf(kind, shard),
      guess: () => this.#host.mesh?.routes.guess(kind, random.float()),
      problem: () => {
        const problem = this.#host.mesh?.routes.problemOf(kind);
        // A store that is away comes back by itself.
        return Reflect.get(Object(problem), 'retryable') === true ? undefined : problem;
      },
      send: (node, request, sequence, done) => {
        const { mesh } = this.#host;
        if (mesh === null) return false;
        const epoch = mesh.routes.epochOf(kind, shard);
        return mesh.ask(node, { kind, key, epoch, sequence, request }, (answer) => {
          this.#learn(kind, shard, node, answer);
          done(answer);
        });
      },
      expect: (until) => this.#deadlines.expect(until),
      givenUp: () => {
        if (this.#host.mesh === null) this.rest();
      },
      stopped: () => {
        if (this.#channels.get(name) === channel) this.#channels.delete(name);
      },
    });
    this.#channels.set(name, channel);
    return channel;
  }

  #expire(now: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const channel of [...this.#channels.values()]) next = Math.min(next, channel.expire(now));
    return next;
  }

  #forgetIdle(): void {
    for (const [name, channel] of this.#channels) if (channel.isIdle) this.#channels.delete(name);
    this.#maxSize = Math.max(MAX_IDLE, 2 * this.#channels.size);
  }

  #learn(kind: string, shard: number, node: string, answer: EntityAnswer | null): void {
    const routes = this.#host.mesh?.routes;
    if (answer?.type !== 'moved') return;
    if (answer.node === null || answer.node === node) routes?.forget(kind, shard, node);
    else routes?.learn(kind, shard, answer.node, answer.epoch);
  }
}
