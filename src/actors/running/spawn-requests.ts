/** Spawns actors on any node. A new actor ends if its spawner has given up the request. */
import { AskError, isSpawnReason, NotSerializableError, SpawnError } from '../../errors/actors.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { isActorNumber } from '../association/actor-table.ts';
import type { AskOptions, Association } from '../association/association.ts';
import {
  NodePart,
  type PartHost,
  type SendHandlers,
  type SystemPart,
} from '../association/system.ts';
import { Ref, type RefHost } from '../refs/ref.ts';

export interface Spawned {
  readonly name: string;
  readonly input: unknown;
  readonly id: string | undefined;
}

/**
 * The spawn requests to one run of a node. They are kept when the connection is lost, since that
 * run may reconnect.
 */
interface NodeRequests {
  readonly uid: string;
  /** Tokens of requests without an answer. */
  readonly open: Set<number>;
  /** Tokens of requests that this node has given up, until the peer confirms with `dropped`. */
  readonly dropped: Set<number>;
}

interface SpawnRequestsHost extends Pick<PartHost, 'retryQueue'> {
  readonly refHost: RefHost;
}

export class SpawnRequests extends NodePart<SpawnRequestsHost> implements SystemPart {
  /** The requests to the latest run of each node. */
  readonly #byNode = new Map<NodeId, NodeRequests>();
  #lastToken = 0;

  readonly sends = {
    dropped: ([token], association) => {
      if (typeof token === 'number') this.#requestsTo(association)?.dropped.delete(token);
    },
  } satisfies SendHandlers;

  /** Rejects with SpawnError, NotSerializableError or OverloadedError. */
  async spawn<TMessage>(
    association: Association,
    { name, input, id }: Spawned,
    options?: AskOptions,
  ): Promise<Ref<TMessage>> {
    this.#lastToken += 1;
    const token = this.#lastToken;
    const requests = this.#requestsTo(association);
    requests?.open.add(token);
    const { refHost, retryQueue } = this.node;
    const { nodeId, uid } = association;
    try {
      const answer = await association.askSystem(['spawn', token, name, input, id], options);
      const [outcome, detail]: readonly unknown[] = Array.isArray(answer) ? answer : [];
      if (outcome === 'unknown_behavior' || outcome === 'full')
        throw new SpawnError(nodeId, name, outcome);
      if (outcome !== 'started' || !isActorNumber(detail))
        throw new SpawnError(nodeId, name, 'failed', { cause: detail });
      retryQueue.sendToSystem(association, ['keep', token]);
      return new Ref(refHost, nodeId, uid, detail);
    } catch (error) {
      if (error instanceof NotSerializableError) {
        // The path of the fault begins with the position of the input in the message `spawn`.
        const path = error.path.replace(/^\[3\]/, 'input');
        throw new NotSerializableError(path, error.reason, error.hint);
      }
      if (!(error instanceof AskError)) throw error;
      // The actor may have started, or may still start.
      if (requests?.open.has(token)) requests.dropped.add(token);
      retryQueue.sendToSystem(association, ['drop', token]);
      const reason = isSpawnReason(error.reason) ? error.reason : 'failed';
      throw new SpawnError(nodeId, name, reason, { cause: error.cause ?? error });
    } finally {
      requests?.open.delete(token);
    }
  }

  met({ nodeId, uid }: Association): void {
    if (this.#byNode.get(nodeId)?.uid === uid) return;
    this.#byNode.set(nodeId, { uid, open: new Set(), dropped: new Set() });
  }

  resync(association: Association): void {
    const { open, dropped } = this.#requestsTo(association) ?? { open: [], dropped: [] };
    for (const token of dropped) this.node.retryQueue.sendToSystem(association, ['drop', token]);
    this.node.retryQueue.sendToSystem(association, ['keepOthers', this.#lastToken, ...open]);
  }

  /** Keeps the cancelled requests: the peer may not have noticed the loss, and may still spawn. */
  lost(association: Association): void {
    const requests = this.#requestsTo(association);
    if (requests === undefined) return;
    for (const token of requests.open) requests.dropped.add(token);
    requests.open.clear();
    if (requests.dropped.size === 0) this.#byNode.delete(association.nodeId);
  }

  stopped(): void {
    this.#byNode.clear();
  }

  #requestsTo({ nodeId, uid }: Association): NodeRequests | undefined {
    const requests = this.#byNode.get(nodeId);
    return requests?.uid === uid ? requests : undefined;
  }
}
