import type { ActorNode } from '../../../actors/actor-node.ts';
import type { Association } from '../../../actors/association/association.ts';
import type {
  Endpoint,
  EndpointHandler,
  LocalEndpoint,
} from '../../../actors/endpoints/endpoints.ts';
import { SHARDING } from '../../../limits/sharding.ts';
import { Pieces } from '../../../wire/framing/pieces.ts';
import type { OnAnswer, ShardSubscriber } from '../../transport/carrier.ts';
import { ANSWER, KIND, REQUEST, readFailed, readRequest, type Wire } from './frames.ts';
import { IncomingRequests } from './incoming-requests.ts';
import { readNotice, writeNotice } from './notice.ts';
import { OutgoingRequests } from './outgoing-requests.ts';
import { ServiceDirectory } from './service-directory.ts';

/** Bytes of a message that are reserved for everything but the data: headers, type and numbers. */
const OVERHEAD_BYTES = 16_384;

/** The endpoint of a mesh transport during one run of its node. */
export class MeshEndpoint implements EndpointHandler {
  readonly kind: string;
  readonly outgoing: OutgoingRequests;
  readonly services: ServiceDirectory;
  readonly #node: ActorNode;
  readonly #incoming: IncomingRequests;
  readonly #endpoint: LocalEndpoint;
  readonly #pieces = new Map<Association, Pieces>();
  readonly #ended: () => void;
  /** Resolves once the first announcements have arrived, and the buffered requests are released. */
  readonly #othersKnown: Promise<void>;
  #announced: Promise<void> | null = null;

  /** `ended` is called when the run of the node is over. */
  constructor(name: string, node: ActorNode, answered: OnAnswer, ended: () => void) {
    const { clock } = node.ports;
    const { maxMessageBytes } = node.limits;
    const maxBytes = Math.max(maxMessageBytes - OVERHEAD_BYTES, maxMessageBytes / 2);
    this.kind = name;
    this.#node = node;
    this.#ended = ended;
    this.outgoing = new OutgoingRequests(clock, maxBytes, answered);
    this.#incoming = new IncomingRequests(maxBytes);
    this.services = new ServiceDirectory(node.loopback.nodeId, clock, () => void this.#announce());
    this.#endpoint = node.endpoints.open(this, node.loopback);
    this.outgoing.from = this.#endpoint.number;
    this.#othersKnown = node.endpoints.whenAnnounced().then(() => this.outgoing.endpointsKnown());
  }

  /** Resolves once every connected node knows the subscription. */
  async subscribe(shard: number, subscriber: ShardSubscriber): Promise<() => Promise<void>> {
    this.#incoming.add(shard, subscriber);
    // An early `unsubscribe` must not wait for the announcement.
    await Promise.race([this.#announce(), subscriber.ended]);
    return () => {
      this.#incoming.delete(shard, subscriber);
      return this.#announce();
    };
  }

  /** Resolves once the announcements of all connected nodes have arrived. */
  whenAnnounced(): Promise<void> {
    return this.#node.endpoints.whenAnnounced();
  }

  async close(): Promise<void> {
    await this.#othersKnown;
    await this.#endpoint.close();
  }

  // ---- called by the node ---------------------------------------------------------------------

  received(message: unknown, association: Association): void {
    if (!Array.isArray(message)) return;
    const wire: Wire = message;
    // Destructuring an array would create an iterator for each message.
    const kind = wire[0];
    const number = wire[1];
    const exchange = wire[2];
    if (typeof number !== 'number') return;
    switch (kind) {
      case KIND.request: {
        const data = this.#dataOf(wire[REQUEST.ahead], wire[REQUEST.data], association);
        const frame = data && readRequest(wire, data);
        return frame ? this.#incoming.take(frame, number, association) : undefined;
      }
      case KIND.answer: {
        const data = this.#dataOf(wire[ANSWER.ahead], wire[ANSWER.data], association);
        return data ? this.outgoing.answered(number, { data }, association) : undefined;
      }
      case KIND.failure:
        return this.outgoing.answered(number, readFailed(wire), association);
      case KIND.cancel:
        if (typeof exchange === 'number') this.#incoming.cancel(exchange, number, association);
        return;
      case KIND.piece:
        if (exchange instanceof Uint8Array) this.#piecesOf(association).add(number, exchange);
    }
  }

  announced(endpoint: Endpoint): void {
    const { shards, services, extras } = readNotice(endpoint.notice);
    this.outgoing.setShards(endpoint, new Set(shards), extras);
    this.services.set(endpoint, services);
  }

  withdrawn(endpoint: Endpoint): void {
    this.outgoing.setShards(endpoint, new Set());
    this.#incoming.withdrawn(endpoint.number, endpoint.association);
    this.services.set(endpoint, []);
  }

  nodeLost(association: Association): void {
    this.#pieces.delete(association);
    this.outgoing.lost(association);
    this.#incoming.lost(association);
  }

  isWaiting(association: Association): boolean {
    return this.outgoing.isWaiting(association);
  }

  stopped(): void {
    this.#ended();
    this.outgoing.over();
    this.#incoming.over();
    this.services.over();
  }

  // ---------------------------------------------------------------------------------------------

  /** Announces this endpoint's shards and services, once for all changes of this tick. */
  #announce(): Promise<void> {
    this.#announced ??= new Promise((resolve) => {
      this.#node.ports.clock.endOfTurn(() => {
        this.#announced = null;
        const { shards } = this.#incoming;
        this.#endpoint.announce(
          writeNotice({ shards, services: this.services.ownServices, extras: true }),
        );
        resolve(this.#node.endpoints.whenKnown());
      });
    });
    return this.#announced;
  }

  /** Joins the last or only piece with the bytes sent ahead. Null without valid data. */
  #dataOf(ahead: unknown, last: unknown, association: Association): Uint8Array | null {
    if (!(last instanceof Uint8Array) || typeof ahead !== 'number') return null;
    return ahead === 0 ? last : this.#piecesOf(association).end(ahead, last);
  }

  #piecesOf(association: Association): Pieces {
    const pieces = this.#pieces.get(association) ?? new Pieces(SHARDING.maxPayloadBytes);
    this.#pieces.set(association, pieces);
    return pieces;
  }
}
