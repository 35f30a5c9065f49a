/** The actions of a simulation. Plain values, so that a plan can be shrunk and printed. */
import type { FaultPoint } from '../../src/ports.ts';
import type { StoreConditions } from '../../src/testing/index.ts';
import type { Take } from './entities/post.ts';

/** From one node to another, by their numbers. */
export type Direction = readonly [from: number, to: number];

export type CallName = 'connect' | 'ping' | 'roundTrip' | 'health';

/** What a man in the middle does with a record: replays it, drops it, or sends another link's. */
export type Forgery = 'repeat' | 'drop' | 'cross';

export interface Weather {
  readonly latencyMs: { readonly min: number; readonly max: number };
  readonly loss: number;
  readonly duplicate: number;
  readonly reorder: number;
  readonly bytesPerSecond: number;
}

export type Action =
  | { readonly type: 'boot' | 'leave' | 'freeze' | 'thaw'; readonly node: number }
  /**
   * Ends the process, and starts the next one at another address. The host name resolves to the new
   * address.
   */
  | { readonly type: 'move'; readonly node: number; readonly address: string }
  /**
   * The host gets another address while its process runs. The host name resolves to the new
   * address.
   */
  | { readonly type: 'readdress'; readonly node: number; readonly address: string }
  /** A crashed process resets its links; after a power loss, peers get no reset. */
  | { readonly type: 'crash'; readonly node: number; readonly hasPower: boolean }
  /** The wall clock of one machine jumps. */
  | { readonly type: 'jump'; readonly node: number; readonly byMs: number }
  /** Every machine freezes for a while, as under a suspended hypervisor. */
  | { readonly type: 'suspend' | 'resume' }
  | { readonly type: 'cut' | 'mend'; readonly paths: readonly Direction[] }
  /**
   * The kernel accepts no more data for this direction, so bytes stay queued in the sender's
   * process.
   */
  | { readonly type: 'clog' | 'unclog'; readonly path: Direction }
  /** A firewall has forgotten the existing links: what is written to them is silently lost. */
  | { readonly type: 'strand'; readonly path: Direction }
  /** A middlebox resets every link between the two. */
  | { readonly type: 'reset'; readonly path: Direction }
  | { readonly type: 'forge'; readonly path: Direction; readonly how: Forgery }
  /** Null restores normal network conditions. */
  | { readonly type: 'weather'; readonly path: Direction; readonly weather: Weather | null }
  | { readonly type: 'slow'; readonly node: number; readonly bytesPerSecond: number | null }
  /** From now on a named fault point fails with this probability; 0 ends that. */
  | {
      readonly type: 'strike';
      readonly node: number;
      readonly point: FaultPoint;
      readonly chance: number;
    }
  | {
      readonly type: 'call';
      readonly node: number;
      readonly call: CallName;
      /** Null: an address where no machine is. */
      readonly target: number | null;
      /** Calls the target by its address instead of its id. */
      readonly isByAddress?: true;
      readonly timeoutMs: number;
    }
  | { readonly type: 'disconnect' | 'reconnect'; readonly path: Direction }
  /** Every running node is given these secrets; the first one signs. */
  | { readonly type: 'rotate'; readonly secrets: readonly string[] }
  /** The database server is down for `downMs`, and no statement in flight gets a reply. */
  | { readonly type: 'store restart'; readonly downMs: number }
  | { readonly type: 'store cut' | 'store heal'; readonly nodes: readonly number[] }
  /** Null restores normal conditions. */
  | {
      readonly type: 'store wear';
      readonly nodes: readonly number[];
      readonly conditions: StoreConditions | null;
    }
  | { readonly type: 'store date'; readonly byMs: number }
  /** The store ends the lease of a healthy node, so that others take its shards. */
  | { readonly type: 'store evict'; readonly node: number }
  /** All nodes keep sending requests to one entity. */
  | {
      readonly type: 'throng';
      readonly key: number;
      readonly forMs: number;
      readonly wish?: Take['wish'];
    };

export type Step = Action & { readonly atMs: number };

export type Throng = Extract<Step, { readonly type: 'throng' }>;

/** Steps that make sense only together, like a crash and the restart after it. */
export type Fault = readonly Step[];
