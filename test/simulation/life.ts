/** Observes the actors of a node, at the boundary between them and its sessions. */
import { ActorNode } from '../../src/actors/actor-node.ts';
import { Actors } from '../../src/actors/actors.ts';
import type { Association } from '../../src/actors/association/association.ts';
import type { NodeId } from '../../src/membership/node-id.ts';
import type { DataPlane, DataPlaneHost } from '../../src/node/session/data-plane.ts';
import type { Session } from '../../src/node/session/session.ts';

export interface LifeListener {
  /** A message arrived over an association, or an association was opened. */
  heard(life: Life, line: Association): void;
  /** This node considers the run of a peer ended. */
  lost(life: Life, line: Association): void;
  /** The node has ended its actors. */
  stopped(life: Life): void;
}

/** One run of a node, from its start to its stop. */
export class Life {
  readonly id: NodeId;
  readonly uid: string;
  readonly index: number;
  isOver = false;
  /** The latest association with each node, including itself. */
  readonly lines = new Map<NodeId, Association>();
  /** The runs of peers that this run considers ended. */
  readonly lostUids = new Set<string>();
  readonly #host: DataPlaneHost;
  readonly #movedAtMs = new Map<NodeId, number>();

  constructor(host: DataPlaneHost, own: Association, index: number) {
    this.#host = host;
    this.id = host.self.id;
    this.uid = host.self.uid;
    this.index = index;
    this.lines.set(this.id, own);
  }

  get limits() {
    return this.#host.limits;
  }

  /** The number of running actors, as the node counts them. */
  get actorCount(): number {
    return this.#host.ports.counters.get('processes');
  }

  now(): number {
    return this.#host.ports.clock.now();
  }

  /** The link to that node was replaced or lost. */
  moved(line: Association): void {
    this.lines.set(line.nodeId, line);
    this.#movedAtMs.set(line.nodeId, this.now());
  }

  movedAtMs(nodeId: NodeId): number {
    return this.#movedAtMs.get(nodeId) ?? Number.NEGATIVE_INFINITY;
  }
}

/** The actors of one process. */
export class WatchedActors extends Actors {
  /** The current run, or the last one. */
  life: Life | null = null;
  readonly #index: number;
  readonly #listener: LifeListener;

  constructor(index: number, listener: LifeListener) {
    super();
    this.#index = index;
    this.#listener = listener;
  }

  override begin(host: DataPlaneHost): DataPlane {
    const plane = super.begin(host);
    if (!(plane instanceof ActorNode)) throw new Error('there is nothing to be watched');
    this.life = new Life(host, plane.loopback, this.#index);
    watchOwn(plane.loopback, this.life, this.#listener);
    return new WatchedPlane(plane, this.life, this.#listener);
  }
}

/** Observes the messages of a node to itself, which do not pass through a session. */
function watchOwn(own: Association, life: Life, listener: LifeListener): void {
  const receive = own.receive.bind(own);
  own.receive = (body) => {
    const fault = receive(body);
    listener.heard(life, own);
    return fault;
  };
}

class WatchedPlane implements DataPlane {
  readonly #node: ActorNode;
  readonly #life: Life;
  readonly #listener: LifeListener;

  constructor(node: ActorNode, life: Life, listener: LifeListener) {
    this.#node = node;
    this.#life = life;
    this.#listener = listener;
  }

  get foreign() {
    return this.#node.foreign;
  }

  get topicPublisher() {
    return this.#node.topicPublisher;
  }

  get drain() {
    return this.#node.drain;
  }

  whenNamesKnown(peer: NodeId, timeoutMs: number, done: (hasTimedOut: boolean) => void): void {
    this.#node.whenNamesKnown(peer, timeoutMs, done);
  }

  opened(session: Session): void {
    const { peerId } = session;
    this.#watch(peerId, () => this.#node.opened(session));
    const line = this.#node.association(peerId);
    if (line) this.#life.moved(line);
    const { receiver } = session;
    session.receiver = receiver && {
      received: (from, body) => {
        const fault = receiver.received(from, body);
        this.#heard(peerId);
        return fault;
      },
      over: (from) => {
        this.#watch(peerId, () => receiver.over(from));
        this.#heard(peerId);
      },
    };
    this.#heard(peerId);
  }

  gone(session: Session): void {
    this.#watch(session.peerId, () => this.#node.gone(session));
  }

  turnedAway(session: Session): void {
    this.#node.turnedAway(session);
  }

  /** Reports the association that ends during the call, if any. */
  #watch(peerId: NodeId, call: () => void): void {
    const line = this.#node.association(peerId);
    call();
    if (!line || this.#node.association(peerId) === line) return;
    this.#life.moved(line);
    this.#life.lostUids.add(line.uid);
    this.#listener.lost(this.#life, line);
  }

  stop(): void {
    this.#node.stop();
    this.#life.isOver = true;
    this.#listener.stopped(this.#life);
  }

  #heard(peerId: NodeId): void {
    const line = this.#node.association(peerId);
    if (line) this.#listener.heard(this.#life, line);
  }
}
