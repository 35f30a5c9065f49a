/** The elements of `events$`: every event worth a line in a log, as one discriminated union. */
import type { ConnectReason } from '../errors.ts';
import type { NodeId } from '../membership/node-id.ts';
import type { NodeDownReason } from '../membership/node-info.ts';
import type { DeadLetter } from './dead-letter.ts';

/** Why a session ended, as seen by this node. */
export type SessionCause =
  /** The peer or the network closed the link. */
  | 'closed'
  /** The node heard nothing from the peer for the silence limit T. */
  | 'silent'
  /** The peer took no bytes for T, or too many bytes were queued. */
  | 'stalled'
  /** A record was forged, replayed or out of order, or does not follow the protocol. */
  | 'tampered'
  /** A message was larger than `limits.maxMessageBytes` here. All nodes need the same value. */
  | 'too_large'
  /** The peer sent a required message that this release does not know. */
  | 'version'
  /** The peer is stopping. */
  | 'left'
  /** A user called `disconnect`, here or on the peer. */
  | 'hangup'
  /** A newer session with the same life of the peer replaced the session. */
  | 'replaced'
  /** The chart of the peer did not take the session in time, or closed it. */
  | 'released'
  /** The secret of the session is no longer accepted. */
  | 'secret_retired'
  /** This node is stopping. */
  | 'stopped';

/** Dead letters: one event per sender, receiver, reason and `limits.reportIntervalMs`. */
export interface DeadLetterEvent extends DeadLetter {
  readonly type: 'letter.dead';
  /** Events of the same kind left out since the last event. */
  readonly suppressed: number;
}

/** An attempt of a `step` that has thrown, rejected or reached its time limit. */
export interface FailedAttempt {
  /** The name of the step in `setup({ actors })`, or the id of its `invoke`. */
  readonly step: string;
  /** The idempotency key of the step, which all its attempts share. */
  readonly key: string;
  /** From 1. */
  readonly attempt: number;
  readonly error: unknown;
  /** When the next attempt is due, in milliseconds since 1970. Null if none follows. */
  readonly retryAt: number | null;
}

export type ClusterEvent =
  | { readonly type: 'node.up'; readonly nodeId: NodeId }
  | { readonly type: 'node.down'; readonly nodeId: NodeId; readonly reason: NodeDownReason }
  /** A guest has connected: a program, not a node. */
  | { readonly type: 'guest.joined'; readonly nodeId: NodeId; readonly address: string }
  /** `session.closed`, just before, has the cause. */
  | { readonly type: 'guest.left'; readonly nodeId: NodeId }
  | {
      readonly type: 'session.opened';
      readonly nodeId: NodeId;
      readonly uid: string;
      readonly initiator: 'local' | 'remote';
      /** The address of the peer. */
      readonly address: string;
    }
  | {
      readonly type: 'session.closed';
      readonly nodeId: NodeId;
      readonly uid: string;
      readonly cause: SessionCause;
    }
  | {
      /** A handshake failed. Connected nodes are not affected. */
      readonly type: 'peer.refused';
      readonly direction: 'inbound' | 'outbound';
      readonly reason: ConnectReason;
      readonly address: string;
      /** The id that the peer claimed, mostly without a proof. */
      readonly nodeId: string | null;
      readonly detail: string;
      /** The configured seed that this node dialled, if the handshake was for a seed. */
      readonly seed?: string | undefined;
      /** Events of the same kind left out since the last event. */
      readonly suppressed: number;
    }
  | {
      /** A link was reset unread: too many handshakes were open, or failed from its address. */
      readonly type: 'link.reset';
      readonly host: string;
      /** Events of this type left out since the last event, for all hosts. */
      readonly suppressed: number;
    }
  | {
      /** A known node could not be reached. Reported once per outage; the node keeps trying. */
      readonly type: 'peer.unreachable';
      readonly nodeId: NodeId;
      readonly reason: 'connection_refused';
      readonly failure: ConnectReason;
    }
  /** A heartbeat is late. `peer.fresh` takes this back, and gossip never spreads it. */
  | { readonly type: 'peer.suspect'; readonly nodeId: NodeId }
  | { readonly type: 'peer.fresh'; readonly nodeId: NodeId }
  | {
      /**
       * The link to a node is broken: this node heard nothing for the silence limit, but its peers
       * still do. Only this node reports nodeDown.
       */
      readonly type: 'link.fault';
      readonly nodeId: NodeId;
      /** Connected nodes that heard from the node after this node asked. */
      readonly witnesses: readonly NodeId[];
    }
  | {
      /** A node comes and goes too often. Its nodeUp is delayed until the node stays. */
      readonly type: 'node.held';
      readonly nodeId: NodeId;
      readonly holdMs: number;
    }
  /**
   * The doubt of this node about itself, from 0 (healthy) to 8. A silent peer counts as down after
   * up to 1 + score / 4 times the silence limit.
   */
  | { readonly type: 'health.changed'; readonly score: number }
  | { readonly type: 'seed.unreachable'; readonly seed: string; readonly failure: ConnectReason }
  /** The address of a seed leads back to this node. The node stops dialling the seed. */
  | { readonly type: 'seed.self'; readonly seed: string }
  | {
      /** Two live nodes have the same id. The first keeps the id. */
      readonly type: 'name.conflict';
      readonly nodeId: NodeId;
      readonly address: string;
    }
  | {
      /** A node advertises an address at which it does not answer. */
      readonly type: 'address.unreachable';
      readonly nodeId: NodeId;
      readonly advertised: string;
      /** The address from which the node connected. */
      readonly observed: string;
      readonly failure: string;
    }
  | {
      /** An actor of this node ended, and starts again as the options of its behavior say. */
      readonly type: 'actor.restarted';
      readonly behavior: string;
      /** `Ref.number`. References to the actor keep working. */
      readonly number: number;
      /** The error at the end of the actor; undefined after a normal end. */
      readonly error: unknown;
    }
  | {
      /** An actor of this node ended with an error, and is not started again. */
      readonly type: 'actor.failed';
      readonly behavior: string;
      /** `Ref.number`. */
      readonly number: number;
      readonly error: unknown;
      /** Events for the same behavior left out since the last event. */
      readonly suppressed: number;
    }
  | {
      /**
       * An entity stands still until `retry`: its own work has thrown, or its record does not fit
       * the machine. Comes once, from the node that marks the entity in the store.
       */
      readonly type: 'entity.halted';
      /** Kind and key, like `orders/o-17`. */
      readonly entity: string;
      readonly error: unknown;
    }
  | {
      /**
       * An entity goes on, but a part of its work has failed or has to wait, and no caller hears of
       * that. `error` has the cause and the remedy.
       */
      readonly type: 'entity.troubled';
      /** Names the cause, like `NO_PLACE`, and stays the same in later releases. */
      readonly code: string;
      /** Kind and key, like `orders/o-17`; the kind alone when all its entities are meant. */
      readonly entity: string;
      readonly error: unknown;
    }
  /** Each failed attempt of a step. `entity` is kind and key, like `orders/o-17`. */
  | ({ readonly type: 'step.failed'; readonly entity: string } & FailedAttempt)
  /**
   * Entities wait for their store, or cannot use it before something is changed. Comes once, until
   * the store answers again.
   */
  | {
      readonly type: 'store.failed';
      /** `postgres`, `sqlite` or `memory`. */
      readonly store: string;
      readonly error: unknown;
    }
  /** The store answers again after `store.failed`: its entities go on. */
  | { readonly type: 'store.recovered'; readonly store: string }
  /**
   * The tables have gone back in time, as after a restore or an asynchronous fail-over. Entities go
   * on from what the store has, which may lack answered events.
   */
  | { readonly type: 'store.rewound'; readonly store: string }
  /** A message reached no actor. `cluster.actors.deadLetters$` reports each of them. */
  | DeadLetterEvent
  /** This process was paused or busy. The lost time counts against no peer. */
  | { readonly type: 'timer.late'; readonly lagMs: number }
  /** A callback or observer of the user threw. */
  | { readonly type: 'observer.failed'; readonly observer: string; readonly error: unknown }
  | { readonly type: 'warning'; readonly code: string; readonly message: string };
