import { pauseBefore } from '../../support/planned.ts';
import type { Association } from '../association/association.ts';
import { NodePart, type PartHost } from '../association/system.ts';
import type { SystemSend } from '../association/system-messages.ts';
import { type Change, chunksOf, keyOf, type NameEntry, pieceBytes, writeChange } from './entry.ts';
import type { Owner, Registry } from './registry.ts';

/** Delay before retrying a peer whose send queue was full. */
const RETRY_MS = 100;

type OwnHost = Pick<PartHost, 'self' | 'ports' | 'limits'> & { readonly registry: Registry };

/** Replicates the names and groups of local actors to peers: all on connect, then each change. */
export class OwnEntries extends NodePart<OwnHost> implements Owner {
  readonly nodeId = this.node.self.id;
  readonly uid = this.node.self.uid;
  readonly entries = new Map<string, NameEntry>();
  /** Entries that are replicated to peers: all except names with scope 'node'. */
  readonly #shared = new Map<string, NameEntry>();
  readonly #byActor = new Map<number, Set<string>>();
  readonly #peers = new Map<Association, DirectorySync>();
  /** The peers that may have unsent changes. `flush` runs after each change on any node. */
  readonly #behind = new Set<DirectorySync>();
  readonly #retry = pauseBefore(() => this.flush(), this.node.ports.clock, RETRY_MS);
  /** The callbacks of `whenSent`, with the peer that each waits for. */
  readonly #waiting = new Map<() => void, Association>();

  met(association: Association): void {
    const peer = new DirectorySync(association, this.node.limits.maxMessageBytes);
    this.#peers.set(association, peer);
    for (const [key, entry] of this.#shared) peer.put(key, entry);
    this.#behind.add(peer);
    this.flush();
  }

  resendAll(association: Association): void {
    const peer = this.#peers.get(association);
    if (!peer) return;
    peer.resendAll(this.#shared);
    this.#behind.add(peer);
    this.flush();
  }

  lost(association: Association): void {
    const peer = this.#peers.get(association);
    if (peer) this.#behind.delete(peer);
    this.#peers.delete(association);
  }

  put(entry: NameEntry): void {
    const key = keyOf(entry);
    this.node.registry.put(this, entry);
    this.#byActor.set(entry.number, (this.#byActor.get(entry.number) ?? new Set()).add(key));
    if (entry.kind === 'local') return;
    this.#shared.set(key, entry);
    for (const peer of this.#peers.values()) {
      peer.put(key, entry);
      this.#behind.add(peer);
    }
  }

  /** Returns the removed entry, or undefined if there was none. */
  remove(key: string): NameEntry | undefined {
    const entry = this.node.registry.remove(this, key);
    if (!entry) return undefined;
    const keys = this.#byActor.get(entry.number);
    keys?.delete(key);
    if (keys?.size === 0) this.#byActor.delete(entry.number);
    if (!this.#shared.delete(key)) return entry;
    for (const peer of this.#peers.values()) {
      peer.removed(key, entry);
      this.#behind.add(peer);
    }
    return entry;
  }

  keysOf(number: number): readonly string[] {
    return [...(this.#byActor.get(number) ?? [])];
  }

  removeOf(number: number): boolean {
    const keys = this.#byActor.get(number);
    for (const key of [...(keys ?? [])]) this.remove(key);
    return keys !== undefined;
  }

  /**
   * Sends pending changes now, so that a requesting node sees its change before the reply. A send
   * queue that has no room for the change has none for the reply either, so the order holds.
   */
  flush(): void {
    for (const peer of this.#behind) {
      if (peer.flush()) this.#behind.delete(peer);
      else this.#retry.plan();
    }
    for (const [done, association] of this.#waiting) this.#callIfSent(association, done);
  }

  /**
   * Calls back once all changes are in the peer's send queue. The returned function cancels the
   * callback.
   */
  whenSent(association: Association, done: () => void): () => void {
    this.#waiting.set(done, association);
    this.#callIfSent(association, done);
    return () => void this.#waiting.delete(done);
  }

  #callIfSent(association: Association, done: () => void): void {
    if (this.#peers.get(association)?.flush() === false) return this.#retry.plan();
    this.#waiting.delete(done);
    done();
  }

  clear(): void {
    this.#retry.stop();
    this.#peers.clear();
    this.#behind.clear();
    this.node.registry.clear(this);
    this.#shared.clear();
    this.#byActor.clear();
  }
}

interface Unsent {
  readonly entry: NameEntry;
  /** Whether the peer may already hold an entry with this key, so that a removal must be sent. */
  readonly isKnown: boolean;
}

/** Tracks and sends the entry changes that one peer has not received yet. */
export class DirectorySync {
  readonly #association: Pick<Association, 'sendToSystem'>;
  readonly #chunkBytes: number;
  /**
   * Unsent additions and removals. An entry that was added and removed before being sent is in
   * neither map, so the maps never hold more entries than the two nodes do.
   */
  readonly #present = new Map<string, Unsent>();
  readonly #removed = new Map<string, NameEntry>();
  /** Progress of a full resync. At its end, the peer removes the entries that were not resent. */
  #resync: 'no' | 'to begin' | 'begun' = 'no';
  /** Messages sent in the current resync. */
  #pieces = 0;

  constructor(association: Pick<Association, 'sendToSystem'>, maxMessageBytes: number) {
    this.#association = association;
    this.#chunkBytes = pieceBytes(maxMessageBytes);
  }

  put(key: string, entry: NameEntry): void {
    const isKnown = this.#removed.delete(key) || (this.#present.get(key)?.isKnown ?? false);
    this.#present.set(key, { entry, isKnown });
  }

  removed(key: string, entry: NameEntry): void {
    const isKnown = this.#present.get(key)?.isKnown ?? true;
    this.#present.delete(key);
    if (isKnown) this.#removed.set(key, entry);
  }

  /** Starts a full resync, after which the peer holds exactly these entries. */
  resendAll(own: ReadonlyMap<string, NameEntry>): void {
    this.#resync = 'to begin';
    for (const [key, entry] of own) this.put(key, entry);
  }

  /** Sends the pending changes. Returns false if the peer's send queue is full. */
  flush(): boolean {
    if (this.#resync === 'to begin') {
      if (!this.#send(['entries.anew'])) return false;
      this.#resync = 'begun';
      this.#pieces = 0;
    }
    for (const chunk of chunksOf(this.#changes(), this.#chunkBytes)) {
      if (!this.#send(['entries', chunk.map(writeChange)])) return false;
      this.#pieces += 1;
      for (const { entry } of chunk) {
        this.#removed.delete(keyOf(entry));
        this.#present.delete(keyOf(entry));
      }
    }
    if (this.#resync === 'begun') {
      if (!this.#send(['entries.end', this.#pieces])) return false;
      this.#resync = 'no';
    }
    return true;
  }

  #send(message: SystemSend): boolean {
    try {
      this.#association.sendToSystem(message);
      return true;
    } catch {
      // The peer's send queue is full, or an application message is being encoded right now.
      return false;
    }
  }

  /** Removed entries go first: a node at its limit needs the room for new entries. */
  *#changes(): Iterable<Change> {
    for (const entry of this.#removed.values()) yield { entry, isPresent: false };
    for (const { entry } of this.#present.values()) yield { entry, isPresent: true };
  }
}
