/**
 * Brings stored messages to their receivers. Within a store, the node of the receiver only needs a
 * nudge. To another store, messages travel in numbered batches, which any node may repeat.
 */
import { LRUCache } from 'lru-cache';
import { MessagesWaitError } from '../../errors/durable.ts';
import type { Clock, Random } from '../../ports.ts';
import { shardOf } from '../entity/shard-of.ts';
import type { Ownership } from '../ownership/ownership.ts';
import { NOTHING_FOREIGN } from '../record/envelope.ts';
import { RecordCodec } from '../record/record-codec.ts';
import { isFeedKind } from '../record/step-entry.ts';
import type { EntityMesh } from '../routing/entity-mesh.ts';
import type { RelayRequest } from '../routing/frames.ts';
import type { RelayBatch, StoreSession } from '../store/entity-store.ts';
import { Alarm } from '../support/timers.ts';

/** A deploy may leave a kind without a node for a moment. Longer waits are told. */
const TELL_AFTER_MS = 10_000;
/** For the answer to a part of a batch, and until the next attempt after a failure. */
const ANSWER_MS = 10_000;
const RETRY_MS = 500;
/** Batches of which only some parts have come. Nearly all have a single part. */
const MAX_UNFINISHED = 16;

const NO_SEQUENCE = { channel: 0, turn: 0, place: 0 };
const codec = new RecordCodec(NOTHING_FOREIGN);

export interface RelayHost {
  readonly store: StoreSession;
  readonly clock: Clock;
  readonly random: Random;
  readonly mesh: EntityMesh;
  /** Of a part of a batch. */
  readonly maxBytes: number;
  ownership(): Pick<Ownership, 'ownerOf' | 'formatOf'>;
  troubled(kind: string, error: unknown): void;
}

/** The messages for a kind that has no node in this store. */
interface Lane {
  /** By `clock.now`: no batch has arrived since. Infinite once that was told. */
  waitsSince: number;
  isCarrying: boolean;
  /** Messages may have come since the last batch was packed. */
  hasMore: boolean;
}

export class Relay {
  readonly #host: RelayHost;
  readonly #lanes = new Map<string, Lane>();
  /** The parts so far, by the sending node and the kind. */
  readonly #unfinished = new LRUCache<string, Uint8Array[]>({ max: MAX_UNFINISHED });
  /** By kind, as `waitsSince` of a lane: of the batches that no node carries any more. */
  #leftSince = new Map<string, number>();
  readonly #retry: Alarm;
  #isStopped = false;

  constructor(host: RelayHost) {
    this.#host = host;
    this.#retry = new Alarm(host.clock, () => this.waiting([...this.#lanes.keys()]));
  }

  /** The store has these rows, or may have them. */
  posted(rows: readonly { readonly kind: string; readonly key: string }[]): void {
    const ownership = this.#host.ownership();
    const byKind = new Map<string, Set<string>>();
    for (const { kind, key } of rows) byKind.set(kind, (byKind.get(kind) ?? new Set()).add(key));
    for (const [kind, keys] of byKind) {
      if (isFeedKind(kind)) continue;
      if (ownership.formatOf(kind) === null) this.#carry(kind);
      const byNode = new Map<string, string[]>();
      for (const key of keys) {
        // A node that gets the shard later looks into the inbox by itself.
        const { node } = ownership.ownerOf(kind, shardOf(key));
        if (node !== null && !byNode.get(node)?.push(key)) byNode.set(node, [key]);
      }
      for (const [node, own] of byNode) this.#host.mesh.nudge(node, kind, own);
    }
  }

  /** All kinds for which the store has messages. */
  waiting(kinds: readonly string[]): void {
    const ownership = this.#host.ownership();
    const stranded = kinds.filter((kind) => !isFeedKind(kind) && ownership.formatOf(kind) !== 2);
    for (const [kind, { isCarrying }] of this.#lanes) {
      if (!isCarrying && !stranded.includes(kind)) this.#lanes.delete(kind);
    }
    for (const kind of stranded) this.#carry(kind);
  }

  /**
   * All kinds with a batch on its way. If such a kind is now served from this store, the batch
   * stays: it may have arrived in the other store, and later messages have overtaken it here.
   */
  packed(kinds: readonly string[]): void {
    const { clock, troubled } = this.#host;
    const left = kinds.filter((kind) => this.#host.ownership().formatOf(kind) === 2);
    const now = clock.now();
    this.#leftSince = new Map(left.map((kind) => [kind, this.#leftSince.get(kind) ?? now]));
    for (const [kind, since] of this.#leftSince) {
      if (now - since < TELL_AFTER_MS) continue;
      this.#leftSince.set(kind, Number.POSITIVE_INFINITY);
      const why =
        'they were on their way to another store, and go on when the kind is served from there again';
      troubled(kind, new MessagesWaitError(kind, why));
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#retry.stop();
  }

  /** Takes a part of a batch from another store. Resolves to the id of this one. */
  async receive(kind: string, from: string, part: RelayRequest): Promise<string> {
    const { store } = this.#host;
    const { source, offset, total, bytes } = part;
    if (total === 0) return store.id;
    const id = `${from} ${source} ${kind}`;
    const parts = offset === 0 ? [] : (this.#unfinished.get(id) ?? []);
    this.#unfinished.delete(id);
    const before = parts.reduce((sum, { length }) => sum + length, 0);
    if (before !== offset) throw new Error('the first parts of a batch of messages are missing');
    parts.push(bytes);
    if (offset + bytes.length < total) this.#unfinished.set(id, parts);
    else {
      const batch = codec.read(Buffer.concat(parts)) as RelayBatch;
      await store.unpack(kind, source, batch);
      this.posted(batch.rows.map(({ key }) => ({ kind, key })));
    }
    return store.id;
  }

  #carry(kind: string): void {
    const { clock, mesh, troubled } = this.#host;
    const lane = this.#lanes.get(kind) ?? {
      waitsSince: clock.now(),
      isCarrying: false,
      hasMore: true,
    };
    this.#lanes.set(kind, lane);
    lane.hasMore = true;
    if (lane.isCarrying || this.#isStopped) return;
    const tell = (why: string, cause?: unknown) => {
      if (clock.now() - lane.waitsSince < TELL_AFTER_MS || this.#isStopped) return;
      lane.waitsSince = Number.POSITIVE_INFINITY;
      troubled(kind, new MessagesWaitError(kind, why, { cause }));
    };
    if (this.#host.ownership().formatOf(kind) === 1) return tell('an earlier release serves it');
    const node = mesh.routes.guess(kind, this.#host.random.float());
    if (node === undefined) return tell('no node serves it');
    lane.isCarrying = true;
    this.#carryAll(kind, lane, node)
      .catch((cause) => {
        tell(`${node} does not take them into its store`, cause);
        if (!this.#isStopped) this.#retry.setWithin(RETRY_MS);
      })
      .finally(() => {
        lane.isCarrying = false;
      });
  }

  async #carryAll(kind: string, lane: Lane, node: string): Promise<void> {
    const { store, clock, maxBytes } = this.#host;
    const send = (source: string, offset: number, total: number, bytes: Uint8Array) =>
      this.#ask(node, kind, { type: 'relay', source, offset, total, bytes });
    // Usually the node has begun to serve the kind from this very store, and this node has yet to
    // read that.
    if ((await send(store.id, 0, 0, new Uint8Array())) === store.id) {
      throw new Error('its store has the id of this one: a copy needs a new id in chartmesh_store');
    }
    let arrived: number | null = null;
    while (lane.hasMore && !this.#isStopped) {
      lane.hasMore = false;
      const batch: RelayBatch | null = await store.pack(kind, arrived, Math.floor(clock.wallNow()));
      if (batch === null) continue;
      const bytes = codec.write(batch);
      const source = batch.origin ?? store.id;
      for (let at = 0; at < bytes.length; at += maxBytes) {
        await send(source, at, bytes.length, bytes.subarray(at, at + maxBytes));
      }
      arrived = batch.number;
      lane.hasMore = true;
      lane.waitsSince = clock.now();
    }
    lane.isCarrying = false;
    this.#lanes.delete(kind);
  }

  #ask(node: string, kind: string, request: RelayRequest): Promise<unknown> {
    const { clock, mesh } = this.#host;
    const frame = {
      kind,
      key: '',
      epoch: 0,
      sequence: NO_SEQUENCE,
      request,
      timeoutMs: ANSWER_MS,
      isRepeated: false,
    };
    return new Promise((resolve, reject) => {
      const fail = (error: unknown) => {
        clock.clearTimeout(timer);
        reject(error ?? new Error('no answer came'));
      };
      const timer = clock.setTimeout(() => fail(null), ANSWER_MS);
      const isSent = mesh.ask(node, frame, {
        answered: (answer) => {
          if (answer?.type !== 'answer')
            return fail(answer?.type === 'failed' ? answer.error : null);
          clock.clearTimeout(timer);
          resolve(answer.value);
        },
      });
      if (!isSent) fail(new Error('the link is full or closed'));
    });
  }
}
