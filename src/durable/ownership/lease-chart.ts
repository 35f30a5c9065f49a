/**
 * The lifecycle of this node's lease in the store. `LeaseEvent` explains the events on the arrows.
 *
 *   joining ──joined──▶ serving ──leave──▶ leaving: handing ──emptied, time is up──▶ ending
 *      │  ◀───ended───────┘                             │                              │
 *      └──leave──▶ left ◀────────────ended──────────────┴───────────over, time is up───┘
 *
 * When another node ends the lease, this node loses all shards and joins again with a new lease.
 * The chart holds only the lease id, never a connection.
 */
import { assign, setup } from 'xstate';
import type { LeaseId } from '../store/entity-store.ts';

export type LeaseEvent =
  /** The lease has been registered in the store. */
  | { readonly type: 'joined'; readonly life: LeaseId }
  /**
   * Another node has ended the lease, or this node gives it up to wait for nodes that are too old.
   */
  | { readonly type: 'ended' }
  | { readonly type: 'leave'; readonly limitMs: number }
  /** This node holds no shard any more. */
  | { readonly type: 'emptied' }
  /** The leaving node's request to end its own lease has returned, with or without success. */
  | { readonly type: 'over' };

export interface LeaseContext {
  readonly life: LeaseId | null;
  /** The total time that a leaving node has to hand its shards over and end its lease. */
  readonly limitMs: number;
}

/**
 * The fraction of a leaving node's time limit (`limitMs`) that it may use to hand its shards over.
 * The rest is for ending the lease.
 */
export const HANDING_SHARE = 0.8;

const unprovided = (name: string) => () => {
  throw new Error(`no ${name} action was provided for the lease chart`);
};

export const leaseMachine = setup({
  types: { context: {} as LeaseContext, events: {} as LeaseEvent },
  delays: {
    handingLimit: ({ context }) => context.limitMs * HANDING_SHARE,
    endingLimit: ({ context }) => context.limitMs * (1 - HANDING_SHARE),
  },
  actions: {
    // The `unprovided` actions are placeholders that throw. `Ownership` provides the real ones.
    takeLife: unprovided('takeLife'),
    serve: unprovided('serve'),
    handOver: unprovided('handOver'),
    // Drops this node's local state for all shards, because it no longer owns any.
    drop: unprovided('drop'),
    endLife: unprovided('endLife'),
    rest: unprovided('rest'),
    adopt: assign((_, { life }: { life: LeaseId }) => ({ life })),
    forgetLife: assign({ life: null }),
    limit: assign((_, { limitMs }: { limitMs: number }) => ({ limitMs })),
  },
}).createMachine({
  id: 'lease',
  context: { life: null, limitMs: 0 },
  initial: 'joining',
  states: {
    joining: {
      entry: 'takeLife',
      on: {
        joined: {
          target: 'serving',
          actions: { type: 'adopt', params: ({ event }) => event },
        },
        leave: 'left',
      },
    },
    serving: {
      entry: 'serve',
      on: {
        ended: { target: 'joining', actions: ['forgetLife', 'drop'] },
        leave: {
          target: 'leaving',
          actions: { type: 'limit', params: ({ event }) => event },
        },
      },
    },
    leaving: {
      initial: 'handing',
      on: { ended: { target: 'left', actions: ['forgetLife', 'drop'] } },
      states: {
        handing: {
          entry: 'handOver',
          on: { emptied: 'ending' },
          after: { handingLimit: 'ending' },
        },
        ending: {
          entry: ['drop', 'endLife'],
          on: { over: '#lease.left' },
          after: { endingLimit: '#lease.left' },
        },
      },
    },
    left: { type: 'final', entry: ['forgetLife', 'rest'] },
  },
});
