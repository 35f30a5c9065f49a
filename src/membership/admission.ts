/**
 * Decides whether the accepting side of a handshake admits an authenticated peer. If several runs
 * (process starts) use one node id, the id belongs to the latest, unless an earlier run still has a
 * live session.
 */
import type { Seed } from './address.ts';
import type { NodeId } from './node-id.ts';
import type { RunIdentity, ViewEntry } from './view.ts';

export type Refusal = 'stale' | 'leaving' | 'wrongPeer' | 'nameConflict' | 'busy';

export type AdmissionVerdict =
  | { readonly kind: 'accept' }
  | {
      readonly kind: 'refuse';
      readonly status: Refusal;
      /** For `stale`: the incarnation which the peer must exceed. Otherwise 0. */
      readonly knownIncarnation: number;
    }
  | {
      readonly kind: 'challenge';
      /**
       * The refusal to send if the existing session is still alive. Otherwise the peer replaces it.
       */
      readonly ifAlive: 'duplicate' | 'nameConflict';
    };

export interface AdmissionInput {
  readonly self: Pick<RunIdentity, 'id'>;
  readonly leaving: boolean;
  /** Whether the view has room for one more node. */
  readonly hasRoom: boolean;
  /** The wanted node: a full id, `name@` for any node of this name, or '' for any node. */
  readonly expectedPeer: string;
  readonly peer: RunIdentity;
  /** The entry of the view for the id of the peer. */
  readonly known: ViewEntry | undefined;
  /** The run of the open session with the id of the peer, if there is one. */
  readonly sessionUid: string | null;
}

export function admit(input: AdmissionInput): AdmissionVerdict {
  if (input.leaving) return refuse('leaving');
  if (!isExpected(input.self.id, input.expectedPeer)) return refuse('wrongPeer');
  // The handshake has already ruled out that this node has dialled itself, so another process is
  // using this node's id.
  if (input.peer.id === input.self.id) return refuse('nameConflict');
  if (!input.hasRoom) return refuse('busy');
  return input.sessionUid === null
    ? admitNew(input.peer, input.known)
    : admitBeside(input.peer, input.sessionUid, input.known);
}

/** Compares a named seed by name only, since its host may be an alias. */
export function isExpected(selfId: NodeId, expectedPeer: string): boolean {
  if (expectedPeer === '' || expectedPeer === selfId) return true;
  return expectedPeer.endsWith('@') && selfId.startsWith(expectedPeer);
}

/** The peer expected at a seed: any node, or any node of this name. */
export function expectedAt({ name }: Seed): string {
  return name === null ? '' : `${name}@`;
}

/** Whether the dialer does not know yet which node answers, as for a seed or a call by address. */
export function isIntroduction(expectedPeer: string): boolean {
  return expectedPeer === '' || expectedPeer.endsWith('@');
}

/**
 * Decides about a peer whose id has no open session. Only a run that is outdated or has left is
 * refused.
 */
function admitNew(peer: RunIdentity, known: ViewEntry | undefined): AdmissionVerdict {
  if (known === undefined || known.incarnation < peer.incarnation) return { kind: 'accept' };
  // The same run is admitted even if the view lists it as `down`. This node's `hello` message then
  // makes the peer raise its incarnation, which refutes that entry.
  const isSameRun = known.uid === peer.uid;
  return isSameRun && known.state !== 'left'
    ? { kind: 'accept' }
    : refuse('stale', known.incarnation);
}

/**
 * Decides about a peer whose id already has an open session. That session keeps the id as long as
 * its own peer is alive.
 */
function admitBeside(
  peer: RunIdentity,
  sessionUid: string,
  known: ViewEntry | undefined,
): AdmissionVerdict {
  if (sessionUid === peer.uid) return { kind: 'challenge', ifAlive: 'duplicate' };
  if (known !== undefined && peer.incarnation < known.incarnation) {
    return refuse('stale', known.incarnation);
  }
  return { kind: 'challenge', ifAlive: 'nameConflict' };
}

function refuse(status: Refusal, knownIncarnation = 0): AdmissionVerdict {
  return { kind: 'refuse', status, knownIncarnation };
}
