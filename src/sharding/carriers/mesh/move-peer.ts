/**
 * The messages with which two endpoints move shards, and the queue that paces them.
 *
 * An endpoint is the message receiver of a mesh transport on one node. Its announcement is the list
 * of the shards that it serves, which it publishes to all nodes.
 */
import * as v from 'valibot';
import type { Association } from '../../../actors/association/association.ts';
import type { SavedState, StateCodec } from '../../../actors/moving/state-codec.ts';
import { MOVES } from '../../../limits/moves.ts';
import { SHARDING } from '../../../limits/sharding.ts';
import type { Clock } from '../../../ports.ts';
import { type Pause, pauseBefore } from '../../../support/planned.ts';
import { Pieces } from '../../../wire/framing/pieces.ts';
import { KIND, sendData, type Target } from './frames.ts';
import { LOSSES } from './move-reports.ts';

const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const SHARD = v.pipe(COUNT, v.maxValue(SHARDING.maxShards - 1));
const BYTES = v.custom<Uint8Array>((value) => value instanceof Uint8Array);
const KEYS = v.nullable(v.array(v.string()));

export const MOVE_MESSAGE = v.variant('type', [
  // The sender now owns the shard. The receiver answers with the shard's saved machine states, and
  // then `released`. `ledger` is the id of the sender's record of the states that it has received,
  // which detects duplicates.
  v.object({ type: v.literal('claim'), shard: SHARD, claim: COUNT, ledger: COUNT }),
  // The sender has released the shard. The receiver answers its open claim at once.
  v.object({ type: v.literal('unclaim'), shard: SHARD }),
  // The keys whose handlers the sender is still closing. Null stands for all keys of the shard.
  v.object({ type: v.literal('closing'), shard: SHARD, keys: KEYS }),
  // A part of a large state, at this offset. The `state` with the same serial has the last part.
  v.object({ type: v.literal('part'), shard: SHARD, serial: COUNT, at: COUNT, bytes: BYTES }),
  v.object({
    type: v.literal('state'),
    shard: SHARD,
    key: v.pipe(v.string(), v.nonEmpty()),
    bytes: BYTES,
    at: v.optional(COUNT),
    ageMs: v.pipe(v.number(), v.finite(), v.minValue(0)),
    serial: COUNT,
    // All earlier states are confirmed, so the receiver can forget their serial numbers.
    isFirst: v.optional(v.boolean()),
    // Set if the state is being resent. It is the id of the receiver's `ledger` at the time of the
    // first attempt, and only that ledger can show whether the state has arrived before.
    retryOf: v.optional(COUNT),
  }),
  // Ends the answer to a claim. `keys` lists the keys that had a handler on the sender. Null stands
  // for all keys of the shard.
  v.object({
    type: v.literal('released'),
    shard: SHARD,
    claim: COUNT,
    keys: KEYS,
    // The node to which the sender has just passed the shard. The receiver may not know it yet.
    passedTo: v.optional(v.pipe(v.string(), v.maxLength(1_024))),
  }),
  // Confirms a `state`, so that a stopping node knows when it may leave.
  v.object({
    type: v.literal('taken'),
    shard: SHARD,
    key: v.string(),
    serial: COUNT,
    // True if the receiver has discarded a resent state, because it no longer has the ledger that
    // would show whether the state is a duplicate.
    isInDoubt: v.optional(v.boolean()),
  }),
]);

export type MoveMessage = v.InferOutput<typeof MOVE_MESSAGE>;
type MessageOf<TType> = Extract<MoveMessage, { type: TType }>;

interface SentState {
  message: MessageOf<'state'>;
  readonly savedAt: number;
  readonly ledger: number | undefined;
}

export interface PeerHost {
  readonly clock: Clock;
  readonly codec: StateCodec;
  /** The number of this transport's endpoint. */
  readonly from: number;
  readonly maxBytes: number;
  /** Returns a number that this endpoint has not used before. */
  nextSerial(): number;
  lost(key: string, cause: unknown): void;
}

/**
 * An endpoint of another node that takes part in moves. It outlasts a reset of the link. A state
 * that it has not confirmed may already run there, so that state is retried only with this peer.
 */
export class MovePeer implements Target {
  association: Association;
  readonly number: number;
  /** The shards of its last announcement. Null before the first one over the present link. */
  shards: ReadonlySet<number> | null = null;
  /** When its last state arrived. */
  lastStateAt = Number.NEGATIVE_INFINITY;
  /** When it last kept shards because of a backlog. It is infinite while it does so. */
  keptUntil = Number.NEGATIVE_INFINITY;
  /** When its link broke. Null once it has announced itself again. */
  absentSince: number | null = null;
  /** The states that it has not confirmed yet, by shard and key. */
  readonly unconfirmed = new Map<number, Map<string, SentState>>();
  /**
   * The serial numbers of the states that this peer has sent and may resend, by which duplicates
   * are detected. `id` changes when the set is replaced.
   */
  #ledger: { readonly id: number; readonly serials: Set<number> };
  #remoteLedger: number | undefined;
  /** When its first announcement over the present link arrived. */
  #metAt = Number.NEGATIVE_INFINITY;
  /** When it stopped announcing each shard that it has served. */
  readonly #releasedAt = new Map<number, number>();
  readonly #host: PeerHost;
  readonly #queue = new Set<MoveMessage>();
  readonly #retry: Pause;
  #bytes = 0;
  /** How much of the state at the head of the queue was sent in parts. */
  #sentBytes = 0;
  /** The parts of the state that is arriving. */
  #arriving: { readonly serial: number; readonly parts: Pieces } | null = null;

  constructor({ association, number }: Target, host: PeerHost) {
    this.association = association;
    this.number = number;
    this.#host = host;
    this.#ledger = { id: host.nextSerial(), serials: new Set() };
    this.#retry = pauseBefore(() => this.#flush(), host.clock, MOVES.pollMs);
  }

  announced(shards: ReadonlySet<number>, isKeeping = false): void {
    const now = this.#host.clock.now();
    this.keptUntil = isKeeping ? Infinity : Math.min(this.keptUntil, now);
    for (const shard of this.shards ?? []) {
      if (!shards.has(shard) && shard < SHARDING.maxShards) this.#releasedAt.set(shard, now);
    }
    if (this.shards === null) this.#metAt = now;
    this.shards = shards;
    this.absentSince = null;
  }

  unlinked(): void {
    this.absentSince = this.#host.clock.now();
    this.shards = null;
  }

  relinked(association: Association): void {
    this.association = association;
    this.#queue.clear();
    this.#bytes = 0;
    this.#sentBytes = 0;
    if (this.#remoteLedger === undefined) this.#giveUp(LOSSES.unconfirmed);
  }

  /** When it last released the shard. It may have released any shard before it was linked. */
  releasedAt(shard: number): number {
    return Math.max(this.#metAt, this.#releasedAt.get(shard) ?? -Infinity);
  }

  /** Records that a third node has just passed it the shard, which it may never have announced. */
  wasGiven(shard: number): void {
    this.#releasedAt.set(shard, this.#host.clock.now());
  }

  sendClaim(shard: number, claim: number): void {
    this.send({ type: 'claim', shard, claim, ledger: this.#ledger.id });
  }

  /**
   * Called when the peer claims a shard. Resends the shard's unconfirmed states first, because the
   * answer to the claim must not overtake states that a broken link has lost.
   */
  claimed({ shard, ledger }: MessageOf<'claim'>): void {
    this.#remoteLedger = ledger;
    this.retryStates(shard);
  }

  send(message: MoveMessage): void {
    const bytes = this.#bytes + sizeOf(message);
    if (bytes > MOVES.maxWaitingStateBytes) return this.#drop(message);
    this.#bytes = bytes;
    if (this.#queue.add(message).size === 1) this.#flush();
  }

  sendState(shard: number, key: string, { bytes, savedAt }: SavedState): void {
    const ageMs = this.#host.clock.now() - savedAt;
    const [serial, isFirst] = [this.#host.nextSerial(), this.unconfirmed.size === 0];
    const message = { type: 'state', shard, key, bytes, ageMs, serial, isFirst } as const;
    const sent = { message, savedAt, ledger: this.#remoteLedger };
    this.unconfirmed.set(shard, (this.unconfirmed.get(shard) ?? new Map()).set(key, sent));
    this.send(message);
  }

  retryStates(shard: number): void {
    const [head] = this.#queue;
    if (head?.shard === shard) this.#sentBytes = 0;
    for (const sent of this.unconfirmed.get(shard)?.values() ?? []) {
      if (sent.ledger === undefined || this.#queue.has(sent.message)) continue;
      const ageMs = this.#host.clock.now() - sent.savedAt;
      sent.message = { ...sent.message, ageMs, isFirst: false, retryOf: sent.ledger };
      this.send(sent.message);
    }
  }

  acceptPart({ serial, at, bytes }: MessageOf<'part'>): void {
    this.#partsOf(serial).add(at, bytes);
  }

  /**
   * Sends the confirmation of a received state. Returns the whole state only if it is certainly not
   * a duplicate.
   */
  acceptState(message: MessageOf<'state'>): Uint8Array | null {
    const { shard, key, serial, isFirst, retryOf, at = 0 } = message;
    const bytes = this.#partsOf(serial).end(at, message.bytes);
    // A replaced link has lost a part. Without a confirmation, the peer sends the state again.
    if (bytes === null) return null;
    if (this.#ledger.serials.size >= MOVES.maxRememberedStates)
      this.#ledger = { id: this.#host.nextSerial(), serials: new Set() };
    const { id, serials } = this.#ledger;
    const isInDoubt = retryOf !== undefined && retryOf !== id;
    this.send({ type: 'taken', shard, key, serial, isInDoubt });
    if (isInDoubt || serials.has(serial)) return null;
    if (isFirst) serials.clear();
    serials.add(serial);
    return bytes;
  }

  confirmed({ shard, key, serial, isInDoubt }: Omit<MessageOf<'taken'>, 'type'>): void {
    const states = this.unconfirmed.get(shard);
    if (serial !== states?.get(key)?.message.serial) return;
    if (!states?.delete(key)) return;
    if (states.size === 0) this.unconfirmed.delete(shard);
    if (isInDoubt) this.#host.lost(key, LOSSES.unconfirmed);
  }

  /** Stops sending, and reports each unconfirmed state as lost with this cause. */
  close(cause: string): void {
    this.#retry.stop();
    this.#giveUp(cause);
  }

  #partsOf(serial: number): Pieces {
    this.lastStateAt = this.#host.clock.now();
    if (this.#arriving?.serial !== serial)
      this.#arriving = { serial, parts: new Pieces(MOVES.maxWaitingStateBytes) };
    return this.#arriving.parts;
  }

  #giveUp(cause: string): void {
    for (const states of this.unconfirmed.values())
      for (const key of states.keys()) this.#host.lost(key, cause);
    this.unconfirmed.clear();
  }

  /**
   * Sends the queued messages. It pauses while the link's send queue is busy, to leave room for
   * requests and replies.
   */
  #flush(): void {
    for (const message of this.#queue) {
      while (this.#queue.has(message)) {
        const { outbox } = this.association;
        if (outbox === null) return;
        if (outbox.isBusy) return this.#retry.plan();
        this.#sendNextPart(message);
      }
    }
  }

  /** Only a large state has several parts. The message leaves the queue with its last one. */
  #sendNextPart(message: MoveMessage): void {
    const { codec, from, maxBytes } = this.#host;
    const next = message.type === 'state' ? partOf(message, this.#sentBytes) : message;
    if (next.type === 'part') this.#sentBytes += next.bytes.length;
    else this.#dequeue(message);
    try {
      const bytes = codec.write(next, SHARDING.maxPayloadBytes);
      sendData(this, bytes, maxBytes, (ahead, last) => [KIND.move, from, last, ahead], false);
    } catch {
      this.#dequeue(message);
      this.#drop(message);
    }
  }

  #dequeue(message: MoveMessage): void {
    if (this.#queue.delete(message)) this.#bytes -= sizeOf(message);
    this.#sentBytes = 0;
  }

  /**
   * Drops a message that cannot be sent. A dropped state is reported as lost. Any other message
   * needs no report here: its loss makes a claim time out, which the claiming node reports.
   */
  #drop(message: MoveMessage): void {
    if (message.type !== 'state') return;
    this.confirmed(message);
    this.#host.lost(message.key, LOSSES.full);
  }
}

/** The message with the bytes of a state from an offset on, as far as they fit. */
function partOf(state: MessageOf<'state'>, at: number): MoveMessage {
  const { shard, serial } = state;
  const bytes = state.bytes.subarray(at, at + MOVES.partBytes);
  if (at + bytes.length < state.bytes.length) return { type: 'part', shard, serial, at, bytes };
  return at === 0 ? state : { ...state, at, bytes };
}

function sizeOf(message: MoveMessage): number {
  const keyLength = 'key' in message ? message.key.length : 0;
  return MOVES.entryBytes + keyLength + (message.type === 'state' ? message.bytes.length : 0);
}
