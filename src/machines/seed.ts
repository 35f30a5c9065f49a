/**
 * One configured seed: an address at which a node of the cluster should answer. Never ends.
 *
 *   dialing ──met──▶ held ──lost──▶ waiting ──▶ dialing
 *      │  └─failed─▶ waiting            ▲
 *      └──self─▶ itself ────────────────┘ (the address may lead to another node next time)
 *
 * A round resolves the name again and dials all its addresses. `held` means: a session exists with
 * a node last met at the seed. Either side may have dialled. The address may stand for further
 * nodes, so a search goes on meanwhile.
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
  /** A node known to live at this address has connected by itself. */
  | { readonly type: 'found'; readonly node: NodeId }
  /** Ends the backoff, because a singleton needs to know whether this node is alone. */
  | { readonly type: 'dial' }
  /** Ends the backoff for a node with `waitForNodes`, unless the seed has rejected this node. */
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
}

/** Resolves and dials on creation, and aborts on stop. Reports by `round.*`, and never throws. */
export type RoundLogic = CallbackActorLogic<EventObject, SeedContext>;

/** Searches from creation to stop. Reports by `round.met`, and never throws. */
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
  guards: { isAbsent: ({ context }) => isAbsence(context.lastFailure) },
  actions: {
    meet: assign({
      nodes: (_, { nodes }: { nodes: readonly NodeId[] }) => nodes,
      lastFailure: null,
    }),
    forgetFailures: assign({ attempt: 0 }),
    fail: assign({ lastFailure: (_, { failure }: { failure: ConnectReason }) => failure }),
    planBackoff: assign({
      delayMs: ({ context }) => context.backoff(context.attempt),
      attempt: ({ context }) => context.attempt + 1,
    }),
  },
}).createMachine({
  id: 'seed',
  context: ({ input }) => ({ ...input, nodes: [], attempt: 0, delayMs: 0, lastFailure: null }),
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
