import type { LocalCluster, NodeId } from 'chartmesh';
import { auditTime, Subject } from 'rxjs';

type Message<T> =
  | { type: 'joined'; id: number; visitor: T }
  | { type: 'left'; id: number }
  | { type: 'request'; to: NodeId }
  | { type: 'list'; entries: [number, T][]; isFirst: boolean; isLast: boolean };

const CHUNK_LENGTH = 500;

/** Tracks the visitors of all nodes. Call it once, after `start`. */
export function createPresence<T>(cluster: LocalCluster) {
  const self = cluster.getLocalNodeId();
  const topic = cluster.topic<Message<T> & { from: NodeId }>('presence');
  const own = new Map<number, T>();
  const peers = new Map<NodeId, { visitors: Map<number, T>; chunks: [number, T][][] }>();
  const changes = new Subject<void>();
  const requests = new Subject<void>();
  let lastId = 0;

  function publish(message: Message<T>): void {
    if (cluster.getStatus() === 'running') topic.publish({ ...message, from: self });
  }

  // Every node receives the list, so one list answers all requests of an interval.
  requests.pipe(auditTime(250)).subscribe(() => {
    const all = [...own];
    for (let at = 0; at <= all.length; at += CHUNK_LENGTH) {
      const entries = all.slice(at, at + CHUNK_LENGTH);
      publish({ type: 'list', entries, isFirst: at === 0, isLast: entries.length < CHUNK_LENGTH });
    }
  });

  function exchangeLists(node: NodeId): void {
    publish({ type: 'request', to: node });
    requests.next(); // This node may have missed that node's request.
  }

  topic.gaps$.subscribe((node) => peers.has(node) && exchangeLists(node));

  topic.messages$.subscribe((message) => {
    const peer = peers.get(message.from);
    if (!peer) return;
    if (message.type === 'request') {
      if (message.to === self) requests.next();
      return;
    }
    if (message.type === 'joined') peer.visitors.set(message.id, message.visitor);
    else if (message.type === 'left') peer.visitors.delete(message.id);
    else {
      if (message.isFirst) peer.chunks = [];
      peer.chunks.push(message.entries);
      if (!message.isLast) return;
      peer.visitors = new Map(peer.chunks.splice(0).flat());
    }
    changes.next();
  });

  cluster.connectedNodes$.subscribe((nodes) => {
    const connected = nodes.map(({ id }) => id);
    for (const node of peers.keys()) if (!connected.includes(node)) peers.delete(node);
    for (const node of connected.filter((id) => !peers.has(id))) {
      peers.set(node, { visitors: new Map(), chunks: [] });
      exchangeLists(node);
    }
    changes.next();
  });

  return {
    changes$: changes.asObservable(),
    visitors(): T[] {
      const remote = [...peers.values()].flatMap(({ visitors }) => [...visitors.values()]);
      return [...own.values(), ...remote];
    },
    /** Adds a visitor of this node, and returns the function that removes it. */
    join(visitor: T): () => void {
      const id = ++lastId;
      publish({ type: 'joined', id, visitor });
      own.set(id, visitor);
      changes.next();
      return () => {
        publish({ type: 'left', id });
        own.delete(id);
        changes.next();
      };
    },
  };
}
