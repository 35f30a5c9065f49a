/**
 * The lifecycle of the local node.
 *
 *   stopped ──start──▶ starting ──▶ running           stopping ──▶ stopped
 *      ▲               binding        ├────drain────▶ draining
 *      │               joining        │               handingOver
 *      │               gathering      │               terminating
 *      └─ listener.failed ┘ └─────────┴────stop─────▶ goodbye
 *                                                     closing
 *
 * One actor serves a Cluster object through all its starts and stops. The charts of peers and seeds
 * are its children. The node provides the listener, and the work of each phase.
 */
import {
  assertEvent,
  assign,
  type CallbackActorLogic,
  cancel,
  type EventObject,
  fromCallback,
  raise,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import type { ClusterStartReason } from '../errors.ts';
import { type PeerInput, peerMachine } from './peer.ts';
import { type SeedInput, seedMachine } from './seed.ts';

export interface StartOptions {
  readonly seeds: readonly SeedInput[];
  /** If true, the start also waits for discovery through the store, tracked as `STORE_SEED`. */
  readonly hasStore?: boolean;
  /** Above 1, the start ends in `gathering`, which waits for this many nodes. Default 1. */
  readonly waitForNodes?: number;
  readonly joinTimeoutMs: number;
  readonly leaveTimeoutMs: number;
}

export interface StartFailure {
  readonly reason: ClusterStartReason;
  readonly detail: string;
  readonly cause: unknown;
}

export type LifecycleEvent =
  | { readonly type: 'start'; readonly options: StartOptions }
  /** Stops a node that has work to finish before its goodbye. */
  | { readonly type: 'drain' }
  /** Stops a node without such work. */
  | { readonly type: 'stop' }
  | { readonly type: 'listener.bound' }
  | ({ readonly type: 'listener.failed' } & StartFailure)
  /** The first round of dials to a seed has ended, successfully or not. Also for pseudo-seeds. */
  | { readonly type: 'seed.settled'; readonly seed: string }
  /** `waitForNodes` nodes are connected, and their names have arrived. */
  | { readonly type: 'gather.done' }
  | { readonly type: 'peer.known'; readonly peer: PeerInput }
  | { readonly type: 'peer.forgotten'; readonly peer: string }
  /** The asks that were open at the stop have finished, or their time is up. */
  | { readonly type: 'drain.done' }
  /** The entities of this node have been handed over to other nodes. */
  | { readonly type: 'handOver.done' }
  /** Every `terminate` has finished, or its time is up. */
  | { readonly type: 'terminate.done' }
  /** Raised by the chart itself, when the time for the goodbye and for closing is up. */
  | { readonly type: 'leave.timeout' }
  /** Every peer has acknowledged the goodbye or has gone. */
  | { readonly type: 'goodbye.done' }
  /** The port is free and every link is closed. */
  | { readonly type: 'teardown.done' };

export interface LifecycleContext {
  readonly options: StartOptions;
  /** Seeds whose first round of dials has not ended. */
  readonly pending: readonly string[];
  readonly peers: readonly string[];
  readonly failure: StartFailure | null;
}

/** A side effect that the node provides. It runs until stopped, sends events, and never throws. */
export type NodeEffect = CallbackActorLogic<EventObject>;

const unprovided: NodeEffect = fromCallback(() => {
  throw new Error('the node did not provide this actor');
});

/** The share of the leave timeout for the goodbye. The rest is for closing. */
export const GOODBYE_SHARE = 0.8;

const NO_OPTIONS: StartOptions = { seeds: [], joinTimeoutMs: 0, leaveTimeoutMs: 0 };

/**
 * Pseudo-seed for discovery through the store. Real seeds have a port, so none collides with it.
 */
export const STORE_SEED = 'store';

/**
 * A pseudo-seed that settles last, once the names and groups of all live nodes are known. This wait
 * is not a separate state, because programs rely on the states and events with which a start ends.
 */
export const NAMES_SEED = 'names';

export const peerActorId = (peer: string): string => `peer:${peer}`;
export const seedActorId = (seed: string): string => `seed:${seed}`;

const needsPeers = ({ options }: LifecycleContext): boolean => (options.waitForNodes ?? 1) > 1;

const base = setup({
  types: {
    context: {} as LifecycleContext,
    events: {} as LifecycleEvent,
  },
  actors: {
    listener: unprovided,
    sync: unprovided,
    gather: unprovided,
    drain: unprovided,
    handOver: unprovided,
    terminate: unprovided,
    goodbye: unprovided,
    teardown: unprovided,
    peer: peerMachine,
    seed: seedMachine,
  },
  delays: {
    joinTimeout: ({ context }) => context.options.joinTimeoutMs,
    goodbyeTimeout: ({ context }) => context.options.leaveTimeoutMs * GOODBYE_SHARE,
    leaveTimeout: ({ context }) => context.options.leaveTimeoutMs,
  },
  guards: {
    isUnknown: ({ context }, { peer }: { peer: string }) => !context.peers.includes(peer),
    areSeedsSettled: ({ context }) => context.pending.length === 0,
    needsPeers: ({ context }) => needsPeers(context),
    isReadyToGather: ({ context }) => context.pending.length === 0 && needsPeers(context),
  },
});

const lifecycle = base.extend({
  actions: {
    // The node provides this action, which destroys all links still open after the teardown.
    cutAll: () => {},
    configure: assign((_, { options }: { options: StartOptions }) => {
      const seeds = options.seeds.map(({ seed }) => seed);
      if (options.hasStore) seeds.push(STORE_SEED);
      const pending = seeds.length > 0 ? [...seeds, NAMES_SEED] : [];
      return { options, pending, peers: [], failure: null };
    }),
    noteFailure: assign((_, { reason, detail, cause }: StartFailure) => ({
      failure: { reason, detail, cause },
    })),
    settle: base.enqueueActions(({ context, event, enqueue }) => {
      assertEvent(event, 'seed.settled');
      if (!context.pending.includes(event.seed)) return;
      const pending = context.pending.filter((seed) => seed !== event.seed);
      enqueue.assign({ pending });
      if (pending[0] === NAMES_SEED) enqueue.spawnChild('sync', { id: 'sync' });
    }),
    stopSync: stopChild('sync'),
    // This timeout spans two sibling states, so `after` cannot express it.
    limitLeave: raise({ type: 'leave.timeout' }, { id: 'leave', delay: 'leaveTimeout' }),
    openListener: spawnChild('listener', { id: 'listener' }),
    closeListener: stopChild('listener'),
    spawnSeeds: base.enqueueActions(({ context, enqueue }) => {
      for (const seed of context.options.seeds) {
        const id = seedActorId(seed.seed);
        enqueue.spawnChild('seed', { id, systemId: id, input: seed });
      }
    }),
    stopSeeds: base.enqueueActions(({ context, enqueue }) => {
      for (const { seed } of context.options.seeds) enqueue.stopChild(seedActorId(seed));
    }),
    spawnPeer: assign({
      peers: ({ context, spawn }, { peer }: { peer: PeerInput }) => {
        const id = peerActorId(peer.peer);
        spawn('peer', { id, systemId: id, input: peer });
        return [...context.peers, peer.peer];
      },
    }),
    stopPeer: base.enqueueActions(({ context, event, enqueue }) => {
      assertEvent(event, 'peer.forgotten');
      enqueue.stopChild(peerActorId(event.peer));
      enqueue.assign({ peers: context.peers.filter((peer) => peer !== event.peer) });
    }),
    stopPeers: base.enqueueActions(({ context, enqueue }) => {
      for (const peer of context.peers) enqueue.stopChild(peerActorId(peer));
      enqueue.assign({ peers: [] });
    }),
  },
});

/** Peers are added and removed from the start until the goodbye. */
const peerEvents = lifecycle.createStateConfig({
  on: {
    'peer.known': {
      guard: { type: 'isUnknown', params: ({ event }) => event.peer },
      actions: { type: 'spawnPeer', params: ({ event }) => event },
    },
    'peer.forgotten': { actions: 'stopPeer' },
  },
});

export const clusterMachine = lifecycle.createMachine({
  id: 'cluster',
  context: { options: NO_OPTIONS, pending: [], peers: [], failure: null },
  initial: 'stopped',
  states: {
    stopped: {
      on: {
        start: { target: 'starting', actions: { type: 'configure', params: ({ event }) => event } },
      },
    },

    starting: {
      entry: 'openListener',
      initial: 'binding',
      on: { stop: 'stopping', ...peerEvents.on },
      states: {
        binding: {
          on: {
            'listener.bound': 'joining',
            'listener.failed': {
              target: '#cluster.stopped',
              actions: [
                { type: 'noteFailure', params: ({ event }) => event },
                'stopPeers',
                'closeListener',
              ],
            },
          },
        },
        joining: {
          entry: 'spawnSeeds',
          exit: 'stopSync',
          always: [
            { guard: 'isReadyToGather', target: 'gathering' },
            { guard: 'areSeedsSettled', target: '#cluster.running' },
          ],
          on: { 'seed.settled': { actions: 'settle' } },
          after: {
            joinTimeout: [
              { guard: 'needsPeers', target: 'gathering' },
              { target: '#cluster.running' },
            ],
          },
        },
        // This state has no timeout: a node that gave up waiting would act as the whole cluster.
        gathering: { invoke: { src: 'gather' }, on: { 'gather.done': '#cluster.running' } },
      },
    },

    running: { on: { drain: 'stopping.draining', stop: 'stopping', ...peerEvents.on } },

    stopping: {
      initial: 'goodbye',
      exit: [cancel('leave'), 'stopPeers', 'closeListener', 'cutAll'],
      states: {
        draining: {
          invoke: { src: 'drain' },
          on: { 'drain.done': 'handingOver', ...peerEvents.on },
        },
        handingOver: {
          invoke: { src: 'handOver' },
          on: { 'handOver.done': 'terminating', ...peerEvents.on },
        },
        terminating: {
          invoke: { src: 'terminate' },
          on: { 'terminate.done': 'goodbye', ...peerEvents.on },
        },
        goodbye: {
          entry: ['stopSeeds', 'limitLeave'],
          invoke: { src: 'goodbye' },
          on: { 'goodbye.done': 'closing', 'leave.timeout': '#cluster.stopped' },
          after: { goodbyeTimeout: 'closing' },
        },
        closing: {
          entry: ['stopPeers', 'closeListener'],
          invoke: { src: 'teardown' },
          on: { 'teardown.done': '#cluster.stopped', 'leave.timeout': '#cluster.stopped' },
        },
      },
    },
  },
});
