/** The entities of one life of this node, as other nodes reach them, and the way to theirs. */
import type { ActorNode } from '../../actors/actor-node.ts';
import type { Association } from '../../actors/association/association.ts';
import type { Endpoint, EndpointHandler, LocalEndpoint } from '../../actors/endpoints/endpoints.ts';
import { NotSerializableError } from '../../errors/actors.ts';
import { BriefMap } from '../containers/brief-map.ts';
import { type OwnershipMessage, ownerMessage } from '../ownership/messages.ts';
import {
  type EntityAnswer,
  FRAME,
  type RequestFrame,
  readAnswer,
  readRequest,
  writeAnswer,
  writeRequest,
} from './frames.ts';
import { Routes } from './routes.ts';

const KIND = 'chartmesh.entities';

export interface MeshHost {
  /** Null while this node serves no entities. */
  serve(frame: RequestFrame, from: Association): Promise<EntityAnswer>;
  heard(message: unknown, from: string): void;
  nodeUp(node: string): void;
  nodeGone(node: string, isGuest: boolean): void;
  /** The owners of some shards have become known. */
  routed(): void;
  /** This life of the node is over. */
  stopped(): void;
}

interface Waiting {
  readonly number: number;
  readonly association: Association;
  readonly done: (answer: EntityAnswer | null) => void;
}

export class EntityMesh implements EndpointHandler {
  readonly kind = KIND;
  readonly routes = new Routes();
  readonly #node: ActorNode;
  readonly #host: MeshHost;
  readonly #endpoint: LocalEndpoint;
  readonly #waiting = new BriefMap<number, Waiting>();
  #last = 0;
  /** Of this node, as it has told others. */
  #life: number | null = null;

  constructor(node: ActorNode, host: MeshHost) {
    this.#node = node;
    this.#host = host;
    this.#endpoint = node.endpoints.open(this, node.loopback);
  }

  get self(): string {
    return this.#node.loopback.nodeId;
  }

  /** Resolves once the connected nodes have said which kinds they serve. */
  whenHeard(): Promise<void> {
    return this.#node.endpoints.whenHeard();
  }

  /** Tells all nodes which kinds this node serves. */
  announce(kinds: readonly string[]): void {
    this.#endpoint.announce(Buffer.from(JSON.stringify({ kinds })));
  }

  /**
   * False when the request cannot leave now. `done` gets null when no answer will come.
   *
   * @throws NotSerializableError
   */
  ask(node: string, frame: RequestFrame, done: Waiting['done']): boolean {
    const endpoint = this.routes.endpointOf(node);
    if (endpoint === undefined || endpoint.association.isClosed) return false;
    this.#last += 1;
    const number = this.#last;
    const { association } = endpoint;
    this.#waiting.set(number, { number, association, done });
    try {
      association.send(endpoint.number, writeRequest(this.#endpoint.number, number, frame), false);
      return true;
    } catch (error) {
      this.#waiting.delete(number);
      if (!(error instanceof NotSerializableError)) return false;
      // The event lies within the frame.
      const path = error.path.replace(/^\[\d+\]\.?/, '');
      throw new NotSerializableError(path, error.reason, error.hint);
    }
  }

  /** To one node, or to all others. The message may be lost. */
  say(message: OwnershipMessage, to: string | null): void {
    if (message.type === 'hello') this.#life = message.life;
    for (const node of to === null ? this.routes.nodes : [to]) {
      const endpoint = this.routes.endpointOf(node);
      if (!endpoint || node === this.self) continue;
      const isOwn = message.type === 'owner' && message.life === this.#life;
      if (isOwn && endpoint.association.isGuest) tellOwner(endpoint, message, this.self);
      else trySend(endpoint, [FRAME.ownership, 0, message]);
    }
  }

  // ---- called by the node -----------------------------------------------------------------------

  received(message: unknown, association: Association): void {
    if (!Array.isArray(message)) return;
    const [frame, number, third, fourth] = message;
    if (typeof number !== 'number') return;
    if (frame === FRAME.answer) return this.#done(number, readAnswer(message));
    if (frame === FRAME.ownership) {
      this.#host.heard(third, association.nodeId);
      const owner = typeof fourth === 'string' ? fourth : undefined;
      return this.#learn(third, association.nodeId, owner);
    }
    if (frame !== FRAME.request || typeof third !== 'number') return;
    const request = readRequest(message);
    const asker = { association, number };
    if (request) this.#serve(request, third, asker);
    else trySend(asker, writeAnswer(third, unknownRequest()));
  }

  announced(endpoint: Endpoint): void {
    const { nodeId } = endpoint.association;
    const isNew = this.routes.endpointOf(nodeId)?.association !== endpoint.association;
    this.routes.set(endpoint, kindsIn(endpoint.notice));
    if (isNew && endpoint.association.isGuest) {
      for (const [owner, shards] of this.routes.owners())
        tellOwner(endpoint, ownerMessage(0, shards), owner);
    }
    if (isNew && nodeId !== this.self) this.#host.nodeUp(nodeId);
  }

  withdrawn(endpoint: Endpoint): void {
    this.routes.delete(endpoint);
  }

  /** What waits for an answer is asked again, and both sides tell each other what they serve. */
  resync(association: Association): void {
    this.#askAgain(association);
    if (association.nodeId !== this.self) this.#host.nodeUp(association.nodeId);
  }

  nodeLost(association: Association): void {
    this.#askAgain(association);
    const { isGuest, nodeId } = association;
    if (nodeId !== this.self) this.#host.nodeGone(nodeId, isGuest);
  }

  isWaiting(association: Association): boolean {
    return this.#waiting.values().some((each) => each.association === association);
  }

  stopped(): void {
    for (const { number } of this.#waiting.values()) this.#done(number, null);
    this.#host.stopped();
  }

  // -----------------------------------------------------------------------------------------------

  #askAgain(association: Association): void {
    for (const waiting of this.#waiting.values()) {
      if (waiting.association === association) this.#done(waiting.number, null);
    }
  }

  #learn(message: unknown, from: string, named?: string): void {
    const owner = this.routes.heard(message, from, named);
    if (owner === null) return;
    for (const guest of this.routes.guests) tellOwner(guest, message, owner);
    this.#host.routed();
  }

  #serve(frame: RequestFrame, number: number, to: Pick<Endpoint, 'association' | 'number'>): void {
    this.#host.serve(frame, to.association).then(
      (answer) => reply(to, number, answer),
      (error) => reply(to, number, failedAnswer(error)),
    );
  }

  #done(number: number, answer: EntityAnswer | null): void {
    const waiting = this.#waiting.get(number);
    this.#waiting.delete(number);
    waiting?.done(answer);
  }
}

function reply(
  to: Pick<Endpoint, 'association' | 'number'>,
  number: number,
  answer: EntityAnswer,
): void {
  if (trySend(to, writeAnswer(number, answer)) || answer.type === 'moved') return;
  // An answer that cannot be sent: the asker hears why, and does not wait for its time limit.
  const error = new Error('the answer holds a value that cannot be sent, or is too large');
  const failure = { type: 'failed', reason: 'not_storable', delivered: 'yes', error } as const;
  trySend(to, writeAnswer(number, failure));
}

function unknownRequest(): EntityAnswer {
  const error = new Error('the node does not know this request: its release may be older');
  return { type: 'failed', reason: 'not_served', delivered: 'no', error };
}

/** Nothing is known of the request after an error that nobody expects; the asker hears of it. */
function failedAnswer(error: unknown): EntityAnswer {
  return { type: 'failed', reason: 'unreadable', delivered: 'maybe', error };
}

/** A guest may have no link to the owner, and then does not know its life. */
function tellOwner(guest: Endpoint, message: unknown, owner: string): void {
  trySend(guest, [FRAME.ownership, 0, message, owner]);
}

function trySend(
  { association, number }: Pick<Endpoint, 'association' | 'number'>,
  wire: readonly unknown[],
): boolean {
  if (association.isClosed) return false;
  try {
    association.send(number, wire, false);
    return true;
  } catch {
    return false;
  }
}

function kindsIn(notice: Uint8Array): readonly string[] {
  try {
    const { kinds } = JSON.parse(Buffer.from(notice).toString());
    return Array.isArray(kinds) ? kinds.filter((kind) => typeof kind === 'string') : [];
  } catch {
    return [];
  }
}
