/** Dials the nodes that a store lists, and remembers why each dial has failed. */
import { type ConnectReason, mostInformative } from '../../errors.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { longestDelayMs } from '../../node/charts/lifecycle.ts';
import { reachFirst } from '../../node/dialling/reach.ts';
import type { RunningNode } from '../../node/node.ts';
import type { ListedNode, SocketAddress } from '../../ports.ts';

/** An entry of the store with a valid id. */
export interface Listed extends ListedNode {
  readonly id: NodeId;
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

export class ListedDials {
  readonly #node: RunningNode;
  readonly #ended: () => void;
  /** By the uid of the node. */
  readonly #attempts = new Map<string, Attempts>();

  /** `ended` is called after each dial. */
  constructor(node: RunningNode, ended: () => void) {
    this.#node = node;
    this.#ended = ended;
  }

  /** Of the last dial. Null before its end. */
  failureOf({ uid }: ListedNode): DialFailure | null {
    return this.#attempts.get(uid)?.failure ?? null;
  }

  /** Dials those whose turn has come, up to `atOnce` at a time, and forgets all other nodes. */
  want(wanted: readonly Listed[], atOnce = Number.POSITIVE_INFINITY): void {
    const uids = new Set(wanted.map(({ uid }) => uid));
    for (const [uid, { abort }] of [...this.#attempts]) {
      if (uids.has(uid)) continue;
      this.#attempts.delete(uid);
      abort?.();
    }
    let underWay = [...this.#attempts.values()].filter(({ abort }) => abort !== null).length;
    for (const listed of wanted) {
      const first = { count: 0, nextAtMs: Number.NEGATIVE_INFINITY, failure: null, abort: null };
      const attempts = this.#attempts.get(listed.uid) ?? first;
      this.#attempts.set(listed.uid, attempts);
      const isDue = attempts.abort === null && this.#node.clock.now() >= attempts.nextAtMs;
      if (!isDue || underWay >= atOnce) continue;
      underWay += 1;
      this.#dial(listed, attempts);
    }
  }

  #dial({ id, uid }: Listed, attempts: Attempts): void {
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
      // A guest hangs up on nodes that it does not need, and may need them again.
      isCall: config.isGuest,
      slots: dialling.slots.again,
      isOwn: (address: SocketAddress) => dialling.isOwn(address),
    } as const;
    attempts.abort = reachFirst(dialling.reachPorts, dialAddresses.of(id), request, (reached) => {
      const reason = mostInformative(reached.failures) ?? 'unreachable';
      end(reached.met.length > 0 ? null : { reason, detail: reached.details[0] });
    });
  }
}
