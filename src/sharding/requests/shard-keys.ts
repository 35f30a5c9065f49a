/** Connects the handlers of keys with the subscription of their shard, and with its moves. */

import type { KeyMailbox } from '../../actors/moving/departures.ts';
import type { SavedState, StateCodec } from '../../actors/moving/state-codec.ts';
import type { WarningCode } from '../../inspect/warning-codes.ts';
import { MOVES } from '../../limits/moves.ts';
import type { WorkLine } from '../../load/work-line.ts';
import type { Clock } from '../../ports.ts';

/** Some keys of a shard. Null stands for all of them. */
export type KeyList = readonly string[] | null;

export function unionOf(one: KeyList, other: KeyList): KeyList {
  if (one === null || other === null) return null;
  const keys = [...new Set([...one, ...other])];
  return keys.reduce((sum, key) => sum + key.length, 0) > MOVES.maxListedKeyLength ? null : keys;
}

/** The running handler of a key. */
export interface HeldKey {
  readonly key: string;
  /**
   * Whether the handler is an actor. Unlike other handlers, an actor is not ended when another node
   * turns out to have served its key meanwhile.
   */
  readonly isActor: boolean;
  /** Set if the handler is an actor that has started. */
  readonly mailbox?: KeyMailbox | undefined;
  /** Ends the handler. */
  retire(): void;
}

/** Carries the states of rooms, or of an `actorHandler` with `handOver`, to their next owner. */
export interface StateCarrier<TSubscription> {
  readonly clock: Clock;
  readonly line: WorkLine;
  readonly codec: StateCodec;
  /** Returns false if another handler already receives the states of this transport. */
  register(adopter: StateAdopter<TSubscription>): boolean;
  carry(shard: number, key: string, state: SavedState): void;
  /** Reports that the machine of a key has lost its state. */
  lost(key: string, cause: unknown): void;
  /** Warns that the machine of a key has thrown, and so has lost its state. */
  failed(key: string, error: unknown, note?: string): void;
  /** `problem` continues a sentence whose subject is the key's machine. `note` ends it. */
  warn(key: string, code: WarningCode, problem: string, error?: unknown, note?: string): void;
  /** Makes a stop of the node wait for the promise that an action has returned. */
  awaitAction(promise: PromiseLike<unknown>): void;
  /** Whether this node serves the shard, and has all of its states. */
  isSettled(shard: number): boolean;
  /** Resolves once the former owners have closed their handlers of the key, or after a timeout. */
  whenClosed(shard: number, key: string): Promise<void> | undefined;
}

export interface StateAdopter<TSubscription> {
  /** Whether the wait for a shard's states continues even if a request then times out. */
  readonly outwaitsRequests?: boolean;
  /** Resolves once the node may take shards. */
  whenFit?(): Promise<void>;
  /** Starts the key's machine from a state, or reports why it does not. */
  adopt(key: string, state: SavedState, subscription: TSubscription): void;
  /** Passes the loss of a state to the application's `onError`. */
  lost?(key: string, cause: unknown): void;
  /** The name of a key's machine in warnings. Default: the key. */
  nameOf?(key: string): string;
}

/** The handlers of the keys whose last message came through one subscription. */
export class ShardKeys {
  readonly held = new Set<HeldKey>();
  isClosed = false;
  /** Until when a moving machine may finish its work, by the clock of the `StateCarrier`. */
  settleUntil = 0;
  readonly #closing = new Set<Pick<HeldKey, 'key' | 'mailbox'>>();
  /**
   * The keys that may have had a handler, besides those in `held`. Once any handler has ended, it
   * is null, which stands for all keys of the shard.
   */
  #former: KeyList = [];

  /**
   * The keys for which this node or an earlier owner of the shard has had a handler, and whose data
   * may therefore have changed.
   */
  get written(): KeyList {
    return unionOf(
      this.#former,
      [...this.held].map(({ key }) => key),
    );
  }

  inherit(written: KeyList): void {
    this.#former = unionOf(this.#former, written);
  }

  /** The number of handlers that run or are closing. */
  get size(): number {
    return this.held.size + this.#closing.size;
  }

  get isEmpty(): boolean {
    return this.size === 0;
  }

  /** The keys of those handlers. */
  get unfinished(): readonly string[] {
    return [...this.held, ...this.#closing].map(({ key }) => key);
  }

  get mailboxes(): readonly KeyMailbox[] {
    return [...this.held, ...this.#closing].flatMap(({ mailbox }) => mailbox ?? []);
  }

  /** The handler is ending. `closed` never rejects. */
  ending(handler: HeldKey, closed: Promise<void>): void {
    this.held.delete(handler);
    this.#former = null;
    const entry = { key: handler.key, mailbox: handler.mailbox };
    this.#closing.add(entry);
    void closed.then(() => this.#closing.delete(entry));
  }

  close(): void {
    this.isClosed = true;
    for (const handler of [...this.held]) handler.retire();
  }
}
