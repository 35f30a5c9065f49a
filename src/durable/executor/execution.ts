/**
 * The in-memory machine of one entity. It works in three phases: it takes events ("compute"),
 * produces a record of its state, and runs the effects once that record is stored ("act"). All of
 * this is synchronous. The `Entity` decides when each phase happens, and replaces the execution if
 * it becomes invalid.
 */
import type { AnyActorRef, EventObject } from 'xstate';
import type { EntityRef } from '../../actors/refs/entity-ref.ts';
import { droppedEvent } from '../../actors/running/actor-facts.ts';
import { NotStorableError } from '../../errors/durable.ts';
import type { AbortCause } from '../../errors/steps.ts';
import { fieldsOf } from '../../fields.ts';
import type { Work } from '../../ports.ts';
import type {
  EntityRecord,
  OldMessage,
  ReturnAddress,
  StoredRequest,
} from '../record/entity-record.ts';
import type { RecordFormat } from '../record/envelope.ts';
import { answerTo, type Outgoing, writeMessage } from '../record/message.ts';
import { isPersistent } from '../record/request-id.ts';
import { type Answered, type Ask, Asks, type Reply, type StoredAsks } from './asks.ts';
import { DeferredEvents } from './deferred-events.ts';
import { type ActorsHost, type ActorsOwner, EntityActors } from './entity-actors.ts';
import { awaitsAnswer, giveAnswer } from './logic/ask-logic.ts';
import { type AnswerHost, EntityReplyTo } from './logic/entity-reply-to.ts';
import { isInvokedCode } from './logic/invoked-logic.ts';
import { outward } from './logic/outward.ts';
import type { PreparedMachine } from './logic/prepare-machine.ts';
import { STEP_EVENT } from './logic/step-attempt.ts';
import { halts, loss, unreadable } from './migration/incompatibilities.ts';
import type { Reconciliation } from './migration/reconcile.ts';
import { scheduleWarning } from './migration/schedules.ts';
import { NestedRequests } from './nested-requests.ts';
import { dueOfWork, maySleepQueued, type QueuedSteps, takeTickets } from './queued-work.ts';
import type { RecordForm, ReferenceResolver } from './record-form.ts';
import type { Refusal } from './refusal.ts';
import { startWork } from './restore.ts';
import type { TransitionLog, Transitions } from './transition-log.ts';

/**
 * Several events share one write (a batch). The batch takes no more events once it has this many
 * effects and messages. A SQL statement of that size takes about 20 ms.
 */
const FULL_PARTS = 1_000;
/** A batch also takes no more events once its write has this many bytes of messages and replies. */
const FULL_BYTES = 262_144;
/**
 * Each pending action may store its own copy of the context. So a batch also takes no more events
 * once its number of effects, multiplied by the record's size, reaches this many bytes.
 */
const FULL_COPY_BYTES = 4_194_304;

const NO_ASKS: StoredAsks = { asks: [], spilledUntil: 0, answered: [], receipts: [] };

export interface ExecutionHost extends ActorsHost {
  /** When this node got the entity's shard, in milliseconds since 1970. Default: now. */
  readonly ownedSince?: number;
  /** The id of this node. */
  readonly node: StoredRequest['from'];
  /**
   * How long another entity or actor may take to reply, after this entity has passed a request's
   * `replyTo` on to it.
   */
  readonly delegationMs: number;
  /**
   * The deferred events that made the machine fail when they finally ran: maps each event's id to
   * the reason. After such a failure, the `Execution` is replaced by one restored from the record.
   * This map outlives it, so the replacement can refuse those events without running them again.
   */
  readonly failedReleases?: Map<string, Refusal> | undefined;
  /** Returns the trace context of the running code. */
  trace(): string | undefined;
  /**
   * Called when the machine has passed a request's `replyTo` to an actor outside the entity. That
   * actor may reply until the wall-clock time `until`.
   */
  delegated(replyTo: EntityReplyTo, until: number): void;
  /**
   * Called when an actor outside the entity replies to a request that was passed on to it. The
   * reply goes through the entity's queue, since this execution may have been discarded by then.
   */
  answered(id: string, reply: Reply): void;
}

export interface LastRecord {
  readonly record: Uint8Array;
  /** Migrates the record from the machine version that wrote it to the current version. */
  reconcile(record: EntityRecord): Reconciliation;
}

/**
 * The contents of an entity's next write: the encoded record, and the messages and stored replies
 * (receipts) that are committed with it.
 */
export interface Written extends Pick<StoredAsks, 'answered' | 'receipts'> {
  readonly body: Uint8Array;
  readonly format: RecordFormat;
  /**
   * True if the record has deferred events that are waiting, or that were refused and have yet to
   * become dead letters.
   */
  readonly hasDeferred: boolean;
  /**
   * When the entity must next run without a request, in milliseconds since 1970; null for never.
   */
  readonly due: number | null;
  /** The deadline of the next delay, in milliseconds since 1970; null without delays. */
  readonly nextDelay: number | null;
  /** The wall-clock time at which the last pending request expires; 0 if there is none. */
  readonly awaitedUntil: number;
  /** The snapshot of the root machine. */
  readonly snapshot: {
    readonly status: string;
    readonly value?: unknown;
    readonly context?: unknown;
  };
  /**
   * True if the root machine has changed state since the last record, even if it has changed back.
   */
  readonly hasMoved: boolean;
  readonly messages: readonly Outgoing[];
  /** The transitions since the last record. Undefined if there are none or they are not logged. */
  readonly transitions: Transitions | undefined;
}

export type { Refusal };

export class Execution implements ActorsOwner, AnswerHost {
  /** The generation id, which distinguishes this entity from a deleted one with the same key. */
  readonly generation: string;
  readonly asks: Asks;
  readonly nested: NestedRequests;
  readonly deferred: DeferredEvents;
  /**
   * Null while this execution is valid. Set when the machine has thrown or has sent something that
   * cannot be stored; the execution must then be discarded.
   */
  invalidation: Refusal | null = null;
  /** True if the machine's state or its effects have changed since the last record was written. */
  isDirty = false;
  /**
   * True if effects have run that the last record still lists as pending. Another write must then
   * record that they are done.
   */
  hasUnrecordedEffects = false;
  /** True once this execution's first write is stored and `act` has run its effects. */
  hasActed = false;
  /**
   * True if this execution was restored from a record with pending actions, and has not run them
   * yet.
   */
  hasRecoveredActions = false;
  readonly #host: ExecutionHost;
  readonly #actors: EntityActors;
  readonly #resolver: ReferenceResolver;
  /**
   * The promises, callbacks, observables and steps that were still running according to the record
   * from which this execution was restored.
   */
  #recovered: readonly AnyActorRef[] = [];
  #recordBytes: number;
  #messages: Outgoing[] = [];
  #messageBytes = 0;
  /**
   * True if the last record lists an effect other than the start of an invocation, such as an
   * action. Once that effect has run, another write must remove it from the record.
   */
  #hasActions = false;
  #hasMoved = false;
  /**
   * Set while `take` runs an event with `mustGoOn`, which means that an error should fail only that
   * event and not invalidate this execution. If the machine throws before the event has had any
   * effect, `refuses()` saves the error in `thrown`, for `take` to return.
   */
  #taking: { thrown: Refusal | null } | null = null;

  /**
   * Restores the machine from the record `last`, or starts a new one if that is null.
   *
   * @throws UnreadableRecordError
   */
  constructor(machine: PreparedMachine, host: ExecutionHost, last: LastRecord | null) {
    const { form, clock, random } = host;
    this.#host = host;
    this.#resolver = {
      locate: (actor) => this.#actors.tree.locate(actor),
      replyTo: (request) => new EntityReplyTo(request, this),
    };
    const reconciliation = last?.reconcile(this.#read(last.record));
    if (reconciliation?.incompatibilities.some(halts))
      throw unreadable(host.id, reconciliation.incompatibilities.filter(halts));
    const stored = reconciliation?.record ?? null;
    // Between the entity's last write and the time when this node got its shard, the entity may
    // have been unreachable, so callers could not retry. `Asks` therefore keeps the replies for
    // retries longer by that period, `pausedMs`. Measuring up to the present instead would extend
    // them on every load, so the replies of an entity that is often reloaded would never expire.
    const pausedMs = stored ? Math.max(0, (host.ownedSince ?? clock.wallNow()) - stored.at) : 0;
    this.asks = new Asks(stored ?? NO_ASKS, pausedMs, form.nothing);
    this.nested = new NestedRequests(stored?.nested);
    this.deferred = new DeferredEvents(this, host, stored?.deferred);
    this.generation = stored?.life ?? Buffer.from(random.bytes(6)).toString('base64url');
    this.#recordBytes = last?.record.length ?? 0;
    this.#actors = new EntityActors(machine, host, `${host.id}/${this.generation}`, this, stored);
    this.#actors.start(machine, stored);
    if (stored) this.#noteRecovered(stored);
    if (reconciliation) this.#follow(reconciliation);
  }

  /**
   * Decodes a record. A `replyTo` that occurs several times becomes one object, as it was before
   * the record was written.
   */
  #read(record: Uint8Array): EntityRecord {
    const known = new Map<string, EntityReplyTo>();
    const replyTo = (request: StoredRequest) => {
      // Two `replyTo` objects can have the same request id while only one has a return address
      // (`back`): a `replyTo` that is forwarded after its request was answered loses the address.
      // Include that difference in the map key, so that the two are not merged.
      const name = `${request.back === null} ${request.id}`;
      const found = known.get(name) ?? this.replyTo(request);
      known.set(name, found);
      return found;
    };
    return this.#host.form.read(record, { locate: this.#resolver.locate, replyTo });
  }

  /**
   * Starts the delays and invocations that a migration adds, and warns about those that it drops.
   * In both cases the migrated record must be written, so that the next load does not repeat the
   * start or the warning.
   */
  #follow({ starts, incompatibilities }: Reconciliation): void {
    try {
      for (const start of starts) startWork(start, this.#actors.tree, this.#actors);
    } catch (error) {
      this.stop();
      throw error;
    }
    for (const incompatibility of incompatibilities.filter(
      ({ reason, warnsOnLoad }) => reason === 'dropped' || warnsOnLoad,
    )) {
      this.#host.warn(loss(incompatibility));
      this.markDirty();
    }
    for (const incompatibility of incompatibilities) {
      if (incompatibility.reason === 'changed_schedule')
        this.#host.warn(scheduleWarning(incompatibility));
    }
  }

  #noteRecovered({ effects, messages }: EntityRecord): void {
    this.#recovered = this.#actors.tree.running(isInvokedCode);
    this.hasRecoveredActions = effects.length > 0;
    for (const message of messages) this.#postOld(message);
  }

  get root(): AnyActorRef {
    return this.#actors.tree.root;
  }

  get transitions(): TransitionLog | null {
    return this.#host.transitions;
  }

  get isFinished(): boolean {
    return this.root.getSnapshot().status === 'done';
  }

  /** True after `stopInput`: the machine ignores its delays and the events of its running code. */
  get isInputStopped(): boolean {
    return this.#actors.isInputStopped;
  }

  get hasRunningCode(): boolean {
    return this.#actors.tree.hasRunningCode;
  }

  /**
   * Whether the entity must stay in memory because code is running. Steps that only wait for a
   * concurrency permit do not keep it in memory, unless there are so many that restoring them would
   * be expensive (`PERMITS.maxSleepingSteps`).
   */
  get needsMemory(): boolean {
    return this.hasRunningCode && !maySleepQueued(this.#actors.tree);
  }

  /**
   * Called before the entity is unloaded from memory. Its `step()` actors may be queued for
   * concurrency permits, and must not lose their places. This method detaches those places
   * (`tickets`), so that the node can hold them until the entity is loaded again. Returns them with
   * the deadline of the next delay, or null if no step is waiting.
   */
  takeQueuedSteps(): QueuedSteps | null {
    const { tree, delays } = this.#actors;
    if (!tree.hasRunningCode) return null;
    return { tickets: takeTickets(tree), nextDelay: delays.all[0]?.due ?? null };
  }

  get hasRunningPromise(): boolean {
    return this.#actors.tree.hasRunningPromise;
  }

  /**
   * True if an attempt of a step has started and its outcome is not stored yet. If this execution
   * were discarded now, the next one would find the step unfinished and run it again.
   */
  get hasOpenAttempts(): boolean {
    return this.#actors.openAttempts > 0;
  }

  /** Aborts the running attempts of steps, so that the shard's next owner can run them again. */
  handOverAttempts(): void {
    for (const step of this.#actors.tree.running(isAttempting)) {
      step.send({ type: STEP_EVENT.handedOver });
    }
  }

  /** Resets the retry count of every step. Returns false if the entity has no running step. */
  resetAttempts(): boolean {
    const steps = this.#actors.tree.running((actor) => 'step' in actor.getSnapshot());
    for (const step of steps) step.send({ type: STEP_EVENT.reset });
    return steps.length > 0;
  }

  /**
   * The wall-clock deadline of the earliest delay, if its timer has fired and the machine has yet
   * to receive its event. Otherwise 0.
   */
  get overdueSince(): number {
    return this.#actors.delays.overdueSince;
  }

  /**
   * Whether `endDelays` has work: either a deferred event can run, or the timer of a delay has
   * fired. A delay whose deadline is after the wall-clock time `by` does not count.
   */
  hasDueDelays(by = Number.POSITIVE_INFINITY): boolean {
    return this.deferred.areDue || this.#actors.delays.areDueBy(by);
  }

  /**
   * Whether the entity is still busy with work that an earlier process left unfinished. That work
   * may have crashed the earlier process, and could crash this one too. Follow-up work also counts,
   * such as a promise that the machine invokes after a restored promise has failed.
   */
  get hasRecoveredWork(): boolean {
    // Actions that have run count as unfinished until a record says that they are done, since a
    // crash before that would run them again.
    if (this.hasRecoveredEffects || this.hasUnrecordedEffects || this.hasDueDelays()) return true;
    const running = this.#actors.tree.running(isInvokedCode);
    return !running.every(isQueued) && this.#recoveredWithStatus('done').length === 0;
  }

  /**
   * Whether the restored record's pending actions have yet to run, or one of its invocations (a
   * promise, a step and so on) is still running.
   */
  get hasRecoveredEffects(): boolean {
    return this.hasRecoveredActions || !this.#recoveredWithStatus('active').every(isQueued);
  }

  /**
   * The names of the invocations that an earlier process left unfinished, and that run no code now
   * but may do so later:
   * - Those that the machine has stopped, for example after a timeout. It may invoke them again.
   * - Steps that wait for a concurrency permit.
   */
  get postponedCode(): readonly string[] {
    return [
      ...this.#recoveredWithStatus('stopped'),
      ...this.#recoveredWithStatus('active').filter(isQueued),
    ].map(({ src }) => String(src));
  }

  /** The names of the invoked code (promises, steps and so on) that starts after the next write. */
  get startingCode(): readonly string[] {
    return this.#starting.map(({ src }) => String(src));
  }

  /**
   * Treats the invocations that start after the next write as if a crashed process had left them
   * unfinished. Call it when the machine restarts code that may have caused a crash. Only such
   * unfinished work is watched by `crash-isolation.ts`, which looks for the entity that keeps
   * crashing the process. Another crash during these invocations then counts against this entity.
   */
  treatStartsAsRecovered(): void {
    this.#recovered = this.#starting;
  }

  get #starting(): readonly AnyActorRef[] {
    const starts = this.#actors.effects.held.filter(({ kind }) => kind === 'start');
    return starts
      .map(({ self }) => self)
      .filter((actor) => isInvokedCode(actor) && actor.getSnapshot().status === 'active');
  }

  #recoveredWithStatus(status: string): readonly AnyActorRef[] {
    return this.#recovered.filter((each) => each.getSnapshot().status === status);
  }

  /** Whether the next write is so large that it should take no more events. */
  get isFull(): boolean {
    const effects = this.#actors.effects.held.length;
    return (
      effects + this.#messages.length >= FULL_PARTS ||
      effects * this.#recordBytes >= FULL_COPY_BYTES ||
      this.#messageBytes + this.asks.answeredBytes >= FULL_BYTES ||
      this.transitions?.isFull(this.#recordBytes) === true
    );
  }

  // ---- compute ----------------------------------------------------------------------------------

  /**
   * Fires the delays that were due by the wall-clock time `by`, in order, but no more than `most`
   * of them. Before each delay, it runs the deferred events that no state defers any more.
   */
  endDelays(most: number, by?: number): void {
    this.deferred.release();
    for (
      let left = most;
      left > 0 && this.invalidation === null && this.hasDueDelays(by);
      left -= 1
    ) {
      if (this.deferred.areDue || !this.#actors.endDelay()) return;
      this.deferred.release();
      if (this.isFull) return;
    }
  }

  /**
   * Runs an event. Returns null on success, and otherwise the reason for refusing the event.
   *
   * If the machine throws, this execution normally becomes invalid. The entity then restores a new
   * one from the record, which also undoes mutations of the context.
   *
   * Set `mustGoOn` if such a restore would repeat or lose work. An error then leaves the execution
   * valid and fails only the event, provided that the event has had no effect yet.
   */
  take(event: EventObject, work: Work | undefined, mustGoOn: boolean): Refusal | null {
    const { root } = this;
    const before: unknown = root.getSnapshot();
    const taking = mustGoOn ? { thrown: null } : null;
    this.#taking = taking;
    this.#actors.effects.work = work ?? null;
    root.send(event);
    this.#actors.effects.work = null;
    this.#taking = null;
    const thrown = this.invalidation ?? taking?.thrown;
    if (thrown) return thrown;
    const dropped = droppedEvent(root, before, event);
    return dropped && { reason: 'no_transition', cause: dropped };
  }

  replyTo(request: StoredRequest): EntityReplyTo {
    return new EntityReplyTo(request, this);
  }

  /** Decodes the event of a message. @throws MalformedError */
  readEvent(bytes: Uint8Array): unknown {
    const replyTo = (request: StoredRequest) => {
      this.nested.add(request);
      return this.replyTo(request);
    };
    const event = this.#host.form.readEvent(bytes, { locate: this.#resolver.locate, replyTo });
    const own = fieldsOf(event).replyTo;
    if (own instanceof EntityReplyTo) this.nested.settle(own.request.id);
    return event;
  }

  /**
   * Converts a value from the running machine to the form that an application gets when it reads
   * the entity's snapshot. Each actor in it becomes `{ id }`.
   *
   * @throws NotStorableError
   */
  shown(value: unknown): unknown {
    return this.#host.form.shown(value, this.#resolver);
  }

  /** Encodes the output of the finished machine as a reply. */
  readonly output = (): Reply => this.#replyOf(this.root.getSnapshot().output);

  /** Sets the reply of a request. The first reply wins. */
  close(ask: Ask, reply: Reply): void {
    if (ask.answer !== null) return;
    this.asks.close(ask, reply);
    this.markDirty();
  }

  /**
   * Delivers a reply to the `askEntity` invocation that waits for it. The reply is dropped if the
   * machine has left the invoking state.
   *
   * `refusal` is set if handling this reply has repeatedly crashed the process. The machine then
   * does not get the reply, and this execution becomes invalid.
   */
  receiveReply(id: string, { answer }: Reply, refusal: Refusal | null): void {
    const [caller] = this.#actors.tree.running((actor) => awaitsAnswer(actor, id));
    if (caller && refusal) this.#invalidate(refusal);
    else if (caller) giveAnswer(caller, answer);
  }

  // ---- store, then act --------------------------------------------------------------------------

  /** Encodes the next record. @throws NotStorableError, after which this execution is unusable */
  record(): Written {
    const { tree, counter, storedDelays: delays, spentDelays: spent } = this.#actors;
    const { clock, form, delegationMs } = this.#host;
    const at = clock.wallNow();
    const effects = this.#actors.effects.take();
    const { stored: deferred, areDue } = this.deferred;
    // A finished entity replies to its pending requests with its output, but not while it has
    // actions to run. An action may still send its own reply, through a `replyTo` in the context.
    // Another record is written after the actions, and the remaining requests get the output then.
    const isOver = this.isFinished && !areDue && !effects.some(({ kind }) => kind === 'action');
    const output = isOver ? this.output : null;
    let stored = NO_ASKS;
    const asks: Parameters<RecordForm['write']>[0]['asks'] = (held) => {
      const nested = this.nested.store(held, isOver, this.#host.warn);
      stored = this.asks.store(held, at, at - delegationMs, output);
      return nested ? { ...stored, nested } : stored;
    };
    const root = tree.root.getPersistedSnapshot();
    const { firedAt } = this.#actors.machineClock;
    const unwritten = {
      life: this.generation,
      at,
      counter,
      firedAt,
      root,
      delays,
      spent,
      effects,
      asks,
    };
    const body = form.write({ ...unwritten, deferred }, this.#resolver, this.#recordBytes);
    const transitions = this.transitions?.take(tree.root.getSnapshot().context);
    const { answered, receipts } = stored;
    let awaitedUntil = 0;
    for (const ask of stored.asks)
      if (!ask.answer) awaitedUntil = Math.max(awaitedUntil, ask.until);
    const messages = this.#messages;
    for (const { ask, reply } of answered) {
      if (ask.back) messages.push(answerTo(ask.back, reply.bytes));
    }
    const hasMoved = this.#hasMoved;
    this.#hasMoved = false;
    this.#recordBytes = body.length;
    this.#messages = [];
    this.#messageBytes = 0;
    this.#hasActions = effects.some(({ kind }) => kind !== 'start');
    this.isDirty = false;
    this.hasUnrecordedEffects = false;
    const nextDelay = this.#actors.delays.all[0]?.due ?? null;
    const due = dueOfWork(tree, this.#hasActions || areDue) ?? nextDelay;
    return {
      body,
      format: deferred ? 3 : 2,
      hasDeferred: deferred !== undefined,
      due,
      nextDelay,
      awaitedUntil,
      snapshot: tree.root.getSnapshot(),
      hasMoved,
      messages,
      transitions,
      answered,
      receipts,
    };
  }

  /**
   * Runs the effects of the last record. Call it only after that record is stored.
   *
   * Some requests can be answered only by one of these effects, because nothing else holds their
   * `replyTo`. Those that are still unanswered afterwards get the reply `undefined`, and are
   * returned.
   */
  act(): readonly Answered[] {
    this.#actors.effects.run();
    this.hasActed = true;
    this.hasRecoveredActions = false;
    this.hasUnrecordedEffects = this.#hasActions;
    const ended = this.invalidation ? [] : this.asks.effectsRan();
    // A reply to another entity is a stored message, so it needs another write.
    if (ended.some(({ ask }) => ask.back !== null)) this.markDirty();
    return ended;
  }

  /**
   * From now on, the machine's delays do not fire, and it ignores the events from its running code.
   * Called before this execution ends, as when its shard moves or the entity is deleted.
   */
  stopInput(): void {
    this.#actors.delays.stop();
    this.#actors.isInputStopped = true;
  }

  /** Discards the effects that have not run, and signals running code to stop. */
  stop(cause?: AbortCause): void {
    this.#actors.stop(cause);
  }

  // ---- ActorsOwner: called by the actors --------------------------------------------------------

  moved(): void {
    this.#hasMoved = true;
  }

  markDirty(): void {
    if (this.isDirty) return;
    this.isDirty = true;
    this.#host.wake();
  }

  threw(cause: unknown): void {
    this.#invalidate({ reason: 'threw', cause });
  }

  #invalidate(refusal: Refusal): void {
    this.invalidation ??= refusal;
    this.markDirty();
  }

  refuses(cause: unknown): boolean {
    const taking = this.#taking;
    if (taking) taking.thrown = { reason: 'threw', cause };
    return taking !== null;
  }

  post(to: EntityRef, event: EventObject, once: string | null = null): void {
    const { form, id: from, trace } = this.#host;
    const { work } = this.#actors.effects;
    const replyTo: unknown = Reflect.get(event, 'replyTo');
    try {
      const bytes = form.writeEvent(event, (request) => this.#pass(request));
      const back = replyTo instanceof EntityReplyTo ? this.#addressOf(replyTo.request) : null;
      const traced = (work ? work.run(trace) : trace()) ?? null;
      const body = writeMessage({ type: 'event', from, event: bytes, back, trace: traced });
      this.addMessage({ kind: to.kind, key: to.key, once, body });
    } catch (cause) {
      if (!(cause instanceof NotStorableError)) throw cause;
      this.#invalidate({ reason: 'not_storable', cause });
    }
  }

  addMessage(message: Outgoing): void {
    this.#messages.push(message);
    this.#messageBytes += message.body.length;
    this.markDirty();
  }

  ask(to: EntityRef, event: EventObject, id: string): void {
    this.post(to, this.#withReplyTo(event, id));
  }

  #withReplyTo(event: EventObject, id: string): EventObject {
    const { node: from, delegationMs: timeoutMs } = this.#host;
    return Object.assign({}, event, { replyTo: this.replyTo({ id, from, timeoutMs, back: null }) });
  }

  #postOld({ key, to, event, question: id }: OldMessage): void {
    this.post(to as EntityRef, id === null ? event : this.#withReplyTo(event, id), key);
  }

  /**
   * Called for each `replyTo` in an event that is sent to another entity. Returns its request as
   * the receiver will see it, with the return address for the reply. If the request came from an
   * entity, the reply goes straight to that entity. If it came from the application, the reply
   * comes back to this entity.
   */
  #pass(request: StoredRequest): StoredRequest {
    this.nested.settle(request.id);
    const ask = this.asks.get(request.id);
    if (ask?.back && !isPersistent(ask.id)) this.asks.drop(ask.id);
    else if (ask) ask.isLent = true;
    const back = this.#addressOf(request);
    // If the request already has its reply, drop the return address, since nobody waits for a
    // second reply.
    return { ...request, id: idOf(back), back: this.nested.isAnswered(request) ? null : back };
  }

  #addressOf({ id, back }: StoredRequest): ReturnAddress {
    const { kind, key } = this.#host.self;
    return back ?? { kind, key, life: this.generation, id };
  }

  // ---- AnswerHost: called by a `replyTo` --------------------------------------------------------

  answer(request: StoredRequest, value: unknown, isDelegated: boolean): void {
    const { id, back } = request;
    this.nested.answer(request);
    const ask = this.asks.get(id);
    if (ask?.answer) return;
    const reply = this.#replyOf(value);
    if (isDelegated) this.#host.answered(id, reply);
    else if (ask) this.close(ask, reply);
    // This entity does not track the request in `asks`. Either the `replyTo` arrived nested in an
    // event, as in `event.order.replyTo`, or the request has already been forwarded. Add the
    // request now, so that the next write sends the reply.
    else if (back) this.close(this.asks.begin({ id, print: null, until: 0, back }), reply);
  }

  delegate(replyTo: EntityReplyTo): boolean {
    const { id, back } = replyTo.request;
    this.nested.settle(id);
    const until = this.#host.clock.wallNow() + this.#host.delegationMs;
    const ask = this.asks.get(id) ?? (back && this.asks.begin({ id, print: null, until, back }));
    if (!ask || ask.answer !== null) return false;
    ask.isLent = true;
    this.#host.delegated(replyTo, ask.until);
    return true;
  }

  #replyOf(value: unknown): Reply {
    const { form, self } = this.#host;
    if (typeof value !== 'object' || value === null) return form.reply({ value });
    try {
      return form.reply({ value: outward(value, this.root, self) });
    } catch (error) {
      if (error instanceof NotStorableError) return form.reply({ refused: error.message });
      throw error;
    }
  }
}

function isAttempting(actor: AnyActorRef): boolean {
  return actor.getSnapshot().step?.status === 'running';
}

/** Whether the actor is a step that waits for a permit, and so runs no code at present. */
function isQueued(actor: AnyActorRef): boolean {
  return actor.getSnapshot().step?.status === 'queued';
}

/**
 * The id under which other entities know a forwarded request: `<generation id>/<original id>`.
 *
 * The original id is URI-encoded to escape `=` and `#`. An id that starts with `=` or contains `#`
 * makes the receiver keep the reply long after the call, to detect duplicates (see
 * `request-id.ts`). A forwarded request does not need that.
 */
export function idOf({ life, id }: ReturnAddress): string {
  return `${life}/${encodeURIComponent(id)}`;
}
