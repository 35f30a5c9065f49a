/**
 * One room, on the node that owns its key. It either runs a machine, keeps a final state, or is
 * vacant: a placeholder for subscribers who wait for the room's creation. It is registered in the
 * node's table of actors, through which subscribers observe it.
 */

import type { EventObject } from 'xstate';
import type { ActorState, EndReason, LocalActor } from '../actors/association/actor-table.ts';
import type { ReplyTo } from '../actors/association/reply-to.ts';
import { polled } from '../actors/moving/polled.ts';
import type { SavedState } from '../actors/moving/state-codec.ts';
import { isEqual } from '../codec/visible.ts';
import { MOVES } from '../limits/moves.ts';
import { ROOMS } from '../limits/rooms.ts';
import { LOSSES } from '../sharding/carriers/mesh/move-reports.ts';
import type { HeldKey } from '../sharding/requests/shard-keys.ts';
import type { ShardSubscription } from '../sharding/requests/shard-subscription.ts';
import type { HandlerContext } from '../sharding/requests/transport.ts';
import { INIT_EVENT } from '../xstate/logic.ts';
import { Journal, type Journals } from './journal.ts';
import type { OrderedMap } from './ordered-map.ts';
import {
  type Failure,
  failure,
  MOVED,
  type Outcome,
  RECEIPTS,
  REQUEST,
  type State,
  threw,
  type Update,
  versionOf,
} from './protocol.ts';
import { Receipts } from './receipts.ts';
import type { RoomCodec } from './room-codec.ts';
import { type MachineOwner, RoomMachine } from './room-machine.ts';

export type RoomHost = MachineOwner['host'] & {
  readonly codec: RoomCodec;
  /**
   * The codec for moving a room to another node. It allows larger values than `codec`, which has
   * the limits of a message.
   */
  readonly moveCodec: RoomCodec;
  readonly journals: Journals;
  readonly rooms: OrderedMap<Room>;
};

export class Room implements HeldKey, LocalActor, MachineOwner {
  readonly host: RoomHost;
  readonly key: string;
  readonly number: number;
  readonly subscription: ShardSubscription;
  readonly carrier: MachineOwner['carrier'];
  readonly isActor = true;
  /**
   * Marked as a child, so that subscribers cannot stop the room through the reference that they
   * get.
   */
  readonly isChild = true;
  /** Null while the key is vacant. The input is kept encoded, since the machine may modify it. */
  #creation: { readonly id: number; readonly input: Uint8Array } | null = null;
  #revision = 0;
  /**
   * How many of the revisions were caused only by `trackPresence`, as when viewers join and leave.
   */
  #presenceRevisions = 0;
  #version: string | undefined;
  #receipts: Receipts | undefined;
  #journal: Journal | undefined;
  #machine: RoomMachine | null = null;
  /** The state of a machine that has finished or moved. */
  #last: State | undefined;
  #usedAt = 0;
  #publish: (() => void) | null = null;
  #isAwaited = false;
  /** Set once the room is removed. */
  #end: { readonly cause: unknown } | null = null;

  constructor(host: RoomHost, key: string, subscription: ShardSubscription) {
    if (!subscription.carrier)
      throw new Error('the shard of a room must be assigned automatically');
    this.host = host;
    this.key = key;
    this.subscription = subscription;
    this.carrier = subscription.carrier;
    this.number = host.node.table.nextNumber();
    host.node.table.set(this.number, this);
    host.rooms.set(key, this);
    subscription.keys.held.add(this);
    this.used();
  }

  get exists(): boolean {
    return this.#creation !== null;
  }

  get state(): State | undefined {
    return this.#machine?.state ?? this.#last;
  }

  /**
   * The generation id, which distinguishes this room from earlier and later ones with the same key.
   */
  get life(): string | null {
    return this.#creation && String(this.#creation.id);
  }

  /**
   * The version of the machine that produced the state. It may differ from this node's, because a
   * finished room moves to a node of any version unchanged.
   */
  get version(): string | undefined {
    return this.#version;
  }

  get update(): Update {
    const id = this.#creation?.id ?? null;
    return [id, this.#revision, this.state, this.#version, this.#machine?.namedDelays];
  }

  /** The update in the reply to a request, whose sender has the context with the stamp `has`. */
  replyFor(has: unknown): Update {
    // Access rules run on replies, so even a change that no transition has made must show.
    this.#journal?.invalidate();
    return this.#updateFor(has);
  }

  /** Only a watched room keeps a journal, since the end of the last subscription frees it. */
  #updateFor(has: unknown): Update {
    if (typeof has !== 'number' || !this.#publish || !this.#machine) return this.update;
    this.#journal ??= new Journal(this.host.journals);
    return this.#journal.shorten(this.update, has);
  }

  get receipts(): Receipts {
    this.#receipts ??= new Receipts();
    return this.#receipts;
  }

  get maxStateBytes(): number {
    return MOVES.maxStateBytes - (this.#creation?.input.length ?? 0);
  }

  hasInput(input: unknown): boolean {
    const { codec } = this.host;
    const plain = (request: unknown) => codec.decode(codec.contentOf(request));
    const own = this.#creation && codec.read(REQUEST, this.#creation.input);
    return isEqual(plain(own), plain([input]));
  }

  /**
   * Creates the room of a vacant key, and starts its machine. It refuses if the initial state could
   * not move to another node, or has no transition for `event`. Returns null on success.
   */
  create(input: unknown, event?: EventObject): Failure | null {
    const { codec, node } = this.host;
    const bytes = codec.writeRequest(input);
    const machine = new RoomMachine(this, input);
    const refusal = machine.refusalOfStart(MOVES.maxStateBytes - bytes.length, event);
    if (refusal) return refusal;
    this.#creation = { id: node.ports.random.float(), input: bytes };
    this.#start(machine);
    return this.#end && threw(this.#end.cause, INIT_EVENT, 'yes');
  }

  /** Undoes the creation. A subscriber who has seen it gets `not_found` with the next update. */
  vacate(cause?: string): void {
    this.#machine?.stop(cause);
    this.#machine = null;
    this.#last = undefined;
    this.#creation = null;
  }

  /**
   * Resumes a room that the shard's former owner has sent, or throws the reason why it cannot.
   *
   * If this node already has a room with the key, the one with more revisions is kept. Keeping the
   * older one would let a node that has hung overwrite rooms that were used meanwhile. Revisions
   * caused by presence do not count, or an unused room could win merely by being watched.
   */
  adopt({ bytes, savedAt }: SavedState): void {
    const moved = this.host.moveCodec.read(MOVED, bytes);
    const input = moved && this.host.codec.read(REQUEST, moved.input);
    if (!moved || !input) throw new Error('its state has arrived in an unknown format');
    const { id, machine: state, presenceRevisions = 0 } = moved;
    const isLonger = moved.revision - presenceRevisions > this.#revision - this.#presenceRevisions;
    if (this.exists && !isLonger) throw new Error(LOSSES.duplicate);
    const next =
      state instanceof Uint8Array
        ? new RoomMachine(this, input[0], { bytes: state, savedAt })
        : state;
    if (this.exists) {
      this.carrier.lost(this.key, LOSSES.duplicate);
      this.vacate(LOSSES.duplicate);
    }
    this.#creation = { id, input: moved.input };
    this.#revision = moved.revision;
    this.#presenceRevisions = presenceRevisions;
    this.#version = moved.version;
    this.#receipts = undefined;
    const receipts = moved.receipts && this.host.moveCodec.read(RECEIPTS, moved.receipts);
    if (receipts) this.receipts.restore(receipts, savedAt);
    this.#usedAt = savedAt - moved.unusedMs;
    if (next instanceof RoomMachine) return this.#start(next);
    this.#last = next;
    this.#publish?.();
  }

  ask(event: EventObject, context: HandlerContext): Outcome | Promise<Outcome> {
    return this.#machine?.ask(event, context) ?? failure('finished');
  }

  /** Keeps a vacant key for the subscriber who has looked it up. */
  expectSubscriber(): void {
    this.#isAwaited = true;
  }

  removeIfVacant(): void {
    if (!this.exists && !this.#isAwaited) this.#remove('stopped');
  }

  removeIfUnused(forgetAfterMs: number): void {
    this.#receipts?.expire(this.carrier.clock.now());
    const limitMs = this.exists ? forgetAfterMs : ROOMS.vacantMs;
    if (this.#unusedMs >= limitMs && !this.#machine?.isWaiting) this.forget();
  }

  forget(): void {
    this.#last = undefined;
    this.#publish?.();
    this.#remove('normal', 'it was deleted');
  }

  /**
   * Removes a finished room that `next` replaces. `next` inherits its count of revisions, so that a
   * stale copy of this room cannot displace it in `adopt`. It also inherits the receipts, so that a
   * retried event does not run again in the new room.
   */
  replacedBy(next: Room): void {
    next.#revision += this.#revision + 1;
    next.#presenceRevisions += this.#presenceRevisions;
    next.#receipts = this.#receipts;
    this.#remove('normal');
  }

  /** Moves the room, because this node has released its shard. */
  retire(): void {
    this.subscription.keys.ending(this, this.#move());
  }

  async #move(): Promise<void> {
    const { carrier, subscription, key } = this;
    const isSettled = () =>
      !this.#machine?.movable.isBusy || carrier.clock.now() >= subscription.keys.settleUntil;
    // The machine's own action may have stopped the node, so wait at least for its transition.
    await polled(isSettled, MOVES.settleMs, carrier.clock);
    if (this.#end) return;
    this.#last = this.state;
    try {
      if (this.exists) carrier.carry(subscription.shard, key, this.#save());
      this.#remove('stopped', 'it has moved to another node');
    } catch (error) {
      carrier.lost(key, error);
      this.#remove('error', error);
    }
  }

  #save(): SavedState {
    const savedAt = this.carrier.clock.now();
    const machine = this.#machine?.movable.save(this.maxStateBytes)?.bytes ?? this.#last;
    const moved = {
      ...this.#creation,
      revision: this.#revision,
      unusedMs: this.#unusedMs,
      machine,
      version: this.#version,
      presenceRevisions: this.#presenceRevisions,
    };
    const { moveCodec } = this.host;
    const bytes = moveCodec.writeState(moved);
    const receipts = this.#saveReceipts(MOVES.maxStateBytes - bytes.length, savedAt);
    return { bytes: receipts ? moveCodec.writeState({ ...moved, receipts }) : bytes, savedAt };
  }

  /** Receipts get the space that the state has left, so that they never make a move fail. */
  #saveReceipts(maxBytes: number, savedAt: number): Uint8Array | null {
    if (!this.#receipts) return null;
    const saved = this.#receipts.save(maxBytes, savedAt);
    if (saved.length < this.#receipts.size) {
      const problem =
        'has moved without its oldest receipts, so a retried event of a page may run twice. Make its state smaller';
      this.carrier.warn(this.key, 'CHARTMESH_RECEIPTS_DROPPED', problem);
    }
    return saved.length > 0 ? this.host.moveCodec.write(saved) : null;
  }

  get #unusedMs(): number {
    return this.#publish ? 0 : this.carrier.clock.now() - this.#usedAt;
  }

  #start(machine: RoomMachine): void {
    this.#machine = machine;
    this.#journal?.clear();
    this.#version = versionOf(this.host.machine);
    this.#publish?.();
    machine.start();
  }

  /**
   * Removes the room from this node. With the reason `error`, its subscribers are notified that it
   * is lost. With any other reason, they look the key up again.
   */
  #remove(reason: EndReason, cause?: unknown): void {
    if (this.#end) return;
    this.#end = { cause };
    const { node, rooms } = this.host;
    this.#machine?.stop(cause);
    this.#machine = null;
    if (rooms.get(this.key) === this) rooms.delete(this.key);
    this.subscription.keys.held.delete(this);
    node.table.delete(this.number);
    node.ended(this.number, reason, cause);
  }

  // ---- called by the machine ------------------------------------------------------------------

  used(): void {
    this.#journal?.invalidate();
    this.#usedAt = this.carrier.clock.now();
  }

  changed(isPresence: boolean): void {
    if (isPresence) this.#presenceRevisions += 1;
    this.#revision += 1;
    this.#journal?.invalidate();
    this.#publish?.();
  }

  ended(reason: EndReason, detail: unknown, note: string): void {
    if (reason === 'stopped') return this.forget();
    if (reason === 'error') {
      this.carrier.failed(this.key, detail, note);
      return this.#remove('error', detail);
    }
    this.#last = this.state;
    this.#machine = null;
  }

  // ---- called by the node ---------------------------------------------------------------------

  snapshot(has?: number): ActorState {
    this.#machine?.countUpdate();
    return { state: this.#updateFor(has) };
  }

  observe(publish: () => void): () => void {
    this.#publish = publish;
    this.#isAwaited = true;
    return () => {
      this.#publish = null;
      this.#journal?.clear();
      this.#journal = undefined;
      this.#isAwaited = false;
      this.used();
      this.removeIfVacant();
    };
  }

  receive(message: unknown, { nodeId }: Parameters<LocalActor['receive']>[1]): void {
    this.host.node.deadLetters.undelivered('no_actor', this.number, nodeId, message);
  }

  receiveAsk(_message: unknown, replyTo: ReplyTo): void {
    replyTo.fail('no_actor', 'no');
  }

  /**
   * Does nothing when the node stops its actors, because a room ends or moves when its shard is
   * released.
   */
  stop(): void {}
}
