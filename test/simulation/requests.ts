/**
 * K1 and K2: tracks requests to shards and their outcomes. Each request is recorded when it is
 * made, so every handler call and every reported outcome can be checked.
 */
import { ShardingError } from '../../src/errors/sharding.ts';
import type { Life } from './life.ts';
import type { Scene } from './scene.ts';

export interface Wish {
  readonly shard: number;
  readonly isNotify: boolean;
  /** How long its handler takes. */
  readonly workMs: number;
  /**
   * How the handler behaves. With `heeds`, it ends when its signal is aborted. With `asks`, it
   * makes a nested request. With `fails`, it throws.
   */
  readonly twist: 'none' | 'heeds' | 'asks' | 'fails';
}

export interface KeyedRequest extends Wish {
  readonly number: number;
  readonly from: Life;
  /** `refused`: it was reported to its caller as not delivered. */
  fate: 'open' | 'handled' | 'refused';
}

export class Requests {
  readonly #scene: Scene;
  readonly #requests: KeyedRequest[] = [];

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** Requests so far, including notifies. */
  get count(): number {
    return this.#requests.length;
  }

  make(from: Life, wish: Wish): KeyedRequest {
    const request: KeyedRequest = { ...wish, from, number: this.count, fate: 'open' };
    this.#requests.push(request);
    return request;
  }

  /** Called when a handler starts. Returns undefined for a request that was never made. */
  handled(life: Life, number: number, shard: number): KeyedRequest | undefined {
    const request = this.#requests[number];
    if (!request) {
      this.#note(life, 'K2', `handles a request that nobody has made, ${number}`);
      return undefined;
    }
    const wrong = (rule: string, what: string) =>
      this.#note(life, rule, `handles ${described(request)}, ${what}`);
    if (shard !== request.shard) wrong('K2', `as one of the shard ${shard}`);
    if (life.isOver) wrong('K2', 'after its end');
    if (request.fate === 'handled') wrong('K2', 'a second time');
    if (request.fate === 'refused') wrong('K1', 'which was said not to have been delivered');
    request.fate = 'handled';
    return request;
  }

  answered(request: KeyedRequest, number: number): void {
    const { from, fate } = request;
    if (number !== request.number) {
      return this.#note(from, 'K1', `${described(request)} has the answer to ${number}`);
    }
    if (fate !== 'handled') this.#note(from, 'K1', `${described(request)} is answered unseen`);
  }

  /** The request failed, at once or later. */
  failed(request: KeyedRequest, error: unknown): void {
    const { from, fate } = request;
    if (!(error instanceof ShardingError)) {
      return this.#note(from, 'K1', `${described(request)} fails by ${String(error)}`);
    }
    const { code, delivered } = error;
    if (delivered === 'no' && fate === 'handled') {
      this.#note(from, 'K1', `${described(request)} has been handled, and ${code} says it has not`);
    }
    if (delivered === 'yes' && fate !== 'handled') {
      this.#note(from, 'K1', `${described(request)} has not been handled, and ${code} says it has`);
    }
    if (delivered === 'no') request.fate = 'refused';
  }

  /** Records the failure of a `notify`, which is identified only by its `number`. */
  notifyFailed(life: Life, number: number, error: unknown): void {
    const request = this.#requests[number];
    if (request?.isNotify && request.from.index === life.index) return this.failed(request, error);
    this.#note(life, 'K1', `is told of a notify that is not its own, ${number}`);
  }

  #note(life: Life, rule: string, what: string): void {
    this.#scene.note(this.#scene.members[life.index] ?? null, rule, what);
  }
}

function described({ number, shard, isNotify, from }: KeyedRequest): string {
  return `${isNotify ? 'notify' : 'request'} ${number} of ${from.id} to the shard ${shard}`;
}
