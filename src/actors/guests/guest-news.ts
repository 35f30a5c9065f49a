/** A guest needs one link: its home node reports the names, groups and endpoints of all nodes. */
import type { NodeId } from '../../membership/node-id.ts';
import { sendAhead } from '../../wire/framing/pieces.ts';
import type { Association } from '../association/association.ts';
import { oncePerTurn, pauseBefore } from '../association/planned.ts';
import {
  NodePart,
  type PartHost,
  type SendHandlers,
  type ServicePart,
} from '../association/service.ts';
import type { ServiceSend } from '../association/service-messages.ts';
import type { Endpoint, Endpoints } from '../endpoints/endpoints.ts';
import type { Directory } from '../names/directory.ts';
import { type Change, chunksOf, pieceBytes, writeChange } from '../names/entry.ts';

/** Messages that wait for a guest. A slower guest gets a whole report in their place. */
const MAX_WAITING = 8;
/** Until a guest with waiting messages is looked at again. */
const LOOK_MS = 50;

interface Host extends Pick<PartHost, 'ports' | 'limits' | 'retryQueue'> {
  readonly directory: Directory;
  readonly endpoints: Endpoints;
}

interface Listening {
  /** The guest needs a whole report, before any change. */
  isDue: boolean;
  /** Called once the guest has been sent all that this node knows. */
  readonly waiting: Set<() => void>;
}

/** The key that identifies a run of a node in messages to guests. */
export function runKeyOf({
  nodeId,
  uid,
}: {
  readonly nodeId: NodeId;
  readonly uid: string;
}): string {
  return `${nodeId} ${uid}`;
}

export class GuestNews extends NodePart<Host> implements ServicePart {
  readonly #guests = new Map<Association, Listening>();
  /** This node and its connected nodes. */
  readonly #nodes = new Map<string, Association>();
  /** The changes of names and groups in this tick, by the key of the run that owns them. */
  readonly #changes = new Map<string, Change[]>();
  readonly #pieceBytes = pieceBytes(this.node.limits.maxMessageBytes);
  readonly #plan = oncePerTurn(this.node.ports.clock, () => this.#broadcastChanges());
  readonly #pause = pauseBefore(() => this.#look(), this.node.ports.clock, LOOK_MS);

  readonly sends = {
    news: (_, guest) => {
      if (!guest.isGuest) return;
      const known = this.#guests.get(guest);
      this.#guests.set(guest, { isDue: true, waiting: known?.waiting ?? new Set() });
      // A whole report may be long, so a guest cannot have one after the other.
      if (known) this.#pause.plan();
      else this.#look();
    },
  } satisfies SendHandlers;

  constructor(node: Host) {
    super(node);
    node.directory.onChange = (owner, entry, isThere) => {
      if (this.#guests.size === 0 || entry.kind === 'local') return;
      const runKey = runKeyOf(owner);
      const changes = this.#changes.get(runKey) ?? [];
      changes.push({ entry, isThere });
      this.#changes.set(runKey, changes);
      this.#plan();
    };
    node.endpoints.onChange = (endpoint, isThere) => {
      const runKey = runKeyOf(endpoint.association);
      if (this.#guests.size === 0 || !this.#nodes.has(runKey)) return;
      if (!isThere) return this.#broadcast(['about', runKey, ['station.gone', endpoint.number]]);
      for (const message of this.#pieces(endpoint)) this.#broadcast(['about', runKey, message]);
    };
    node.endpoints.whenSynced = (guest, done) => {
      const listening = this.#guests.get(guest);
      listening?.waiting.add(done);
      if (listening) this.#look();
      else done();
      return () => void listening?.waiting.delete(done);
    };
  }

  met(association: Association): void {
    if (association.isGuest) return;
    this.#nodes.set(runKeyOf(association), association);
    this.#broadcast(this.#list);
  }

  lost(association: Association): void {
    if (association.isGuest) return void this.#guests.delete(association);
    const runKey = runKeyOf(association);
    if (this.#nodes.get(runKey) !== association) return;
    this.#nodes.delete(runKey);
    this.#broadcast(this.#list);
  }

  /** Messages to the guest may be lost, with a link that another link has replaced. */
  resync(association: Association): void {
    const listening = this.#guests.get(association);
    if (!listening) return;
    listening.isDue = true;
    this.#look();
  }

  stopped(): void {
    this.#pause.stop();
    this.#guests.clear();
    this.#nodes.clear();
  }

  get #list(): ServiceSend {
    return ['nodes', ...this.#nodes.keys()];
  }

  #broadcastChanges(): void {
    const changes = [...this.#changes];
    this.#changes.clear();
    for (const [runKey, list] of changes) {
      // The names of a lost node go with it.
      if (!this.#nodes.has(runKey)) continue;
      for (const message of this.#chunks(list)) this.#broadcast(['about', runKey, message]);
    }
  }

  #broadcast(message: ServiceSend): void {
    const { retryQueue } = this.node;
    for (const [guest, listening] of this.#guests) {
      listening.isDue ||= retryQueue.count(guest) >= MAX_WAITING;
      if (listening.isDue) this.#pause.plan();
      else retryQueue.sendToService(guest, message);
    }
  }

  /** Sends due reports to the guests for which nothing waits any more. */
  #look(): void {
    const { retryQueue } = this.node;
    for (const [guest, listening] of this.#guests) {
      const { waiting } = listening;
      if (retryQueue.count(guest) === 0 && listening.isDue) {
        listening.isDue = false;
        for (const message of this.#report()) retryQueue.sendToService(guest, message);
      }
      if (retryQueue.count(guest) === 0) {
        const done = [...waiting];
        waiting.clear();
        for (const callback of done) callback();
      }
      if (listening.isDue || waiting.size > 0) this.#pause.plan();
    }
  }

  *#report(): Iterable<ServiceSend> {
    const { directory, endpoints } = this.node;
    yield this.#list;
    for (const [runKey, association] of this.#nodes) {
      const entries = [...directory.entriesOf(association)].filter(({ kind }) => kind !== 'local');
      const chunks = this.#chunks(entries.map((entry) => ({ entry, isThere: true })));
      const known = [...endpoints.of(association)];
      const messages: readonly ServiceSend[] = [
        ['entries.anew'],
        ...chunks,
        ['entries.end', chunks.length],
        ['station.only', ...known.map(({ number }) => number)],
        ...known.flatMap((endpoint) => this.#pieces(endpoint)),
      ];
      for (const message of messages) yield ['about', runKey, message];
    }
  }

  #chunks(changes: readonly Change[]): readonly ServiceSend[] {
    const chunks = [...chunksOf(changes, this.#pieceBytes)];
    return chunks.map((chunk) => ['entries', chunk.map(writeChange)]);
  }

  #pieces({ kind, notice, number }: Endpoint): readonly ServiceSend[] {
    const ahead: ServiceSend[] = [];
    const { at, last } = sendAhead(notice, this.#pieceBytes, (from, piece) =>
      ahead.push(['station.piece', from, piece]),
    );
    return [...ahead, ['station', number, kind, at, last]];
  }
}
