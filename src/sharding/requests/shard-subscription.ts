import type { Inspect } from '../../actors/running/launch.ts';
import type { Inventory } from '../../inventory/inventory.ts';
import type { WorkLine } from '../../load/work-line.ts';
import { onAbort } from '../../support/on-abort.ts';
import { safeListener } from './options.ts';
import { ShardKeys, type StateAdopter, type StateCarrier } from './shard-keys.ts';
import type { SubscribeOptions, Subscription } from './transport.ts';

export type Adopter = StateAdopter<ShardSubscription>;

type Observers = Partial<Pick<ShardSubscription, 'inspect' | 'inventory' | 'line'>>;

/** A handler's subscription to a shard. Either side may end it, even before it is confirmed. */
export class ShardSubscription implements Subscription {
  readonly shard: number;
  /** The inspector for the machines that the handler starts, or null. */
  readonly inspect: Inspect | null;
  readonly inventory: Inventory | null;
  /** The line of the node, if the carrier belongs to one. */
  readonly line: WorkLine | undefined;
  readonly keys = new ShardKeys();
  /** Set if the shard is assigned automatically. The carrier then closes `keys`. */
  carrier: StateCarrier<ShardSubscription> | null = null;
  /** The number of started handlers that have not finished. */
  running = 0;
  /** Resolves when the subscription ends. */
  readonly ended: Promise<void>;
  isEnded = false;
  readonly #options: SubscribeOptions;
  #onEnded: () => void = () => {};
  #removeAbortListener: () => void = () => {};
  #unsubscribeCarrier: (() => Promise<void>) | null = null;
  #unsubscribed: Promise<void> | null = null;

  constructor(
    shard: number,
    { inspect = null, inventory = null, line }: Observers,
    options: SubscribeOptions,
    over: () => void,
  ) {
    this.shard = shard;
    this.inspect = inspect;
    this.inventory = inventory;
    this.line = line;
    this.#options = options;
    this.ended = new Promise((resolve) => {
      this.#onEnded = () => {
        resolve();
        over();
      };
    });
  }

  async begin(begun: Promise<() => Promise<void>>): Promise<void> {
    const { signal } = this.#options;
    if (signal) this.#removeAbortListener = onAbort(signal, () => void this.unsubscribe());
    try {
      const leave = await begun;
      // The subscription may have ended meanwhile, without waiting for the carrier.
      if (this.isEnded) await leave();
      else this.#unsubscribeCarrier = leave;
    } catch (error) {
      this.#removeAbortListener();
      throw error;
    }
  }

  unsubscribe(): Promise<void> {
    this.#unsubscribed ??= this.#unsubscribe();
    return this.#unsubscribed;
  }

  /** Ends the subscription for a reason outside of the subscriber, and calls `onEnd`. */
  async end(cause?: Error): Promise<void> {
    if (this.isEnded) return this.unsubscribe();
    const gone = this.unsubscribe();
    const { onEnd } = this.#options;
    if (onEnd) safeListener('onEnd', onEnd)(cause);
    return gone;
  }

  async #unsubscribe(): Promise<void> {
    this.isEnded = true;
    this.#onEnded();
    if (this.carrier === null) this.keys.close();
    this.#removeAbortListener();
    await this.#unsubscribeCarrier?.();
  }
}
