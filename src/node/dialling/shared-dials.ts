/**
 * Shares one dial among all callers that want the same address at the same time.
 *
 * A node that is also a seed is dialled by two charts: its peer chart and the seed chart. Without
 * sharing, each peer would dial it twice after an outage, just when it is busiest.
 */
import { formatAddress } from '../../membership/address.ts';
import { isExpected } from '../../membership/admission.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { BaseParts } from '../charts/base-parts.ts';
import { Part } from '../charts/part.ts';
import type { DialRequest, DialResult } from '../handshake/dialer.ts';
import type { Dial } from './reach.ts';

type Parts = Pick<BaseParts, 'clock' | 'sessions'> & { readonly dial: Dial };

/** Gets the result of the shared dial, or null if the dial was given up. */
type Waiter = (result: DialResult | null) => void;

export class SharedDials extends Part<Parts> {
  /** The dials in progress, by address and dialled name, since a session remembers that name. */
  readonly #underWay = new Map<string, Set<Waiter>>();

  /** Calls `done` once, asynchronously. The returned function aborts for this caller only. */
  dial(request: DialRequest, done: (result: DialResult) => void): () => void {
    const key = `${formatAddress(request.endpoint)} ${request.dialled}`;
    const waiters = this.#underWay.get(key);
    return waiters ? this.#join(waiters, request, done) : this.#begin(key, request, done);
  }

  #begin(key: string, request: DialRequest, done: (result: DialResult) => void): () => void {
    const waiters = new Set<Waiter>();
    this.#underWay.set(key, waiters);
    let isOver = false;
    const end = (result: DialResult | null) => {
      isOver = true;
      this.#underWay.delete(key);
      if (result) done(result);
      for (const waiter of waiters) {
        waiters.delete(waiter);
        waiter(result ?? this.#otherwise(request));
      }
    };
    const abort = this.parts.dial(request, end);
    return () => {
      if (isOver) return;
      abort();
      end(null);
    };
  }

  #join(
    waiters: Set<Waiter>,
    request: DialRequest,
    done: (result: DialResult) => void,
  ): () => void {
    // A waiting caller needs no slot of its own.
    request.yielded?.();
    const { clock } = this.parts;
    let abort = () => {};
    // Deferred, because a stopping node aborts its dials one by one, and must not start a new one.
    const waiter: Waiter = (result) => {
      const timer = clock.setTimeout(() => {
        if (result !== null && isAnswer(result, request)) done(result);
        else abort = this.dial(request, done);
      }, 0);
      abort = () => clock.clearTimeout(timer);
    };
    waiters.add(waiter);
    return () => {
      waiters.delete(waiter);
      abort();
    };
  }

  /** The result for the waiters of a dial that was aborted because the peer connected first. */
  #otherwise({ expectedPeer }: DialRequest): DialResult | null {
    const peer = this.parts.sessions.with(expectedPeer as NodeId)?.peerId;
    if (!peer) return null;
    const detail = 'a session with this node exists';
    return { ok: false, failure: 'already_connected', detail, peer };
  }
}

/** Whether the result of a shared dial also holds for a caller that may expect another node. */
function isAnswer(result: DialResult, { expectedPeer }: DialRequest): boolean {
  if (result.ok || result.failure === 'already_connected') {
    return result.peer !== null && isExpected(result.peer, expectedPeer);
  }
  return ['refused', 'unreachable', 'timeout', 'busy'].includes(result.failure);
}
