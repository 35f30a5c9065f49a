/**
 * Endpoints receive the messages of the layers above the actors. Each endpoint publishes a notice:
 * opaque bytes that are replicated to all connected nodes. To announce an endpoint is to send its
 * current notice. Unlike an actor, an endpoint has no reference. It ends when its owner closes it,
 * or with this run of the node.
 *
 * A guest (a client that is not a member of the cluster) receives the endpoints of all nodes from a
 * single node, its home node.
 */

import { kept } from '../../codec/byte-strings.ts';
import type { Subject } from '../../load/fair-lane.ts';
import type { Timer } from '../../ports.ts';
import { doneWithin } from '../../support/timers.ts';
import { Pieces } from '../../wire/framing/pieces.ts';
import { isActorNumber, type LocalActor, type Precedence } from '../association/actor-table.ts';
import type { Association } from '../association/association.ts';
import type { ReplyTo } from '../association/reply-to.ts';
import {
  type AskHandlers,
  NodePart,
  type PartHost,
  type SendHandlers,
  type SystemPart,
} from '../association/system.ts';
import { isActorName } from '../names/entry.ts';
import { type Announcement, Announcements } from './announcements.ts';

/** The most endpoints that this node records for each other node. Further endpoints are ignored. */
const MAX_ENDPOINTS = 1_000;
/**
 * The size limit of one notice. It is enough for the largest table of shard owners, however the
 * shards are distributed.
 */
const MAX_NOTICE_BYTES = 1_048_576;
/** The limit for the notices of all endpoints of one node together. */
const MAX_NOTICES_BYTES = 8 * MAX_NOTICE_BYTES;
/** The longest wait for a confirmation from all nodes. */
const KNOWN_WITHIN_MS = 2_000;

/** An endpoint of any node, as this node knows it. */
export interface Endpoint extends Announcement {
  readonly association: Association;
  readonly number: number;
}

/** Handles the messages of an endpoint. The methods must not throw. */
export interface EndpointHandler {
  /** Endpoints of the same kind are notified of each other. */
  readonly kind: string;
  /** Whether it is about to announce that it serves shards. */
  readonly isJoining?: boolean;
  received(message: unknown, from: Association): void;
  precedenceOf?(message: unknown): Precedence;
  subjectOf?(message: unknown): Subject | undefined;
  /** Whether the senders of one-way messages should pause. */
  isBackedUp?(): boolean;
  /** An endpoint of any node has a new notice. */
  announced(endpoint: Endpoint): void;
  withdrawn(endpoint: Endpoint): void;
  /** Called when a node without a link to this one has learned of this endpoint from a peer. */
  missed?(): void;
  /** Called when messages from and to the node may have been lost with a replaced link. */
  resync?(association: Association): void;
  /**
   * Called when a run of a node has ended, after `withdrawn` for its endpoints. A guest also gets
   * this call when it only loses the link.
   */
  nodeLost(association: Association): void;
  /** Whether the handler awaits a reply from the node, so that a guest must keep the link. */
  isWaiting?(association: Association): boolean;
  /** Called when this node stops. */
  stopped(): void;
}

export interface LocalEndpoint {
  readonly number: number;
  /** Publishes a new notice to all nodes. Callers should batch the changes of one tick. */
  announce(notice: Uint8Array): void;
  /**
   * Withdraws the endpoint. Until all nodes know, the handler still gets messages and refuses them.
   * Resolves once all nodes know; later messages are lost.
   */
  close(): Promise<void>;
}

interface EndpointsHost extends Pick<PartHost, 'self' | 'ports' | 'table' | 'limits'> {
  readonly isGuest: boolean;
}

export class Endpoints extends NodePart<EndpointsHost> implements SystemPart {
  readonly #handlers = new Map<number, EndpointHandler>();
  readonly #announced = new Map<number, Announcement>();
  /** The endpoints of all nodes, this one included, by association and number. */
  readonly #known = new Map<Association, Map<number, Endpoint>>();
  readonly #announcements = new Map<Association, Announcements>();
  readonly #incoming = new Map<Association, Pieces>();
  /** The timers that remove closed endpoints from the actor table. */
  readonly #closed = new Set<Timer>();
  #isStopped = false;
  /** Called for each endpoint of any node that is new, has changed or is gone. */
  onChange: (endpoint: Endpoint, isPresent: boolean) => void = () => {};
  /** Calls back once all endpoints were sent to a guest. Returns a function to cancel that. */
  whenSynced: (guest: Association, done: () => void) => () => void = (_, done) => {
    done();
    return () => {};
  };

  readonly sends = {
    'station.piece': ([at, piece], from) => {
      if (typeof at === 'number' && piece instanceof Uint8Array)
        this.#piecesFrom(from).add(at, piece);
    },
    station: (fields, from) => void this.#receiveAnnouncement(fields, from),
    'station.gone': ([number], from) => {
      if (typeof number === 'number') this.#withdraw(from, number);
    },
    'station.only': (numbers, from) => this.#withdrawOthers(from, new Set(numbers)),
    'station.missed': ([kind], from) => {
      if (!from.isGuest) for (const handler of this.#ofKind(kind)) handler.missed?.();
    },
  } satisfies SendHandlers;

  readonly asks = {
    station: (fields, replyTo, from) => {
      if (this.#receiveAnnouncement(fields, from)) replyTo.send(true);
      // A chunk is missing. The sender will retry the whole notice.
      else replyTo.fail('busy', 'no');
    },
    'station.gone': (fields, replyTo, from) => {
      this.sends['station.gone'](fields, from);
      replyTo.send(true);
    },
    'station.only': (fields, replyTo, from) => {
      this.sends['station.only'](fields, from);
      replyTo.send(true);
    },
    'station.all': (_, replyTo, from) => {
      if (from.isGuest) return replyTo.hold(this.whenSynced(from, () => replyTo.send(true)));
      this.#replyWhenKnown(from, replyTo, () => true);
    },
    'station.joining': ([kind], replyTo, from) =>
      this.#replyWhenKnown(from, replyTo, () => this.#ofKind(kind).some((each) => each.isJoining)),
    'station.others': ([kind, ...known], replyTo, from) => {
      if (from.isGuest || !isActorName(kind)) return replyTo.fail('failed', 'no');
      const skipped = new Set([...known, from.nodeId, this.node.self.id]);
      const others = [...this.#known]
        .filter(([{ nodeId, isGuest }]) => !isGuest && !skipped.has(nodeId))
        .flatMap(([, endpoints]) => [...endpoints.values()].filter((each) => each.kind === kind));
      for (const { association } of others) {
        if (!association.outbox?.isBusy) association.sendToSystem(['station.missed', kind]);
      }
      replyTo.send(others.map(({ association, notice }) => [association.nodeId, notice] as const));
    },
  } satisfies AskHandlers;

  met(association: Association): void {
    this.#known.set(association, new Map());
    const isOwn = association.nodeId === this.node.self.id;
    // Do not announce to or from a guest here. A guest gets the endpoints of all nodes from its
    // home node, and announces its own endpoints when it opens a link.
    if (!isOwn && !association.isGuest && !this.node.isGuest) this.announceTo(association);
  }

  /** Announces the local endpoints to a node, from now on. */
  announceTo(association: Association): void {
    const announcements = new Announcements(association, this.node, this.#announced);
    this.#announcements.set(association, announcements);
    announcements.flush();
  }

  resync(association: Association): void {
    this.#announcements.get(association)?.resendAll();
    for (const handler of [...this.#handlers.values()]) handler.resync?.(association);
  }

  lost(association: Association): void {
    this.#withdrawOthers(association, new Set());
    this.#known.delete(association);
    this.unlinked(association);
  }

  needs(association: Association): boolean {
    return [...this.#handlers.values()].some((handler) => handler.isWaiting?.(association));
  }

  /** Keeps the node's endpoints, because a guest receives them from its home node. */
  unlinked(association: Association): void {
    this.#announcements.get(association)?.close();
    this.#announcements.delete(association);
    this.#incoming.delete(association);
    for (const handler of [...this.#handlers.values()]) handler.nodeLost(association);
  }

  stopped(): void {
    this.#isStopped = true;
    for (const announcements of this.#announcements.values()) announcements.close();
    this.#announcements.clear();
    for (const timer of this.#closed) this.node.ports.clock.clearTimeout(timer);
    for (const handler of [...this.#handlers.values()]) handler.stopped();
    this.#handlers.clear();
  }

  open(handler: EndpointHandler, own: Association): LocalEndpoint {
    const { table } = this.node;
    const number = table.nextNumber();
    const { kind } = handler;
    this.#handlers.set(number, handler);
    table.set(number, actorOf(handler));
    for (const endpoints of this.#known.values()) {
      for (const endpoint of endpoints.values())
        if (endpoint.kind === kind) handler.announced(endpoint);
    }
    return {
      number,
      announce: (notice) => {
        if (this.#isStopped || !this.#handlers.has(number)) return;
        this.#announced.set(number, { kind, notice });
        this.#announceChange(number);
        this.#announce({ association: own, number, kind, notice });
      },
      close: async () => {
        this.#handlers.delete(number);
        if (this.#announced.delete(number)) this.#announceChange(number);
        this.#withdraw(own, number);
        await this.whenKnown();
        this.#end(number);
      },
    };
  }

  /** The endpoints of a node. */
  of(association: Association): Iterable<Endpoint> {
    return this.#known.get(association)?.values() ?? [];
  }

  /** Resolves once every connected node knows all endpoints of this node, or on timeout. */
  whenKnown(): Promise<void> {
    return this.#waitForNodes(
      (_, announcements) => new Promise<void>((resolve) => announcements.whenDone(resolve)),
    );
  }

  /** Resolves once this node knows the endpoints of all connected nodes, or on timeout. */
  whenAnnounced(): Promise<void> {
    const options = { timeoutMs: KNOWN_WITHIN_MS };
    return this.#waitForNodes((association) =>
      association.askSystem(['station.all'], options).catch(() => {}),
    );
  }

  /** Replies once the asking node knows all endpoints of this node. */
  #replyWhenKnown(from: Association, replyTo: ReplyTo<boolean>, answer: () => boolean): void {
    const announcements = this.#announcements.get(from);
    if (announcements === undefined) return replyTo.send(answer());
    // Drop the callback if the caller gives up. Otherwise callbacks would pile up for a peer that
    // never confirms the announcements.
    replyTo.hold(announcements.whenDone(() => replyTo.send(answer())));
  }

  /** Calls `wait` for each connected node. Resolves when all calls have resolved, or on timeout. */
  async #waitForNodes(
    wait: (association: Association, announcements: Announcements) => Promise<unknown>,
  ): Promise<void> {
    const waits = [...this.#announcements].map((node) => wait(...node));
    if (waits.length === 0) return;
    await doneWithin(KNOWN_WITHIN_MS, Promise.all(waits), this.node.ports.clock);
  }

  /** Removes a closed endpoint. Guests learn of it late, so it stays to refuse their requests. */
  #end(number: number): void {
    const { ports, table } = this.node;
    const hasGuests = [...this.#known.keys()].some(({ isGuest }) => isGuest);
    if (!hasGuests || this.#isStopped) return void table.delete(number);
    const timer: Timer = ports.clock.setTimeout(() => {
      this.#closed.delete(timer);
      table.delete(number);
    }, KNOWN_WITHIN_MS);
    this.#closed.add(timer);
  }

  #receiveAnnouncement([number, kind, at, last]: readonly unknown[], from: Association): boolean {
    const isFine = isActorNumber(number) && isActorName(kind) && typeof at === 'number';
    const notice = last instanceof Uint8Array && isFine && this.#piecesFrom(from).end(at, last);
    if (notice) this.#announce({ association: from, number, kind, notice: kept(notice) });
    return Boolean(notice);
  }

  #announceChange(number: number): void {
    for (const announcements of this.#announcements.values()) announcements.changed(number);
  }

  #announce(endpoint: Endpoint): void {
    const { association, number } = endpoint;
    const endpoints = this.#known.get(association);
    if (endpoints === undefined) return;
    if (!hasRoom(endpoints, endpoint)) return this.#withdraw(association, number);
    endpoints.set(number, endpoint);
    this.onChange(endpoint, true);
    for (const handler of this.#ofKind(endpoint.kind)) handler.announced(endpoint);
  }

  #withdrawOthers(association: Association, present: ReadonlySet<unknown>): void {
    for (const number of [...(this.#known.get(association)?.keys() ?? [])])
      if (!present.has(number)) this.#withdraw(association, number);
  }

  #withdraw(association: Association, number: number): void {
    const endpoint = this.#known.get(association)?.get(number);
    if (endpoint === undefined) return;
    this.#known.get(association)?.delete(number);
    this.onChange(endpoint, false);
    for (const handler of this.#ofKind(endpoint.kind)) handler.withdrawn(endpoint);
  }

  #ofKind(kind: unknown): readonly EndpointHandler[] {
    return [...this.#handlers.values()].filter((handler) => handler.kind === kind);
  }

  #piecesFrom(association: Association): Pieces {
    const pieces = this.#incoming.get(association) ?? new Pieces(MAX_NOTICE_BYTES);
    this.#incoming.set(association, pieces);
    return pieces;
  }
}

function hasRoom(endpoints: ReadonlyMap<number, Endpoint>, { number, notice }: Endpoint): boolean {
  const before = endpoints.get(number);
  if (before === undefined && endpoints.size >= MAX_ENDPOINTS) return false;
  let bytes = notice.length - (before?.notice.length ?? 0);
  for (const endpoint of endpoints.values()) bytes += endpoint.notice.length;
  return bytes <= MAX_NOTICES_BYTES;
}

function actorOf(handler: EndpointHandler): LocalActor {
  return {
    // `isChild` refuses a remote `stop`: only the endpoint's owner may close it.
    isChild: true,
    receive: (message, from: Association) => handler.received(message, from),
    precedenceOf: (message) => handler.precedenceOf?.(message),
    subjectOf: (message) => handler.subjectOf?.(message),
    isBackedUp: () => handler.isBackedUp?.() === true,
    receiveAsk: (_, replyTo) => replyTo.fail('failed', 'no'),
    snapshot: () => null,
    stop: () => {},
  };
}
