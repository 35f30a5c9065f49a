/** Dials the nodes that a store lists, and remembers why each dial has failed. */
import { type ConnectReason, mostInformative } from '../../errors.ts';
import { LISTING } from '../../limits.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { longestDelayMs } from '../../node/charts/lifecycle.ts';
import { type Reached, reachFirst } from '../../node/dialling/reach.ts';
import type { RunningNode } from '../../node/node.ts';
import type { Clock, ListedNode, SocketAddress } from '../../ports.ts';

/** An entry of the store with a valid id. */
export interface Listed extends ListedNode {
  readonly id: NodeId;
  /** The node's additional IPv6 address, if it has published one. */
  readonly ipv6: SocketAddress | null;
}

export interface DialFailure {
  readonly reason: ConnectReason;
  readonly detail: string | undefined;
}

interface Attempts {
  count: number;
  nextAtMs: number;
  failure: DialFailure | null;
  /** Null while no dial is under way. */
  abort: (() => void) | null;
}

/** Calls `done` later, unless the returned function aborts the dial. */
type Dial = (done: (reached: Reached) => void) => () => void;

export class ListedDials {
  readonly #node: RunningNode;
  readonly #ended: () => void;
  /** The dial state of each wanted node, by uid. */
  readonly #attempts = new Map<string, Attempts>();

  /** `ended` is called after each dial. */
  constructor(node: RunningNode, ended: () => void) {
    this.#node = node;
    this.#ended = ended;
  }

  /** Why the last dial of this node failed. Null if it succeeded, or if none has finished yet. */
  failureOf({ uid }: ListedNode): DialFailure | null {
    return this.#attempts.get(uid)?.failure ?? null;
  }

  /**
   * Sets the nodes to dial. Dials those whose backoff has elapsed, up to `maxConcurrent` at a time,
   * and aborts the dials of all nodes that are not in `wanted`.
   */
  setTargets(wanted: readonly Listed[], maxConcurrent = Number.POSITIVE_INFINITY): void {
    const uids = new Set(wanted.map(({ uid }) => uid));
    for (const [uid, { abort }] of [...this.#attempts]) {
      if (uids.has(uid)) continue;
      this.#attempts.delete(uid);
      abort?.();
    }
    let inFlight = [...this.#attempts.values()].filter(({ abort }) => abort !== null).length;
    for (const listed of wanted) {
      const first = { count: 0, nextAtMs: Number.NEGATIVE_INFINITY, failure: null, abort: null };
      const attempts = this.#attempts.getOrInsert(listed.uid, first);
      const isDue = attempts.abort === null && this.#node.clock.now() >= attempts.nextAtMs;
      if (!isDue || inFlight >= maxConcurrent) continue;
      inFlight += 1;
      this.#dial(listed, attempts);
    }
  }

  #dial({ id, uid, ipv6 }: Listed, attempts: Attempts): void {
    const { clock, config, dialAddresses, dialling, nodes } = this.#node;
    const end = (failure: DialFailure | null) => {
      attempts.abort = null;
      attempts.failure = failure;
      attempts.nextAtMs = clock.now() + longestDelayMs(config, attempts.count);
      attempts.count += 1;
      this.#ended();
    };
    if (id === nodes.self.id) {
      attempts.abort = dialling.later(() => end({ reason: 'self', detail: undefined }));
      return;
    }
    const request = {
      expectedPeer: id,
      expectedUid: uid,
      purpose: 'join',
      // A guest closes unused links on purpose, and only an explicit call may dial those again.
      isCall: config.isGuest,
      slots: dialling.slots.again,
      isOwn: (address: SocketAddress) => dialling.isOwn(address),
    } as const;
    const byId: Dial = (done) =>
      reachFirst(dialling.reachPorts, dialAddresses.of(id, uid), request, done);
    const dial = ipv6
      ? withFallback(clock, byId, (done) => reachFirst(dialling.reachPorts, [ipv6], request, done))
      : byId;
    attempts.abort = dial((reached) => {
      const reason = mostInformative(reached.failures) ?? 'unreachable';
      end(reached.met.length > 0 ? null : { reason, detail: reached.details[0] });
    });
  }
}

/** Starts `second` shortly after `first`, because an unanswered dial takes seconds to fail. */
function withFallback(clock: Clock, first: Dial, second: Dial): Dial {
  return (done) => {
    const results: Reached[] = [];
    const abort = () => {
      clock.clearTimeout(timer);
      for (const each of aborts) each();
    };
    const ended = (reached: Reached) => {
      results.push(reached);
      if (reached.met.length === 0 && results.length < 2) return;
      abort();
      const failures = results.flatMap((each) => each.failures);
      done({ met: reached.met, failures, details: results.flatMap((each) => each.details) });
    };
    const aborts = [first(ended)];
    const timer = clock.setTimeout(() => aborts.push(second(ended)), LISTING.joiningMs);
    return abort;
  };
}
