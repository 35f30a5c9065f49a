/**
 * Drives the messages between actors in the simulation, checks their invariants, and checks that
 * nothing is left when a node stops.
 */
import type { Association } from '../../src/actors/association/association.ts';
import { Ref } from '../../src/actors/refs/ref.ts';
import { FIXED } from '../../src/limits.ts';
import { Asks } from './asks.ts';
import type { Life, LifeListener, WatchedActors } from './life.ts';
import { Mail, type Target } from './mail.ts';
import { MessageSender } from './message-sender.ts';
import { MonitorCheck } from './monitor-check.ts';
import { Names } from './names.ts';
import type { RoleName } from './roles.ts';
import type { Scene } from './scene.ts';
import type { Watch } from './watch.ts';

/** Enough rounds of the microtask queue for the longest chain of promises in the public API. */
const TURNS = 16;
/** The largest message that goes into a record, including its overhead. */
const MAX_MESSAGE_BYTES = 8_192;

export class Traffic implements LifeListener {
  readonly mail: Mail;
  readonly asks: Asks;
  readonly monitors: MonitorCheck;
  readonly names: Names;
  readonly #scene: Scene;
  readonly #senders = new WeakMap<Watch, MessageSender>();
  /** The size of the largest message sent over each association. */
  readonly #largestBytes = new WeakMap<Association, number>();
  readonly #targets = new Map<string, Target>();
  /** By the label of an actor: the uids of the runs in which it was started. */
  readonly #begun = new Map<number, Set<string>>();
  #labels = 0;
  #isRestless = false;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.mail = new Mail(scene);
    this.asks = new Asks(scene, 'I8');
    this.monitors = new MonitorCheck(scene);
    this.names = new Names(scene);
  }

  /** Whether pending promises may be ready to settle. */
  get isRestless(): boolean {
    return this.#isRestless || this.asks.isDue;
  }

  stir(): void {
    this.#isRestless = true;
  }

  /** Called when a process starts. */
  born(watch: Watch, actors: WatchedActors): void {
    if (this.#scene.plan.traffic === null) return;
    this.#senders.set(watch, new MessageSender(watch, actors, this.#scene, this));
  }

  /** Lets pending promises settle. */
  async settle(): Promise<void> {
    while (this.#isRestless || this.asks.isDue) {
      this.#isRestless = false;
      for (let turn = 0; turn < TURNS; turn += 1) await null;
      this.asks.look();
      if (this.asks.isDue) return;
    }
  }

  nextLabel(): number {
    this.#labels += 1;
    return this.#labels;
  }

  /** Called when an actor that knows its label starts. */
  started(life: Life, label: number): void {
    const uids = this.#begun.get(label) ?? new Set();
    this.#begun.set(label, uids);
    // An actor must not start twice in one run of a node. It may have started on another node
    // before, if the reply to a spawn was lost.
    if (uids.has(life.uid)) this.#note(life, 'I7', `starts the actor ${label} twice`);
    uids.add(life.uid);
  }

  /** Called when a spawn has resolved with a reference. */
  spawned(life: Life, ref: Ref, role: RoleName, label: number): Target {
    const isKnown = role === 'machine' || role === 'server';
    if (isKnown && this.#begun.get(label)?.has(ref.uid) !== true) {
      this.#note(life, 'I7', `was told that ${ref.id} is the actor ${label}, which is elsewhere`);
    }
    const { nodeId, uid, number } = ref;
    const index = Number(nodeId.slice(1, nodeId.indexOf('@')));
    const target: Target = { nodeId, index, uid, number, role, label, isEnded: false };
    if (this.#targets.has(keyOf(ref))) this.#note(life, 'I7', `was given ${ref.id} once more`);
    this.#targets.set(keyOf(ref), target);
    return target;
  }

  /** Finds the target of a reference that has arrived in a message. */
  targetOf(life: Life, ref: unknown): Target | null {
    const target = ref instanceof Ref ? this.#targets.get(keyOf(ref)) : undefined;
    if (!target) this.#note(life, 'I7', `was given a reference that nobody has, ${String(ref)}`);
    return target ?? null;
  }

  /** A message that is larger than a record is about to be sent. */
  enlarged(line: Association, bytes: number): void {
    this.#largestBytes.set(line, Math.max(bytes, this.#largestBytes.get(line) ?? 0));
  }

  /**
   * Describes the current inconsistencies of monitors and names, keyed by monitor or name. They may
   * be transient.
   */
  unsettled(): ReadonlyMap<string, string> {
    if (this.#scene.plan.traffic === null) return new Map();
    return new Map([...this.monitors.unheard(), ...this.names.unsettled()]);
  }

  // ---- what happens in the nodes ----------------------------------------------------------------

  heard(life: Life, line: Association): void {
    this.#isRestless = true;
    this.assertWithin(life, line);
  }

  lost(life: Life, line: Association): void {
    this.#isRestless = true;
    this.#assertOver(life, line);
    const watch = this.#scene.watchOf(life.index);
    if (watch) this.#senders.get(watch)?.lost(life, line);
  }

  stopped(life: Life): void {
    this.#isRestless = true;
    for (const line of life.lines.values()) this.#assertOver(life, line);
    if (life.actorCount !== 0) this.#note(life, 'I10', `leaves ${life.actorCount} actors`);
    const watch = this.#scene.watchOf(life.index);
    if (watch) this.#senders.get(watch)?.stopped(life);
  }

  /** I9: pending asks and queued bytes stay within the limits of the node. */
  assertWithin(life: Life, line: Association): void {
    const { maxPendingAsks, maxDataQueueBytes, maxControlQueueBytes } = life.limits;
    const { nodeId, pending } = line;
    const { open } = line.incomingAsks;
    // Extra capacity is reserved for the nodes' own asks, whose service has the number 0.
    if (pending.size > maxPendingAsks) {
      const asks = pending.all(({ target }) => target !== 0).length;
      if (asks > maxPendingAsks) this.#note(life, 'I9', `${asks} asks wait for ${nodeId}`);
    }
    if (open.size > maxPendingAsks) {
      const asks = [...open.values()].filter(({ by }) => by !== 0).length;
      if (asks > maxPendingAsks) this.#note(life, 'I9', `${asks} asks of ${nodeId} are open`);
    }
    // The first message to be refused is the one that begins a record beyond the limit.
    const aheadBytes = nodeId === life.id ? 0 : maxControlQueueBytes;
    const largestBytes = MAX_MESSAGE_BYTES + (this.#largestBytes.get(line) ?? 0);
    const mostBytes = maxDataQueueBytes + aheadBytes + FIXED.maxRecordBytes + largestBytes;
    const queuedBytes = line.outbox?.queuedBytes ?? 0;
    if (queuedBytes > mostBytes) {
      this.#note(life, 'I9', `${queuedBytes} bytes wait for ${nodeId}, though it has a limit`);
    }
  }

  /**
   * I10: once the association with a run of a peer has ended, no ask to or from that run remains
   * open.
   */
  #assertOver(life: Life, line: Association): void {
    const { nodeId } = line;
    const pendingAsks = line.pending.size;
    const openAsks = line.incomingAsks.open.size;
    const left = pendingAsks + openAsks;
    if (left > 0 || !line.isClosed) {
      this.#note(life, 'I10', `${pendingAsks} and ${openAsks} asks outlive ${nodeId}`);
    }
  }

  #note(life: Life, rule: string, what: string): void {
    this.#scene.note(this.#scene.members[life.index] ?? null, rule, what);
  }
}

function keyOf({ uid, number }: Ref): string {
  return `${uid} ${number}`;
}
