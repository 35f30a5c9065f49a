/**
 * Runs one entity. The actors compute, the execution stores one record, and then the effects run in
 * their order. Events that arrive during a write share the next write. Messages between the actors
 * of an entity are not held back, since a crash would lose some.
 */
import type { AnyActorRef, EventObject } from 'xstate';
import { ActorRefBase } from '../../actors/association/actor-ref-base.ts';
import { droppedEvent } from '../../actors/running/actor-facts.ts';
import { NotStorableError, OnceConflictError } from '../../errors/durable.ts';
import { FIXED } from '../../limits.ts';
import type { Random, Timer, Work } from '../../ports.ts';
import type { Foreign } from '../../wire/payload/foreign.ts';
import type { Answer, StoredActor, StoredEffect, StoredMessage } from '../record/entity-record.ts';
import { readAnswer } from './ask.ts';
import { Asks, type FinalAnswer, type Question } from './asks.ts';
import { type ActorsHost, type ActorsOwner, EntityActors } from './entity-actors.ts';
import { AskFailedError, MachineThrewError } from './failures.ts';
import { EntityReplyTo } from './logic/entity-reply-to.ts';
import { outward } from './logic/outward.ts';
import type { PreparedMachine } from './logic/prepare-machine.ts';
import type { Delivery } from './outbox.ts';
import { type Places, RecordForm, type Unwritten } from './record-form.ts';
import { Statements } from './statements.ts';

/**
 * After a longer write, another node may have run the effects of the record. The execution then
 * asks the store before it runs them.
 */
const SURE_FOR_MS = 1_500;
/** Records with unfinished work are due at once: a new owner continues the work by itself. */
export const AT_ONCE = 1;

/** One record, as the store needs it. */
export interface Written {
  readonly body: Uint8Array;
  /** When the entity has work without being asked, in milliseconds since 1970; null: never. */
  readonly due: number | null;
  /** Of the root machine. */
  readonly snapshot: object;
  readonly answers: readonly FinalAnswer[];
  /** The keys of the messages for other entities that the record holds. */
  readonly messages: readonly string[];
}

export interface ExecutionHost extends ActorsHost {
  readonly random: Random;
  /** Writes and reads references to actors outside the entity. */
  readonly foreign: Foreign;
  /** How long effects that have run wait for the next record, to share its write. */
  readonly settleMs: number;
  /** Rejects unless the record is stored. */
  store(written: Written): Promise<void>;
  /** Rejects unless the last record is still the present one. */
  confirm(): Promise<void>;
  /** The execution is over. Changes since the last record are lost. */
  ended(reason: unknown): void;
}

export interface LastRecord {
  readonly record: Uint8Array;
  /** From the version of the machine that wrote the record to the present one. */
  migrate(root: StoredActor): StoredActor;
}

export class Execution implements ActorsOwner {
  readonly #host: ExecutionHost;
  readonly #form: RecordForm;
  readonly #places: Places;
  readonly #actors: EntityActors;
  readonly #asks: Asks;
  readonly #life: string;
  readonly #statements: Statements;
  /** Effects have run, and the store does not know it. */
  #isUnsettled = false;
  #expiring: Timer = null;
  #isClosing = false;
  #end: { readonly reason: unknown } | null = null;
  #thrown: MachineThrewError | null = null;
  /** The question whose event the machine takes at this moment. */
  #asking: string | null = null;
  /** Questions have come since the last record. */
  #wasAsked = false;

  /** `last`: null for an entity that is new. @throws UnreadableRecordError */
  constructor(machine: PreparedMachine, host: ExecutionHost, last: LastRecord | null) {
    this.#host = host;
    this.#form = RecordForm.of(host);
    this.#statements = new Statements({
      clock: host.clock,
      store: () => this.#store(),
      confirm: () => host.confirm(),
      failed: (error) => this.halt(error),
    });
    this.#asks = new Asks({
      touch: () => this.touch(),
      answerOf: (value) => this.#answerOf(value),
    });
    this.#places = {
      placeOf: (actor) => this.#actors.tree.placeOf(actor),
      replyTo: (question) => new EntityReplyTo(question, this.#asks),
    };
    const read = last && this.#form.read(last.record, this.#places);
    const stored = read && last ? { ...read, root: last.migrate(read.root) } : null;
    if (stored) this.#asks.restore(stored.asks, Math.max(0, host.clock.wallNow() - stored.at));
    this.#life = stored?.life ?? Buffer.from(host.random.bytes(6)).toString('base64url');
    const keys = `${host.id}/${this.#life}`;
    try {
      this.#actors = new EntityActors(machine, host, keys, this, stored);
    } catch (reason) {
      this.#end = { reason };
      throw reason;
    }
  }

  get root(): AnyActorRef {
    return this.#actors.tree.root;
  }

  /** The computed snapshot of the root machine, which may not be stored yet. */
  get snapshot(): { readonly status: string; readonly output?: unknown } {
    return this.#actors.tree.root.getSnapshot();
  }

  /** Nothing is under way: the entity may sleep. */
  get isIdle(): boolean {
    const isQuiet = !this.#statements.isBusy && !this.#isUnsettled;
    const isAlone = this.#actors.outbox.isEmpty && !this.#asks.areLent;
    return isQuiet && isAlone && !this.hasRunningCode;
  }

  get hasRunningCode(): boolean {
    return this.#actors.tree.hasRunningCode;
  }

  get hasRunningPromise(): boolean {
    return this.#actors.tree.hasRunningPromise;
  }

  /**
   * Resolves with the reply of the machine, else with undefined, when the record with the answer is
   * stored. A repeated question does not run again. `isOnTrial`: a write with the event has failed,
   * and no other event shares the next one.
   */
  ask(
    event: EventObject,
    question: Question,
    work: Work | null = null,
    isOnTrial = false,
  ): Promise<unknown> {
    if (this.#end) return Promise.reject(this.#end.reason);
    const { id } = question;
    if (!this.#asks.fits(question)) return Promise.reject(new OnceConflictError(id));
    const isKnown = this.#asks.isKnown(question);
    const stored = this.#asks.stored(id);
    // Another node may have taken over: the record with that answer must still be the last one.
    if (stored) return this.read().then(() => readAnswer(stored));
    const output = this.#output;
    if (!isKnown && output) return this.read().then(() => readAnswer(output));
    // A delay or a promise may spoil the state before the event or after it, within the same write.
    const fault = isOnTrial ? this.#fault() : null;
    if (fault) this.threw(fault);
    if (!isKnown) this.#asks.begin(question);
    const answer = this.#asks.wait(id);
    // A question of the last record may have to wait long for the next one.
    if (isKnown) this.#expireLater();
    // After a failure in this turn the question waits for the next execution.
    this.#actors.effects.work = work;
    const dropped = isKnown || this.#thrown ? null : this.#run(event, question);
    this.#actors.effects.work = null;
    if (isOnTrial && this.#fault() === null) this.#wasAsked = false;
    if (dropped === null) return answer;
    // Nothing has come of the event, so it may be sent again. The state must be the present one.
    this.#asks.drop(id);
    return this.read().then(() => {
      throw new AskFailedError('no_transition', 'no', dropped);
    });
  }

  /** Returns an error when the machine has no transition for the event of an ask. */
  #run(event: EventObject & { readonly replyTo?: unknown }, question: Question): Error | null {
    // An actor that passes a question on has put the `replyTo` of its asker there.
    const isLent = event.replyTo instanceof ActorRefBase || question.isSent === true;
    const { root } = this.#actors.tree;
    const before: unknown = root.getSnapshot();
    const replyTo = isLent ? null : new EntityReplyTo(question, this.#asks);
    // After a spread with a further field, V8 makes a new shape for each object.
    const asked = replyTo ? Object.assign({}, event, { replyTo }) : event;
    this.#asking = question.id;
    // A machine that has thrown takes no event: the next execution gets the question.
    if (!this.#thrown) root.send(asked);
    this.#asking = null;
    const isExpected = this.#thrown !== null || question.isSent === true;
    const dropped = isExpected ? null : droppedEvent(root, before, asked);
    if (dropped !== null) return dropped;
    this.#wasAsked = true;
    this.touch();
    return null;
  }

  /** Why no record can hold the computed state; null if one can. */
  #fault(): NotStorableError | null {
    const { tree, outbox } = this.#actors;
    const rest = { life: this.#life, at: 0, counter: 0, delays: [], effects: [] };
    try {
      const state = { root: tree.root.getPersistedSnapshot(), messages: outbox.all };
      this.#form.write({ ...state, ...rest, asks: () => [], checkAnswers: () => {} }, this.#places);
      return null;
    } catch (error) {
      // The write meets other errors again, and reports them.
      return error instanceof NotStorableError ? error : null;
    }
  }

  /** The event of the question is in the last record. */
  hasRecorded(question: string): boolean {
    return this.#asks.isRecorded(question);
  }

  acknowledge(questions: readonly string[]): void {
    this.#asks.acknowledge(questions);
  }

  /** Resolves when the store has confirmed or replaced the last record after this call. */
  read(): Promise<void> {
    if (this.#end) return Promise.reject(this.#end.reason);
    return this.#statements.read();
  }

  /** A statement is under way or planned, so the next write may hold more than a new event. */
  get isBusy(): boolean {
    return this.#end === null && this.#statements.isBusy;
  }

  /** Resolves with the end of that statement, whatever its outcome. */
  afterStatement(): Promise<void> {
    return this.#statements.join().catch(() => {});
  }

  /** What happens later in this turn does not share the write. */
  writeNow(): void {
    this.#statements.begin();
  }

  /** Before a sleep, which may last for years: the last record leaves old answers out. */
  tidy(): void {
    if (this.#asks.areOld(this.#host.clock.wallNow())) this.touch();
  }

  /** Ends the execution after a last record, which says that the effects have run. */
  async close(reason: unknown): Promise<void> {
    this.#isClosing = true;
    this.#actors.delays.stop();
    while (this.#end === null) {
      if (this.#isUnsettled) this.touch();
      if (!this.#statements.isBusy) break;
      await this.#statements.rest();
    }
    this.halt(reason);
  }

  /** Ends the execution at once: nothing more is stored, and no effect runs. */
  halt(reason: unknown): void {
    if (this.#end) return;
    this.#end = { reason };
    this.#host.clock.clearTimeout(this.#expiring);
    this.#actors.stop();
    this.#asks.fail(reason);
    this.#statements.halt(reason);
    this.#host.ended(reason);
  }

  // ---- what the actors tell ---------------------------------------------------------------------

  touch(): void {
    if (this.#end === null) this.#statements.touch();
  }

  threw(error: unknown): void {
    this.#thrown ??= new MachineThrewError(error, this.#asking);
    this.touch();
  }

  delivered({ question }: StoredMessage, result: Delivery): void {
    if (this.#end) return;
    if (question !== null) {
      if ('value' in result) this.#asks.answer(question, result.value);
      else this.#asks.refuse(question, String(result.error));
    }
    this.#settleLater();
  }

  // ---- storing, then acting ---------------------------------------------------------------------

  async #store(): Promise<void> {
    const thrown = this.#thrown;
    if (thrown) {
      // Another node may have taken over: the event may fit the present state.
      await this.#host.confirm();
      throw thrown;
    }
    const { clock } = this.#host;
    this.#isUnsettled = false;
    const sentAt = clock.now();
    const dateSent = clock.wallNow();
    const effects = this.#actors.effects.take();
    await this.#host.store(this.#write(effects, dateSent));
    // This process may have stood still, while another node took the entity over. `now` does not
    // count the time of a suspended machine; the date does.
    const tookMs = Math.max(clock.now() - sentAt, clock.wallNow() - dateSent);
    if (tookMs > SURE_FOR_MS) await this.#host.confirm();
    if (this.#end) return;
    this.#asks.release();
    this.#actors.effects.run();
    if (!this.#thrown && this.#asks.effectsRan()) this.#expireLater();
    // Code that never rests must not hold up the end.
    this.#actors.isDeaf = this.#isClosing;
    if (effects.some(({ kind }) => kind !== 'start')) this.#settleLater();
  }

  #write(effects: readonly StoredEffect[], at: number): Written {
    const { tree, counter, outbox, storedDelays } = this.#actors;
    const output = this.#output;
    const messages = outbox.all;
    const body = this.#bytes({
      life: this.#life,
      at,
      counter,
      root: tree.root.getPersistedSnapshot(),
      delays: storedDelays,
      messages,
      effects,
      asks: (held) => this.#asks.store(held, at, output),
      checkAnswers: (faultOf) => this.#asks.check(faultOf),
    });
    const isBusy = effects.length > 0 || messages.length > 0 || tree.hasRunningCode;
    const due = isBusy ? AT_ONCE : (this.#actors.delays.all[0]?.due ?? null);
    const keys = messages.map(({ key }) => key);
    return { body, due, snapshot: this.snapshot, answers: this.#asks.final, messages: keys };
  }

  #bytes(record: Unwritten): Uint8Array {
    const wasAsked = this.#wasAsked;
    this.#wasAsked = false;
    try {
      return this.#form.write(record, this.#places);
    } catch (error) {
      // Without a question, the own work of the entity has failed, and would fail in each process.
      if (!wasAsked && error instanceof NotStorableError) throw new MachineThrewError(error, null);
      throw error;
    }
  }

  /** The answer of a finished entity. Null for one that runs. */
  get #output(): Answer | null {
    const { status, output } = this.snapshot;
    return status === 'done' ? this.#answerOf(output) : null;
  }

  #answerOf(value: unknown): Answer {
    if (typeof value !== 'object' || value === null) return { value };
    try {
      return { value: outward(value, this.#actors.tree.root, this.#host.self) };
    } catch (error) {
      if (error instanceof NotStorableError) return { refused: error.message };
      throw error;
    }
  }

  /** Stores soon that the effects have run, unless another record comes first. */
  #settleLater(): void {
    this.#isUnsettled = true;
    if (!this.#isClosing) this.#statements.touchWithin(this.#host.settleMs);
  }

  /** Ends open questions at their time limits. */
  #expireLater(): void {
    const { clock } = this.#host;
    if (this.#expiring !== null) return;
    const next = this.#asks.expire(clock.wallNow());
    if (next === null) return;
    this.#expiring = clock.setTimeout(
      () => {
        this.#expiring = null;
        this.#expireLater();
      },
      Math.min(Math.ceil(next - clock.wallNow()), FIXED.maxTimerMs),
    );
  }
}
