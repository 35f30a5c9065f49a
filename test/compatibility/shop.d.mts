import type { AnyStateMachine } from 'xstate';
import type { EntitiesOf, Feed, Kind } from '../../src/durable/index.ts';

export interface ShopEvent {
  readonly type: string;
  readonly text?: string;
  /** The name of the process in which the work of this event does not succeed. */
  readonly failsOn?: string;
}

export type ShopKind = Kind<string, AnyStateMachine, ShopEvent, { customer: string }>;

export interface Shop {
  /** Serves both kinds and consumes the feed. `effects` is the file of `Place`. */
  serve(effects: string, name: string): Promise<void>;
  readonly orders: EntitiesOf<ShopKind>;
  readonly accounts: EntitiesOf<ShopKind>;
  /** Copies each transition of an order into the table `audit`. */
  readonly feed: Feed;
}

export declare function createShop(build: object): Shop;
