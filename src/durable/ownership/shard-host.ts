/** The part of a node that serves the keys of its shards, as ownership sees it. */

export interface ShardHost {
  /** This node owns the shard from here on. The host looks up the due work of its keys. */
  gained(kind: string, shard: number, epoch: number): void;
  /** This node does not own the shard any more. The host drops its keys and answers "moved". */
  lost(kind: string, shard: number): void;
  /** The shard is to move, so the host holds back new work. `kept` ends that. */
  drain?(kind: string, shard: number): void;
  /**
   * Moving the shard now would repeat an attempt of a step. Rebalancing waits for this without a
   * time limit of its own: the timeouts of the attempts bound it. False while the host is stopping.
   */
  isPinned?(kind: string, shard: number): boolean;
  /**
   * No promise runs in the shard, and none is about to start. Asked before a hand-over, which goes
   * on without an end of the promises after a time limit.
   */
  isQuiet(kind: string, shard: number): boolean;
  /** Some of the shard's keys are in use. */
  isAwake(kind: string, shard: number): boolean;
  /** The shard stays here after all, perhaps after `finish`. */
  kept(kind: string, shard: number): void;
  /** The shards get no more requests. Resolves when their running writes have ended. */
  finish(kind: string, shards: readonly number[]): Promise<void>;
  /** `ownerOf` has a new result for the shard. */
  moved(kind: string, shard: number): void;
  reached(reach: StoreReach): void;
  /** The store has gone back to an earlier state, as after a restore: it has lost commits. */
  rewound?(): void;
}

export type StoreReach =
  | { readonly state: 'reachable' }
  | {
      readonly state: 'away';
      /** Wall ms of the last renewal that the store confirmed, or of the start. */
      readonly since: number;
      /** The error of the first failed statement; null when this process itself was frozen. */
      readonly cause: unknown;
      /**
       * Other nodes may soon own the shards, and run their invoked logic. The host stops its own.
       * Loaded state stays, as its tags decide.
       */
      readonly isReplaceable: boolean;
    };
