/** The entities of one store that this node serves, during one life of the node. */
import type { Life } from '../../actors/actors.ts';
import type { Association } from '../../actors/association/association.ts';
import { EntityRef } from '../../actors/refs/entity-ref.ts';
import { isEvent } from '../../actors/running/actor-facts.ts';
import { StoreError } from '../../errors/stores.ts';
import { DURABLE } from '../../limits.ts';
import type { Foreign } from '../../wire/payload/foreign.ts';
import type { Deliveries, StoredState } from '../entity/entity-host.ts';
import { EntityTable } from '../entity/entity-table.ts';
import type { Kind } from '../entity/kind.ts';
import { failed, type Outcome } from '../entity/outcome.ts';
import { WaitingRoom } from '../entity/waiting-room.ts';
import { type OwnershipMessage, ownerMessage } from '../ownership/messages.ts';
import { Ownership } from '../ownership/ownership.ts';
import { PATIENCE_SHARE } from '../ownership/timing.ts';
import { pause } from '../ownership/waits.ts';
import { EnvelopeCodec } from '../record/envelope.ts';
import { eventPrint } from '../record/event-print.ts';
import { RecordCodec } from '../record/record-codec.ts';
import type { StoreSession } from '../store/entity-store.ts';
import { Arrivals } from './arrivals.ts';
import type { EntityMesh } from './entity-mesh.ts';
import { type EntityAnswer, type EntityRequest, isRepeated, type RequestFrame } from './frames.ts';
import { StoredKind, type StoredKindHost } from './stored-kind.ts';

/** After the asker has given up, in case that a copy is on its way on a link that seems silent. */
const REPEATED_FOR_MS = 20_000;
/** Between two looks at who owns the shards of a kind. */
const LOOK_MS = 20;
/** An asker hears that nothing has changed before it gives up. */
const WATCH_SHARE = 0.8;

export interface ServerHost {
  readonly mesh: EntityMesh;
  /** The name of the store, for errors. */
  readonly store: string;
  /** In the stores: one for each server of this process. */
  readonly lives: Set<number>;
  shardOf(key: string): number;
  refTo(kind: string, key: string): EntityRef;
  deliveries(confirm: () => Promise<void>): Deliveries;
  /** Tells other nodes, and the servers of this process that get shards. */
  say(message: OwnershipMessage, to: string | null): void;
  /** Whether the address of a node still answers. */
  probe(node: string): Promise<boolean>;
  /** Requests may find an owner. */
  routed(): void;
  storeFailed(error: unknown): void;
  storeRecovered(): void;
  halted(kind: string, key: string, error: unknown): void;
  resumed(kind: string, key: string): void;
}

type Asked = Extract<EntityRequest, { type: 'ask' }>;

export class EntityServer {
  readonly #store: StoreSession;
  readonly #life: Life;
  readonly #host: ServerHost;
  readonly #table: EntityTable;
  readonly #ownership: Ownership;
  readonly #codec: RecordCodec;
  readonly #forPeople: StoredKindHost;
  readonly #listed = new Map<string, StoredKind>();
  readonly #arrivals = new Arrivals();
  #isStopped = false;

  constructor(store: StoreSession, life: Life, host: ServerHost) {
    const { node, ports } = life;
    const { clock, counters, random } = ports;
    const foreign = storedReferences(node.foreign, host);
    this.#store = store;
    this.#life = life;
    this.#host = host;
    this.#codec = new RecordCodec(foreign);
    this.#table = new EntityTable({
      ...{ store, clock, random, foreign, answers: this.#codec, inventory: node.inventory },
      envelopes: new EnvelopeCodec(),
      waiting: new WaitingRoom(
        DURABLE.maxWaitingEvents,
        () => new StoreError(host.store, 'overloaded', 'undone'),
      ),
      shardOf: host.shardOf,
      refTo: host.refTo,
      deliveries: host.deliveries,
      isEntity: (ref) => ref instanceof EntityRef,
      troubled: (entity, error) => life.reporter.entityTroubled(entity, error),
      delayed: (lateMs) => counters.probe?.delay(lateMs),
      ...{ storeFailed: host.storeFailed, storeRecovered: host.storeRecovered },
      halted: ({ kind, key }, error) => host.halted(kind.name, key, error),
      resumed: ({ kind, key }) => host.resumed(kind.name, key),
      moved: (kind, shard) => this.#moved(kind, shard),
    });
    this.#ownership = new Ownership({
      ...{ node: node.loopback.nodeId, store, clock, random, host: this.#table },
      ...{ shards: DURABLE.shards, siblings: host.lives },
      mesh: { say: host.say, probe: host.probe },
    });
    this.#table.attach(this.#ownership);
    this.#forPeople = {
      ...{ store, clock, foreign, table: this.#table },
      ownerOf: (kind, key) => this.#ownership.ownerOf(kind, host.shardOf(key)).node,
      isServed: (kind, key) => this.#isServed(kind, key),
      owners: (kind) => this.#owners(kind),
    };
  }

  get ownership(): Ownership {
    return this.#ownership;
  }

  /** How many shards of the kind this node has. */
  shardsOf(kind: string): number {
    return this.#table.shards.filter((shard) => shard.kind === kind).length;
  }

  serve(kind: Kind): void {
    this.#table.serve(kind);
    const { inventory } = this.#life.node;
    if (inventory === null) return;
    const listed = new StoredKind(kind, inventory, this.#forPeople);
    this.#listed.set(kind.name, listed);
    inventory.stored.set(`entity:${kind.name}`, listed);
  }

  /** Resolves when the owners of all shards of the kind are known. */
  async start(kind: string): Promise<void> {
    const { clock } = this.#life.ports;
    // Kinds that a program registers together begin together.
    await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    for (const node of this.#host.mesh.routes.nodes) {
      if (node !== this.#host.mesh.self) this.#ownership.peerUp(node);
    }
    await this.#ownership.start();
    while (!this.#isStopped && !this.#isOwned(kind)) await pause(clock, LOOK_MS);
  }

  /** Hands a kind over to the other nodes that serve it. The other kinds stay. */
  async withdraw(kind: string): Promise<void> {
    const { clock } = this.#life.ports;
    const { routes, self } = this.#host.mesh;
    const limitMs = this.#table.handOverMs(kind);
    const patienceMs = limitMs * PATIENCE_SHARE;
    const until = clock.now() + limitMs;
    // Nodes with a newer version come first, and every version is newer.
    this.#ownership.serve(kind, 0, patienceMs);
    const isLeaving = () => this.#table.owns(kind) && routes.isServed(kind, self);
    while (!this.#isStopped && isLeaving() && clock.now() < until) await pause(clock, LOOK_MS);
    await this.#table.withdraw(kind, Math.min(patienceMs, until - clock.now()));
    this.#hide(kind);
  }

  #hide(kind: string): void {
    const stored = this.#life.node.inventory?.stored;
    const machine = `entity:${kind}`;
    // The program may have given the kind another store meanwhile.
    if (stored?.get(machine) === this.#listed.get(kind)) stored?.delete(machine);
  }

  #isOwned(kind: string): boolean {
    return !this.#owners(kind).includes(null);
  }

  #owners(kind: string): readonly (string | null)[] {
    const shards = Array.from({ length: DURABLE.shards }, (_, shard) => shard);
    return shards.map((shard) => this.#ownership.ownerOf(kind, shard).node);
  }

  /** Greets a node, which may only ask, and tells it what this node serves. */
  meet(node: string): void {
    const { life } = this.#ownership;
    this.#ownership.peerUp(node);
    if (life !== null) this.#host.mesh.say(ownerMessage(life, this.#table.shards), node);
  }

  async answer(frame: RequestFrame, from: Association): Promise<EntityAnswer> {
    const { kind, key, epoch, request, sequence } = frame;
    this.#ownership.outdated(kind, this.#host.shardOf(key), epoch);
    const turn = this.#arrivals.accept(from.uid, sequence);
    if (turn === null) return this.#elsewhere(kind, key);
    try {
      const answer =
        request.type === 'ask'
          ? this.#told(kind, key, await this.#ask(kind, key, request, from))
          : await this.#run(kind, key, request);
      const isBack = answer.type === 'moved' || isRepeated(request, answer);
      if (isBack) this.#arrivals.returned(turn, sequence);
      return answer;
    } finally {
      this.#arrivals.ended(turn);
    }
  }

  async #run(
    kind: string,
    key: string,
    request: Exclude<EntityRequest, Asked>,
  ): Promise<EntityAnswer> {
    switch (request.type) {
      case 'retry':
      case 'forget':
        return this.#told(kind, key, await this.#table[request.type](kind, key));
      case 'read':
        return this.#shown(kind, key, await this.#table.read(kind, key));
      case 'next': {
        const limitMs = DURABLE.watchMs * WATCH_SHARE;
        const found = await this.#table.next(kind, key, request.tag, limitMs);
        return this.#shown(kind, key, found ?? { tag: request.tag, state: undefined });
      }
    }
  }

  #ask(kind: string, key: string, asked: Asked, from: Association): Promise<Outcome> {
    const { event, id, mode, timeoutMs, acknowledged, isStored, trace } = asked;
    if (!isEvent(event)) {
      const error = new TypeError(
        'an entity takes events: objects with a type, which is not xstate.stop',
      );
      return Promise.resolve(failed('not_an_event', 'no', error));
    }
    // An open question ends with this time, and its sender does not sleep before.
    const isMessage = isStored && mode === 'send';
    const knownMs = isMessage ? DURABLE.messageForMs : timeoutMs + REPEATED_FOR_MS;
    const { clock } = this.#life.ports;
    const until = clock.wallNow() + knownMs;
    const givenUpAt = isStored ? Number.POSITIVE_INFINITY : clock.now() + timeoutMs;
    const print = mode === 'once' ? eventPrint(event, this.#codec) : null;
    const question = { id, from: from.nodeId, timeoutMs, print, until, isSent: mode === 'send' };
    const { probe } = this.#life.ports.counters;
    const work = trace === undefined ? undefined : probe?.begin('entity', kind, trace);
    const told = this.#table.ask(kind, key, { event, question, givenUpAt, acknowledged, work });
    if (work) void told.then(({ type }) => work.end(type === 'failed'));
    return told;
  }

  /** Hands everything over to other nodes, within the longest limit of its kinds. */
  async leave(): Promise<void> {
    await this.#ownership.leave(this.#table.handOverMs(null));
  }

  /** This life of the node is over, or it serves no entities of this store any more. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const kind of this.#table.kinds) this.#hide(kind);
    this.#table.stop();
    await this.#ownership.leave(0);
    await this.#store.close();
  }

  #told(kind: string, key: string, outcome: Outcome): EntityAnswer {
    if (outcome.type !== 'moved') return outcome;
    return this.#elsewhere(kind, key, outcome.mayHaveRun);
  }

  /** By this node, or one that this node can reach. */
  #isServed(kind: string, key: string): boolean {
    const { node: owner } = this.#ownership.ownerOf(kind, this.#host.shardOf(key));
    const { node } = this.#life;
    return [node.loopback, ...node.linked()].some(({ nodeId }) => nodeId === owner);
  }

  #shown(kind: string, key: string, found: StoredState | Outcome): EntityAnswer {
    return 'type' in found
      ? this.#told(kind, key, found)
      : { type: 'state', tag: found.tag, state: found.state };
  }

  #elsewhere(kind: string, key: string, mayHaveRun?: boolean): EntityAnswer {
    const { node, epoch } = this.#ownership.ownerOf(kind, this.#host.shardOf(key));
    return { type: 'moved', node, epoch, mayHaveRun };
  }

  /** The owner of a shard has changed. */
  #moved(kind: string, shard: number): void {
    const { node, epoch } = this.#ownership.ownerOf(kind, shard);
    if (node === null) return;
    this.#host.mesh.routes.learn(kind, shard, node, epoch);
    this.#host.routed();
  }
}

/** Records hold an entity by its kind and key alone, which lead to it from every node. */
function storedReferences(foreign: Foreign, { refTo }: Pick<ServerHost, 'refTo'>): Foreign {
  return {
    toParts: (value) =>
      value instanceof EntityRef ? [value.kind, value.key] : foreign.toParts(value),
    fromParts: (parts) => {
      const [kind, key, ...rest] = parts;
      const isEntity = typeof kind === 'string' && typeof key === 'string' && rest.length === 0;
      return isEntity ? refTo(kind, key) : foreign.fromParts(parts);
    },
  };
}
