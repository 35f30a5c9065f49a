/**
 * The machine of one entity in memory: the steps "compute" and "act". It takes events, gives the
 * record of its state, and runs the effects once that record is stored. It waits for nothing: the
 * entity decides when each of these happens, and makes a new execution when this one is spoiled.
 */
import type { AnyActorRef, EventObject } from 'xstate';
import type { EntityRef } from '../../actors/refs/entity-ref.ts';
import { droppedEvent } from '../../actors/running/actor-facts.ts';
import { type EntityErrorReason, NotStorableError } from '../../errors/durable.ts';
import type { AbortCause } from '../../errors/steps.ts';
import { fieldsOf } from '../../fields.ts';
import type { Work } from '../../ports.ts';
import type {
  EntityRecord,
  OldMessage,
  ReturnAddress,
  StoredQuestion,
} from '../record/entity-record.ts';
import { answerTo, type Outgoing, writeMessage } from '../record/message.ts';
import { isPersistent } from '../record/request-id.ts';
import { type Answered, type Ask, Asks, type Reply, type StoredAsks } from './asks.ts';
import { CarriedQuestions } from './carried-questions.ts';
import { type ActorsHost, type ActorsOwner, EntityActors } from './entity-actors.ts';
import type { Fit } from './fit.ts';
import { awaitsAnswer, giveAnswer } from './logic/ask-logic.ts';
import { type AnswerHost, EntityReplyTo } from './logic/entity-reply-to.ts';
import { isInvokedCode } from './logic/invoked-logic.ts';
import { outward } from './logic/outward.ts';
import type { PreparedMachine } from './logic/prepare-machine.ts';
import { STEP_EVENT } from './logic/step-attempt.ts';
import { halts, loss, unreadable } from './misfits.ts';
import type { Places, RecordForm } from './record-form.ts';
import { startWork } from './restore.ts';
import type { StepLog, Steps } from './step-log.ts';

/** Records with unfinished work are due at once: a new owner continues the work by itself. */
export const AT_ONCE = 1;

/**
 * A write takes no further event beyond these: effects and messages by their number, and by their
 * bytes with those of the answers. A statement of this size takes some 20 ms.
 */
const FULL_PARTS = 1_000;
const FULL_BYTES = 262_144;
/** Each action may store a copy of the context. */
const FULL_COPY_BYTES = 4_194_304;

const NO_ASKS: StoredAsks = { asks: [], spilledUntil: 0, answered: [], receipts: [] };

export interface ExecutionHost extends ActorsHost {
  /** When this node got the entity's shard, in milliseconds since 1970. Default: now. */
  readonly ownedSince?: number;
  /** This node. */
  readonly node: StoredQuestion['from'];
  /** How long other entities and actors may take for an answer. */
  readonly lentMs: number;
  /** The trace of the running code. */
  trace(): string | undefined;
  /** An actor outside has got the `replyTo`, and may answer until that time. */
  lent(replyTo: EntityReplyTo, until: number): void;
  /** That actor has answered. The answer has to outlast this execution. */
  answered(id: string, reply: Reply): void;
}

export interface LastRecord {
  readonly record: Uint8Array;
  /** From the version of the machine that wrote the record to the present one. */
  fit(record: EntityRecord): Fit;
}

/** A record with the messages and receipts that share its write. */
export interface Written extends Pick<StoredAsks, 'answered' | 'receipts'> {
  readonly body: Uint8Array;
  /** When the entity has work without being asked, in milliseconds since 1970; null: never. */
  readonly due: number | null;
  /** When its next delay ends. */
  readonly nextDelay: number | null;
  /** Until this date, askers wait for answers that others are to give. */
  readonly awaitedUntil: number;
  /** Of the root machine. */
  readonly snapshot: {
    readonly status: string;
    readonly value?: unknown;
    readonly context?: unknown;
  };
  /** The root machine has left its state since the last record, and may be back in it. */
  readonly hasMoved: boolean;
  readonly messages: readonly Outgoing[];
  /** Missing when nobody counts them, or when there are none. */
  readonly steps: Steps | undefined;
}

/** Nothing comes of an event. */
export interface Refusal {
  readonly reason: EntityErrorReason;
  readonly cause: unknown;
}

export class Execution implements ActorsOwner, AnswerHost {
  /** See `EntityRecord`. */
  readonly life: string;
  readonly asks: Asks;
  readonly carried: CarriedQuestions;
  /**
   * The machine has thrown, or has sent what cannot be stored: this execution is of no more use.
   */
  spoiled: Refusal | null = null;
  /** Something has changed since the last record. */
  isDirty = false;
  /** Effects have run, and the last record does not say so. */
  isUnsettled = false;
  /** The store has taken a record of this execution, and its effects have begun. */
  hasActed = false;
  /** The record from which this execution began has actions that have yet to run. */
  hasInheritedActions = false;
  readonly #host: ExecutionHost;
  readonly #actors: EntityActors;
  readonly #places: Places;
  /** The code that the record had as running. */
  #inherited: readonly AnyActorRef[] = [];
  #recordBytes: number;
  #messages: Outgoing[] = [];
  #messageBytes = 0;
  /** The last record has effects that are done once they have run. */
  #hasActions = false;
  #hasMoved = false;
  /** While an event runs whose throw need not spoil the execution. */
  #taking: { thrown: Refusal | null } | null = null;

  /** `last`: null for an entity that is new. @throws UnreadableRecordError */
  constructor(machine: PreparedMachine, host: ExecutionHost, last: LastRecord | null) {
    const { form, clock, random } = host;
    this.#host = host;
    this.#places = {
      placeOf: (actor) => this.#actors.tree.placeOf(actor),
      replyTo: (question) => new EntityReplyTo(question, this),
    };
    const fit = last?.fit(this.#read(last.record));
    if (fit?.misfits.some(halts)) throw unreadable(host.id, fit.misfits.filter(halts));
    const stored = fit?.record ?? null;
    // Time under this owner extends no receipt, or an entity that is often evicted would keep all.
    const pausedMs = stored ? Math.max(0, (host.ownedSince ?? clock.wallNow()) - stored.at) : 0;
    this.asks = new Asks(stored ?? NO_ASKS, pausedMs, form.nothing);
    this.carried = new CarriedQuestions(stored?.carried);
    this.life = stored?.life ?? Buffer.from(random.bytes(6)).toString('base64url');
    this.#recordBytes = last?.record.length ?? 0;
    this.#actors = new EntityActors(machine, host, `${host.id}/${this.life}`, this, stored);
    this.#actors.start(machine, stored);
    if (stored) this.#inherit(stored);
    if (fit) this.#follow(fit);
  }

  /** A `replyTo` that the record has in several places is one object, as it was before. */
  #read(record: Uint8Array): EntityRecord {
    const known = new Map<string, EntityReplyTo>();
    const replyTo = (question: StoredQuestion) => {
      // A question that was passed on after its answer has no way back, and is another object.
      const name = `${question.back === null} ${question.id}`;
      const found = known.get(name) ?? this.replyTo(question);
      known.set(name, found);
      return found;
    };
    return this.#host.form.read(record, { placeOf: this.#places.placeOf, replyTo });
  }

  /** What a changed machine starts or drops is stored at once, so that it happens only once. */
  #follow({ starts, misfits }: Fit): void {
    try {
      for (const start of starts) startWork(start, this.#actors.tree, this.#actors);
    } catch (error) {
      this.stop();
      throw error;
    }
    for (const misfit of misfits.filter(({ reason, isTold }) => reason === 'dropped' || isTold)) {
      this.#host.warn(loss(misfit));
      this.touch();
    }
  }

  #inherit({ effects, messages }: EntityRecord): void {
    this.#inherited = this.#actors.tree.running(isInvokedCode);
    this.hasInheritedActions = effects.length > 0;
    for (const message of messages) this.#postOld(message);
  }

  get root(): AnyActorRef {
    return this.#actors.tree.root;
  }

  get steps(): StepLog | null {
    return this.#host.steps;
  }

  get isFinished(): boolean {
    return this.root.getSnapshot().status === 'done';
  }

  /** See `deafen`. */
  get isDeaf(): boolean {
    return this.#actors.isDeaf;
  }

  get hasRunningCode(): boolean {
    return this.#actors.tree.hasRunningCode;
  }

  get hasRunningPromise(): boolean {
    return this.#actors.tree.hasRunningPromise;
  }

  /** Discarding this execution would repeat an attempt of a step. */
  get hasOpenAttempts(): boolean {
    return this.#actors.openAttempts > 0;
  }

  /** Aborts the running attempts, and queues their steps for the next owner. */
  handOverAttempts(): void {
    for (const step of this.#actors.tree.running(isAttempting)) {
      step.send({ type: STEP_EVENT.handedOver });
    }
  }

  /** Gives each step all its retries again. False when the entity has no step. */
  resetAttempts(): boolean {
    const steps = this.#actors.tree.running((actor) => 'step' in actor.getSnapshot());
    for (const step of steps) step.send({ type: STEP_EVENT.reset });
    return steps.length > 0;
  }

  /** Whether a delay is due, and was so by that date. */
  hasDueDelays(by = Number.POSITIVE_INFINITY): boolean {
    return this.#actors.delays.areDueBy(by);
  }

  /** The unfinished work of the record is still under way, or code that it has started is. */
  get hasInheritedWork(): boolean {
    // Until a record says that the actions have run, a death makes them run again.
    if (this.hasInheritedEffects || this.isUnsettled || this.hasDueDelays()) return true;
    const running = this.#actors.tree.running(isInvokedCode);
    return !running.every(isQueued) && this.#inheritedAs('done').length === 0;
  }

  /** Actions of the record have yet to run, or its code is running. */
  get hasInheritedEffects(): boolean {
    return this.hasInheritedActions || !this.#inheritedAs('active').every(isQueued);
  }

  /**
   * The names of the code of the record that a time limit has stopped, or that waits for a turn.
   */
  get postponedCode(): readonly string[] {
    return [...this.#inheritedAs('stopped'), ...this.#inheritedAs('active').filter(isQueued)].map(
      ({ src }) => String(src),
    );
  }

  /** The names of the code that starts after the next write. */
  get startingCode(): readonly string[] {
    return this.#starting.map(({ src }) => String(src));
  }

  /** The code that starts after the next write counts as work of the record. */
  inheritStarts(): void {
    this.#inherited = this.#starting;
  }

  get #starting(): readonly AnyActorRef[] {
    const starts = this.#actors.effects.held.filter(({ kind }) => kind === 'start');
    return starts
      .map(({ self }) => self)
      .filter((actor) => isInvokedCode(actor) && actor.getSnapshot().status === 'active');
  }

  #inheritedAs(status: string): readonly AnyActorRef[] {
    return this.#inherited.filter((each) => each.getSnapshot().status === status);
  }

  /** The next write should take no further event. */
  get isFull(): boolean {
    const effects = this.#actors.effects.held.length;
    return (
      effects + this.#messages.length >= FULL_PARTS ||
      effects * this.#recordBytes >= FULL_COPY_BYTES ||
      this.#messageBytes + this.asks.answeredBytes >= FULL_BYTES ||
      this.steps?.isFull(this.#recordBytes) === true
    );
  }

  // ---- compute ----------------------------------------------------------------------------------

  /** Ends at most so many delays that were due by that date, in their order. */
  endDelays(most: number, by?: number): void {
    for (let left = most; left > 0 && this.spoiled === null && this.hasDueDelays(by); left -= 1) {
      if (!this.#actors.endDelay() || this.isFull) return;
    }
  }

  /**
   * Runs an event. `mustGoOn`: a new execution would repeat or lose work, so a throw that has left
   * no trace does not spoil this one. Otherwise it does, which also undoes changes in place.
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
    const thrown = this.spoiled ?? taking?.thrown;
    if (thrown) return thrown;
    const dropped = droppedEvent(root, before, event);
    return dropped && { reason: 'no_transition', cause: dropped };
  }

  replyTo(question: StoredQuestion): EntityReplyTo {
    return new EntityReplyTo(question, this);
  }

  /** The event of a message. @throws MalformedError */
  readEvent(bytes: Uint8Array): unknown {
    const replyTo = (question: StoredQuestion) => {
      this.carried.add(question);
      return this.replyTo(question);
    };
    const event = this.#host.form.readEvent(bytes, { placeOf: this.#places.placeOf, replyTo });
    const own = fieldsOf(event).replyTo;
    if (own instanceof EntityReplyTo) this.carried.settle(own.question.id);
    return event;
  }

  /** A part of the state, as readers of the record get it. @throws NotStorableError */
  shown(value: unknown): unknown {
    return this.#host.form.shown(value, this.#places);
  }

  /** The answer of a finished entity. */
  readonly output = (): Reply => this.#replyOf(this.root.getSnapshot().output);

  /** The first answer counts. */
  close(ask: Ask, reply: Reply): void {
    if (ask.answer !== null) return;
    this.asks.close(ask, reply);
    this.touch();
  }

  /**
   * The answer to an `askEntity`. Nobody hears it when the machine has left the state.
   * `refusal`: this answer has ended its process again and again.
   */
  hear(id: string, { answer }: Reply, refusal: Refusal | null): void {
    const [asker] = this.#actors.tree.running((actor) => awaitsAnswer(actor, id));
    if (asker && refusal) this.#spoil(refusal);
    else if (asker) giveAnswer(asker, answer);
  }

  // ---- store, then act --------------------------------------------------------------------------

  /** @throws NotStorableError, after which this execution is of no more use */
  record(): Written {
    const { tree, counter, storedDelays: delays, spentDelays: spent } = this.#actors;
    const { clock, form, lentMs } = this.#host;
    const at = clock.wallNow();
    const effects = this.#actors.effects.take();
    // The last actions may still answer from the context, and another record follows them.
    const isOver = this.isFinished && !effects.some(({ kind }) => kind === 'action');
    const output = isOver ? this.output : null;
    let stored = NO_ASKS;
    const asks: Parameters<RecordForm['write']>[0]['asks'] = (held) => {
      const carried = this.carried.store(held, isOver, this.#host.warn);
      stored = this.asks.store(held, at, at - lentMs, output);
      return carried ? { ...stored, carried } : stored;
    };
    const root = tree.root.getPersistedSnapshot();
    const { firedAt } = this.#actors.machineClock;
    const unwritten = { life: this.life, at, counter, firedAt, root, delays, spent, effects, asks };
    const body = form.write(unwritten, this.#places, this.#recordBytes);
    const steps = this.steps?.take(tree.root.getSnapshot().context);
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
    this.isUnsettled = false;
    const isBusy = this.#hasActions || tree.hasRunningCode;
    const nextDelay = this.#actors.delays.all[0]?.due ?? null;
    const due = isBusy ? AT_ONCE : nextDelay;
    return {
      body,
      due,
      nextDelay,
      awaitedUntil,
      snapshot: tree.root.getSnapshot(),
      hasMoved,
      messages,
      steps,
      answered,
      receipts,
    };
  }

  /** Runs the effects of the last record, which is stored. Returns the questions that end so. */
  act(): readonly Answered[] {
    this.#actors.effects.run();
    this.hasActed = true;
    this.hasInheritedActions = false;
    this.isUnsettled = this.#hasActions;
    const ended = this.spoiled ? [] : this.asks.effectsRan();
    // An answer for another entity leaves with a write.
    if (ended.some(({ ask }) => ask.back !== null)) this.touch();
    return ended;
  }

  /** Before a last record: delays and the events of running code change nothing any more. */
  deafen(): void {
    this.#actors.delays.stop();
    this.#actors.isDeaf = true;
  }

  /** No effect runs any more, and running code is told to stop. */
  stop(cause?: AbortCause): void {
    this.#actors.stop(cause);
  }

  // ---- what the actors tell ---------------------------------------------------------------------

  moved(): void {
    this.#hasMoved = true;
  }

  touch(): void {
    if (this.isDirty) return;
    this.isDirty = true;
    this.#host.wake();
  }

  threw(cause: unknown): void {
    this.#spoil({ reason: 'threw', cause });
  }

  #spoil(refusal: Refusal): void {
    this.spoiled ??= refusal;
    this.touch();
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
      const bytes = form.writeEvent(event, (question) => this.#pass(question));
      const back = replyTo instanceof EntityReplyTo ? this.#addressOf(replyTo.question) : null;
      const traced = (work ? work.run(trace) : trace()) ?? null;
      const body = writeMessage({ type: 'event', from, event: bytes, back, trace: traced });
      this.#messages.push({ kind: to.kind, key: to.key, once, body });
      this.#messageBytes += body.length;
      this.touch();
    } catch (cause) {
      if (!(cause instanceof NotStorableError)) throw cause;
      this.#spoil({ reason: 'not_storable', cause });
    }
  }

  ask(to: EntityRef, event: EventObject, id: string): void {
    this.post(to, this.#withReplyTo(event, id));
  }

  #withReplyTo(event: EventObject, id: string): EventObject {
    const { node: from, lentMs: timeoutMs } = this.#host;
    return Object.assign({}, event, { replyTo: this.replyTo({ id, from, timeoutMs, back: null }) });
  }

  #postOld({ key, to, event, question: id }: OldMessage): void {
    this.post(to as EntityRef, id === null ? event : this.#withReplyTo(event, id), key);
  }

  /** The question as another entity gets it, which answers to the first entity on its way. */
  #pass(question: StoredQuestion): StoredQuestion {
    this.carried.settle(question.id);
    const ask = this.asks.get(question.id);
    if (ask?.back && !isPersistent(ask.id)) this.asks.drop(ask.id);
    else if (ask) ask.isLent = true;
    const back = this.#addressOf(question);
    // Nobody waits for a second answer, so the receiver owes none.
    return { ...question, id: idOf(back), back: this.carried.isAnswered(question) ? null : back };
  }

  #addressOf({ id, back }: StoredQuestion): ReturnAddress {
    const { kind, key } = this.#host.self;
    return back ?? { kind, key, life: this.life, id };
  }

  // ---- what a `replyTo` tells -------------------------------------------------------------------

  answer(question: StoredQuestion, value: unknown, isLent: boolean): void {
    const { id, back } = question;
    this.carried.answer(question);
    const ask = this.asks.get(id);
    if (ask?.answer) return;
    const reply = this.#replyOf(value);
    if (isLent) this.#host.answered(id, reply);
    else if (ask) this.close(ask, reply);
    // The question lay somewhere inside a message, or was passed on from here.
    else if (back) this.close(this.asks.begin({ id, print: null, until: 0, back }), reply);
  }

  lend(replyTo: EntityReplyTo): boolean {
    const { id, back } = replyTo.question;
    this.carried.settle(id);
    const until = this.#host.clock.wallNow() + this.#host.lentMs;
    const ask = this.asks.get(id) ?? (back && this.asks.begin({ id, print: null, until, back }));
    if (!ask || ask.answer !== null) return false;
    ask.isLent = true;
    this.#host.lent(replyTo, ask.until);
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

/** A step that waits for its turn ends no process. */
function isQueued(actor: AnyActorRef): boolean {
  return actor.getSnapshot().step?.status === 'queued';
}

/** The id of a passed question in other entities. It must not look like a lasting one. */
export function idOf({ life, id }: ReturnAddress): string {
  return `${life}/${encodeURIComponent(id)}`;
}
