/**
 * One remote node, as this node sees it.
 *
 *   disconnected ──dial──▶ connecting ──heartbeat──▶ connected
 *   idle                   dialing                   alive ◀─fresh──┐
 *   waiting                greeting                     └─suspect─▶ suspect
 *   left ◀──▶ redialing       │                          │
 *        ▲                    │                          │
 *        └── failed, closed, hung up, left, silent ──────┘
 *
 * The chart decides, and knows only the number of a session. A session may result from a dial of
 * this chart, from a dial of a seed, or from the peer. Each arrives as the event `session`.
 */
import { assertEvent, assign, cancel, enqueueActions, setup } from 'xstate';
import type { ConnectReason } from '../errors.ts';
import type { NodeId } from '../membership/node-id.ts';
import type { NodeDownReason } from '../membership/node-info.ts';
import { isAbsence } from './absence.ts';

export type PeerEvent =
  /** Dial now, also after the peer has left or after a hang-up. */
  | { readonly type: 'dial' }
  /**
   * A peer that this node knows only from gossip has not dialled it in time. The chart dials that
   * peer, unless it is waiting for a backoff.
   */
  | { readonly type: 'introduced' }
  /**
   * Sent while this node has the option `waitForNodes` and reaches none of its seeds. The chart
   * dials a peer that was lost or has left, unless that peer has rejected this node.
   */
  | { readonly type: 'redial' }
  | { readonly type: 'dial.failed'; readonly failure: ConnectReason }
  /** An authenticated session with a run of the peer exists. It replaces the current session. */
  | { readonly type: 'session'; readonly session: number }
  | { readonly type: 'session.closed'; readonly session: number }
  /** The first heartbeat over the current session. */
  | { readonly type: 'heartbeat' }
  | { readonly type: 'silence.suspect' }
  | { readonly type: 'silence.fresh' }
  | { readonly type: 'silence.over' }
  /** The peer said goodbye, because it is stopping. */
  | { readonly type: 'leave' }
  /**
   * One of the two nodes has ended the session on purpose, as with `disconnect`. The peer is not
   * redialled.
   */
  | { readonly type: 'hangup' }
  /** Raised by the chart itself, once a peer that had failed has stayed up for `silenceLimitMs`. */
  | { readonly type: 'healthy' };

export type PeerEmitted =
  | { readonly type: 'up' }
  | { readonly type: 'down'; readonly reason: NodeDownReason }
  /** Emitted once per outage, at its first failed dial. */
  | { readonly type: 'unreachable'; readonly failure: ConnectReason }
  | { readonly type: 'suspect' }
  | { readonly type: 'fresh' };

export interface PeerInput {
  readonly peer: NodeId;
  /** The silence after which a peer is down. A session that lasts this long resets the backoff. */
  readonly silenceLimitMs: number;
  /** The time in which the first heartbeat must arrive over a new session. */
  readonly greetTimeoutMs: number;
  /** Milliseconds before retry number `attempt`, counted from 0. */
  readonly backoff: (attempt: number) => number;
}

export interface PeerContext extends PeerInput {
  readonly session: number | null;
  /** The number of backoffs since the peer was last healthy. */
  readonly attempt: number;
  readonly delayMs: number;
  readonly lastFailure: ConnectReason | NodeDownReason | null;
  /** Whether the chart has reported this outage as `unreachable`. */
  readonly reported: boolean;
}

const NO_GREETING = {
  target: '#peer.disconnected.waiting',
  actions: { type: 'failDial', params: { failure: 'timeout' } },
} as const;

/** The transition out of `connected`, which emits `down` with this reason. */
function down<TTarget extends string>(target: TTarget, reason: NodeDownReason) {
  return { target, actions: { type: 'goDown', params: { reason } } } as const;
}

export const peerMachine = setup({
  types: {
    context: {} as PeerContext,
    events: {} as PeerEvent,
    emitted: {} as PeerEmitted,
    input: {} as PeerInput,
  },
  delays: {
    planned: ({ context }) => context.delayMs,
    greetTimeout: ({ context }) => context.greetTimeoutMs,
    silenceLimit: ({ context }) => context.silenceLimitMs,
  },
  guards: {
    isHeld: ({ context }, { session }: { session: number }) => context.session === session,
    isAbsent: ({ context }) => isAbsence(context.lastFailure),
    isStillAbsent: (_, { failure }: { failure: ConnectReason }) => isAbsence(failure),
  },
  actions: {
    // The node provides this action and the next two. A successful dial reaches the chart as
    // `session`, like every new session. A dial itself sends only `dial.failed`, and never throws.
    beginDial: ({ context }) => {
      throw new Error(`no beginDial action was provided for ${context.peer}`);
    },
    endDial: (_) => {},
    // Closes the session in the context, if there is one.
    closeHeld: ({ context }) => {
      if (context.session !== null) throw new Error('no closeHeld action was provided');
    },
    adopt: assign(({ event }) => {
      assertEvent(event, 'session');
      return { session: event.session };
    }),
    forgetSession: assign({ session: null }),
    planBackoff: assign({
      delayMs: ({ context }) => context.backoff(context.attempt),
      attempt: ({ context }) => context.attempt + 1,
    }),
    forgetFailures: assign({ attempt: 0 }),
    failDial: enqueueActions(({ context, enqueue }, { failure }: { failure: ConnectReason }) => {
      enqueue.assign({ lastFailure: failure, reported: true });
      if (!context.reported) enqueue.emit({ type: 'unreachable', failure });
    }),
    riseUp: enqueueActions(({ context, enqueue }) => {
      // Set the timer only if there is a backoff to reset: timers are costly when many nodes meet.
      if (context.attempt > 0) {
        enqueue.raise({ type: 'healthy' }, { id: 'healthy', delay: 'silenceLimit' });
      }
      if (context.lastFailure !== null) enqueue.assign({ lastFailure: null, reported: false });
      enqueue.emit({ type: 'up' });
    }),
    // Not an exit action of `connected`: exit actions run before the actions of the transition, and
    // would report the reason of the previous `down`.
    goDown: enqueueActions(({ enqueue }, { reason }: { reason: NodeDownReason }) => {
      enqueue.assign({ lastFailure: reason });
      enqueue.emit({ type: 'down', reason });
    }),
    doubt: enqueueActions(({ enqueue }) => enqueue.emit({ type: 'suspect' })),
    trust: enqueueActions(({ enqueue }) => enqueue.emit({ type: 'fresh' })),
  },
}).createMachine({
  id: 'peer',
  context: ({ input }) => ({
    ...input,
    session: null,
    attempt: 0,
    delayMs: 0,
    lastFailure: null,
    reported: false,
  }),
  initial: 'disconnected',
  states: {
    disconnected: {
      entry: ['closeHeld', 'forgetSession'],
      initial: 'idle',
      on: {
        dial: '#peer.connecting',
        session: { target: '#peer.connecting.greeting', actions: ['closeHeld', 'adopt'] },
        hangup: '.idle',
        leave: '.left',
      },
      states: {
        idle: { on: { introduced: '#peer.connecting' } },
        waiting: {
          entry: 'planBackoff',
          after: { planned: '#peer.connecting' },
          on: { redial: { guard: 'isAbsent', target: '#peer.connecting' } },
        },
        left: { on: { introduced: '#peer.connecting', redial: 'redialing' } },
        // A peer that has left is expected to be absent, so such a failure is not an outage.
        redialing: {
          entry: 'beginDial',
          exit: 'endDial',
          on: {
            introduced: '#peer.connecting',
            'dial.failed': [
              { guard: { type: 'isStillAbsent', params: ({ event }) => event }, target: 'left' },
              { target: 'waiting', actions: { type: 'failDial', params: ({ event }) => event } },
            ],
          },
        },
      },
    },

    connecting: {
      initial: 'dialing',
      on: {
        session: { target: '.greeting', actions: ['closeHeld', 'adopt'] },
        hangup: 'disconnected',
        leave: 'disconnected.left',
      },
      states: {
        dialing: {
          entry: 'beginDial',
          exit: 'endDial',
          on: {
            // Retry even if the dial reached this node itself: the address may lead elsewhere
            // later.
            'dial.failed': {
              target: '#peer.disconnected.waiting',
              actions: { type: 'failDial', params: ({ event }) => event },
            },
          },
        },
        greeting: {
          on: {
            heartbeat: '#peer.connected',
            'silence.over': NO_GREETING,
            'session.closed': {
              guard: { type: 'isHeld', params: ({ event }) => event },
              target: '#peer.disconnected.waiting',
              actions: ['forgetSession', { type: 'failDial', params: { failure: 'protocol' } }],
            },
          },
          after: { greetTimeout: NO_GREETING },
        },
      },
    },

    connected: {
      entry: 'riseUp',
      initial: 'alive',
      exit: cancel('healthy'),
      on: {
        healthy: { actions: 'forgetFailures' },
        // The session with the same peer process has moved to a new link. Users see no nodeDown or
        // nodeUp for this.
        session: { actions: ['closeHeld', 'adopt'] },
        hangup: down('disconnected', 'connection_closed'),
        leave: down('disconnected.left', 'graceful_shutdown'),
        'session.closed': {
          guard: { type: 'isHeld', params: ({ event }) => event },
          target: 'disconnected.waiting',
          actions: ['forgetSession', { type: 'goDown', params: { reason: 'connection_closed' } }],
        },
        'silence.over': down('disconnected.waiting', 'heartbeat_timeout'),
      },
      states: {
        alive: { on: { 'silence.suspect': { target: 'suspect', actions: 'doubt' } } },
        suspect: {
          on: {
            'silence.fresh': { target: 'alive', actions: 'trust' },
            session: { target: 'alive', actions: ['closeHeld', 'adopt', 'trust'] },
          },
        },
      },
    },
  },
});
