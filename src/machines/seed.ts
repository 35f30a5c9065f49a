/**
 * The statechart of one configured seed: an address at which a node of the cluster should answer.
 * The chart has no final state.
 *
 *   dialing ──met──▶ held ──lost──▶ waiting ──▶ dialing
 *      │  └─failed─▶ waiting            ▲
 *      └──self─▶ itself ────────────────┘ (the address may lead to another node next time)
 *
 * In `dialing`, one round resolves the seed's host name again and dials all its addresses. `held`
 * means that this node has a session with a node that last answered at the seed, whichever side has
 * dialled. The address may stand for further nodes, as with a load balancer, so a search for those
 * continues in `held`.
 */
import { assign, type CallbackActorLogic, type EventObject, fromCallback, setup } from 'xstate';
import type { ConnectReason } from '../errors.ts';
import type { NodeId } from '../membership/node-id.ts';
import { isAbsence } from './absence.ts';

export type SeedEvent =
  /**
   * Sessions exist with these nodes, which answered at the addresses of the seed. While `held`, a
   * search has found more of them.
   */
  | { readonly type: 'round.met'; readonly nodes: readonly NodeId[] }
  | { readonly type: 'round.failed'; readonly failure: ConnectReason }
  /** All addresses lead back to this node. */
  | { readonly type: 'round.self' }
  /** A node that is known to be at this address has connected without a dial by this chart. */
  | { readonly type: 'found'; readonly node: NodeId }
  /** Ends the backoff, because a singleton needs to know whether this node is alone. */
  | { readonly type: 'dial' }
  /** Ends the backoff, because the seed may have restarted, unless it has rejected this node. */
  | { readonly type: 'redial' }
  /** No session is left with any node met at this seed. */
  | { readonly type: 'lost' };

export interface SeedInput {
  /** As configured: `name@host:port` or `host:port`. */
  readonly seed: string;
  /** The silence after which a peer is down. A session that lasts this long resets the backoff. */
  readonly silenceLimitMs: number;
  readonly backoff: (attempt: number) => number;
}

export interface SeedContext extends SeedInput {
  readonly nodes: readonly NodeId[];
  readonly attempt: number;
  readonly delayMs: number;
  readonly lastFailure: ConnectReason | null;
  /** Whether the present or the last connection has lasted for `silenceLimitMs`. */
  readonly isSteady: boolean;
}

/**
 * The actor logic for one round of dials. It resolves the seed and dials its addresses when it
 * starts, and aborts the dials when it is stopped. It reports the result with a `round.*` event,
 * and never throws.
 */
export type RoundLogic = CallbackActorLogic<EventObject, SeedContext>;

/**
 * The actor logic that searches for further nodes behind the seed's address until it is stopped. It
 * reports them with `round.met`, and never throws.
 */
export type SearchLogic = RoundLogic;

const unprovidedRound: RoundLogic = fromCallback(({ input }) => {
  throw new Error(`no round actor was provided for seed ${input.seed}`);
});

const noSearch: SearchLogic = fromCallback(() => {});

export const seedMachine = setup({
  types: {
    context: {} as SeedContext,
    events: {} as SeedEvent,
    input: {} as SeedInput,
  },
  actors: { round: unprovidedRound, search: noSearch },
  delays: {
    planned: ({ context }) => context.delayMs,
    healthy: ({ context }) => context.silenceLimitMs,
  },
  guards: {
    // A proxy accepts the connection and closes it while its node is down, which reads as
    // `protocol`. That is no rejection if a node has answered at this address before.
    isAbsent: ({ context: { lastFailure, nodes } }) =>
      isAbsence(lastFailure) || (lastFailure === 'protocol' && nodes.length > 0),
  },
  actions: {
    meet: assign({
      nodes: (_, { nodes }: { nodes: readonly NodeId[] }) => nodes,
      lastFailure: null,
    }),
    distrust: assign({ isSteady: false }),
    forgetFailures: assign({ attempt: 0, isSteady: true }),
    fail: assign({ lastFailure: (_, { failure }: { failure: ConnectReason }) => failure }),
    planBackoff: assign({
      delayMs: ({ context }) => context.backoff(context.attempt),
      attempt: ({ context }) => context.attempt + 1,
    }),
  },
}).createMachine({
  id: 'seed',
  context: ({ input }) => ({
    ...input,
    nodes: [],
    attempt: 0,
    delayMs: 0,
    lastFailure: null,
    isSteady: false,
  }),
  initial: 'dialing',
  states: {
    dialing: {
      invoke: { src: 'round', input: ({ context }) => context },
      on: {
        'round.met': { target: 'held', actions: { type: 'meet', params: ({ event }) => event } },
        'round.failed': {
          target: 'waiting',
          actions: { type: 'fail', params: ({ event }) => event },
        },
        'round.self': { target: 'itself', actions: { type: 'fail', params: { failure: 'self' } } },
      },
    },
    waiting: {
      entry: 'planBackoff',
      after: { planned: 'dialing' },
      on: {
        dial: 'dialing',
        redial: { guard: 'isAbsent', target: 'dialing' },
        found: {
          target: 'held',
          actions: { type: 'meet', params: ({ event }) => ({ nodes: [event.node] }) },
        },
      },
    },
    held: {
      entry: 'distrust',
      invoke: { src: 'search', input: ({ context }) => context },
      after: { healthy: { actions: 'forgetFailures' } },
      on: {
        'round.met': { actions: { type: 'meet', params: ({ event }) => event } },
        lost: 'waiting',
      },
    },
    itself: { entry: 'planBackoff', after: { planned: 'dialing' } },
  },
});
