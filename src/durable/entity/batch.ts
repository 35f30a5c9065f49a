/**
 * The first entries of a queue, which share a write. A batch decides what comes of each entry: it
 * has run before, the machine takes it, or it is refused. Nobody hears of that before the write.
 */

import type { EventObject } from 'xstate';
import { ActorRefBase } from '../../actors/association/actor-ref-base.ts';
import { EntityError, type EntityErrorReason, OnceConflictError } from '../../errors/durable.ts';
import { textOf } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import { kindOf } from '../../inspect/dead-letter.ts';
import type { Work } from '../../ports.ts';
import { type Answered, type Ask, isLasting, type Receipt, type Reply } from '../executor/asks.ts';
import { type Execution, idOf, type Refusal, type Written } from '../executor/execution.ts';
import { isOfInvocation } from '../executor/logic/ask-logic.ts';
import { isMachine } from '../executor/logic/prepare-machine.ts';
import { markedAsWhole } from '../executor/logic/whole-events.ts';
import { replyToPaths } from '../executor/reply-to-paths.ts';
import type { ReturnAddress, StoredQuestion } from '../record/entity-record.ts';
import { eventPrint } from '../record/event-print.ts';
import { answerTo, type EventMessage, type Outgoing, readMessage } from '../record/message.ts';
import type { InboxRow, RefusedRow } from '../store/entity-store.ts';
import type { EntityHost, EntityPlace } from './entity-host.ts';
import { checkEvent, InvalidEventError, misspeltFirst, passSchema } from './event-checks.ts';
import { holds } from './expectation.ts';
import { answered, DONE, failed, type Outcome } from './outcome.ts';
import type { Entry, EventRequest, Queue, Request } from './queue.ts';
import { type RefusedCall, refusedCalls } from './refusals.ts';
import type { Parts, StoredEntity } from './stored-entity.ts';

/** An outcome, or the id of the question whose answer is the outcome. */
type Verdict = Outcome | string;

/** Makes the execution of a new entity, or says why its machine cannot begin. */
type Begin = (input?: () => unknown) => Execution | Refusal;

/** What an earlier run of a request has left. */
type Known = { readonly print: string | null; readonly answer: Uint8Array | null };

export class Batch implements Parts {
  /** One for each entry, in the order of the queue. */
  readonly verdicts: Verdict[] = [];
  /** The entries whose events the machine has taken. */
  readonly taken: Entry[] = [];
  readonly receipts: Receipt[] = [];
  readonly messages: Outgoing[] = [];
  readonly ran: number[] = [];
  readonly refused: RefusedRow[] = [];
  /** See `WriteRequest`. */
  readonly ranOnce: string[] = [];
  readonly refusedCalls: RefusedCall[] = [];
  readonly letters: { readonly event: unknown; readonly refusal: Refusal }[] = [];
  /** Of messages that belong to a trace, and whether each has failed. */
  readonly works: (readonly [Work, boolean])[] = [];
  /** The write also holds what the entity has done by itself. */
  hasOwnWork: boolean;
  /** See `Envelope`. */
  inputPrint: string | null = null;
  /** The answer to an `askEntity` has spoiled the execution. */
  hasFailedAnswer = false;
  /** Null while the entity has not begun. */
  execution: Execution | null;
  /** A new execution would repeat or lose work. See `Execution.take`. */
  readonly mustGoOn: boolean;
  readonly #place: EntityPlace;
  readonly #host: EntityHost;
  readonly #record: StoredEntity;
  readonly #begin: Begin;
  readonly #storesRefusals: boolean;
  /** The `once` of each of `refused` that has one. */
  #refusedOnce: Map<number, string> | null = null;

  constructor(
    place: EntityPlace,
    host: EntityHost,
    record: StoredEntity,
    execution: Execution | null,
    begin: Begin,
  ) {
    this.#place = place;
    this.#host = host;
    this.#record = record;
    this.#begin = begin;
    this.#storesRefusals = host.refusals.needWrite(record.id);
    this.execution = execution;
    this.hasOwnWork = execution?.isDirty ?? false;
    this.mustGoOn =
      execution !== null && (this.hasOwnWork || execution.isUnsettled || execution.hasRunningCode);
  }

  get hasParts(): boolean {
    if (this.#storesRefusals && this.refusedCalls.length > 0) return true;
    return this.ran.length + this.refused.length + this.receipts.length > 0;
  }

  /** Takes the next entry. When that spoils the execution, the batch is of no more use. */
  add(entry: Entry): void {
    const { request } = entry;
    if (request.type === 'event') return void this.verdicts.push(this.#event(entry, request));
    if (request.type === 'row') this.#row(entry, request.row);
    if (request.type === 'answer') this.#answer(entry, request.id, request.reply);
    this.verdicts.push(DONE);
  }

  /** Takes an entry that does not run. */
  skip(outcome: Outcome): void {
    this.verdicts.push(outcome);
  }

  /** All that the write of the record carries. */
  partsWith({ receipts, messages }: Written): Parts {
    const { ran, refused, ranOnce, refusedCalls, inputPrint } = this;
    if (!this.hasParts) return { receipts, messages, ranOnce, refusedCalls, inputPrint };
    return {
      receipts: [...this.receipts, ...receipts],
      messages: [...messages, ...this.messages],
      ran,
      refused,
      ranOnce,
      refusedCalls,
      inputPrint,
    };
  }

  /**
   * The store has the batch: its entries leave the queue, and their callers hear. Returns the
   * entries that wait for an answer.
   */
  commit(queue: Queue, written: Written | null): readonly Entry[] {
    const entries = queue.take(this.verdicts.length);
    const answers = written?.answered ?? [];
    const opened: Entry[] = [];
    for (const [place, entry] of entries.entries()) {
      const verdict = this.verdicts[place] ?? DONE;
      if (typeof verdict !== 'string') entry.settle(verdict);
      else queue.wait(verdict, entry);
    }
    tell(queue, answers);
    for (const entry of entries) if (entry.caller) opened.push(entry);
    const { id } = this.#record;
    this.tellLetters('no');
    for (const [work, hasFailed] of this.works) work.end(hasFailed);
    if (written === null) this.#notify(opened);
    const isUnstored = written === null && !this.hasParts;
    for (const call of isUnstored ? this.refusedCalls : []) this.#host.refusals.add(id, call);
    return opened;
  }

  /** `maybe`: the store may lack the refusals, and then the messages get another turn. */
  tellLetters(delivered: 'no' | 'maybe'): void {
    const { id } = this.#record;
    for (const { event, refusal } of this.letters) {
      const { reason, cause } = refusal;
      this.#host.dead(id, event, new EntityError(id, reason, delivered, { cause }));
    }
  }

  /** Runs the effects of the record. `opened`: as `commit` has returned them. */
  act(queue: Queue, opened: readonly Entry[]): void {
    tell(queue, this.execution?.act() ?? []);
    this.#notify(opened);
  }

  /**
   * The callers that still wait learn that their events are stored, and where their `replyTo` is.
   */
  #notify(opened: readonly Entry[]): void {
    let paths: ReadonlyMap<string, string> | undefined;
    for (const { request, caller } of opened) {
      if (caller === null || request.type !== 'event' || this.execution === null) continue;
      paths ??= replyToPaths(this.execution.root);
      const path = paths.get(request.id);
      const where =
        path === undefined ? 'has kept or passed on its replyTo' : `keeps its replyTo at ${path}`;
      const advice = 'answer it, leave it out of what the machine keeps, or use send()';
      caller.notify('yes', `the event is stored, and the machine ${where}: ${advice}`);
    }
  }

  // ---- requests of programs ---------------------------------------------------------------------

  #event(entry: Entry, request: EventRequest): Verdict {
    const { event, id, print, isSent, from, timeoutMs, until, by, expect } = request;
    this.execution?.asks.acknowledge(request.acknowledged);
    this.#host.refusals.remove(this.#record.id, request.acknowledged);
    const known = this.#known(id);
    const refused = known ? null : this.#record.answerTo(request.callId);
    const before = known
      ? this.#repeated(request, known)
      : refused && this.#outcomeOfCall(request, refused.print, refused.answer);
    // The receipt of an ask to a finished entity lacks the output, which the entity still has.
    const isFinished =
      typeof before === 'object' && before?.type === 'failed' && before.reason === 'finished';
    const givesOutput = !this.#place.kind.isStrict && expect === undefined;
    if (before && !(isFinished && givesOutput && this.execution?.isFinished)) return before;
    // Only a `forget` removes a question that is open.
    if (entry.delivered === 'yes') return failed('forgotten', 'yes', undefined);
    if (request.isCreation) return this.#create(entry, request);
    // An actor that passes a question on has put the `replyTo` of its asker there.
    const isAsked = !isSent && !(Reflect.get(event, 'replyTo') instanceof ActorRefBase);
    const refusal =
      this.#unexpected(expect) ??
      this.#run(entry, isSent ? null : id, entry.caller?.work, by, (execution) => {
        const passed = this.#checked(event);
        const checked = expect === undefined ? passed : Object.assign({}, passed, { by });
        execution.asks.begin({ id, print, until, back: null });
        const replyTo = isAsked && execution.replyTo({ id, from, timeoutMs, back: null });
        // After a spread with a further field, V8 makes a new shape for each object.
        return replyTo ? Object.assign({}, checked, { replyTo }) : checked;
      });
    if (refusal === null) {
      this.#noteRun(id);
      return id;
    }
    const { execution } = this;
    const output =
      refusal.reason === 'finished' && givesOutput && !isSent ? execution?.output() : undefined;
    if (output) this.letters.push({ event, refusal });
    const ask = execution?.asks.get(id);
    // This ask has begun the entity. With a receipt, its repetition does not begin another one.
    if (output && ask?.answer === null) {
      execution?.close(ask, this.#host.form.reply({ ...output.answer, isUnrun: true }));
      return id;
    }
    execution?.asks.drop(id);
    this.refusedCalls.push(...refusedCalls([entry], refusal, true));
    if (output) return answered(output.answer);
    // A node of format 1 repeats its message until it has stored the end of it.
    if (print === null && isLasting(id)) this.#receipt(id, null, this.#replyOf(refusal));
    return failed(refusal.reason, 'no', refusal.cause);
  }

  #unexpected(expect: EventRequest['expect']): Refusal | null {
    const execution = this.#hasBegun ? this.execution : null;
    const { version } = this.#place.kind;
    if (expect === undefined || holds(expect, execution, version, this.#host.form.outside)) {
      return null;
    }
    return { reason: 'unexpected', cause: undefined };
  }

  #create(entry: Entry, { event, id, print, until, by }: EventRequest): Verdict {
    const begun = this.#beginWith(entry, event, by ?? null);
    if (begun === null) {
      // A call with a `once` may be repeated after a `forget`, which it must not undo.
      if (isLasting(id)) this.#receipt(id, print, this.#host.form.nothing);
      return DONE;
    }
    if ('reason' in begun) {
      this.refusedCalls.push(...refusedCalls([entry], begun, true));
      return failed(begun.reason, 'no', begun.cause);
    }
    // With this receipt, a late copy of the request does not undo a `forget`.
    begun.asks.begin({ id, print, until, back: null });
    return id;
  }

  /** Begins the entity with the `input` of the event. Null when it has begun with an equal one. */
  #beginWith(entry: Entry, event: unknown, by: string | null): Execution | Refusal | null {
    const { input } = fieldsOf(event);
    if (entry.refusal) return entry.refusal;
    if (this.#hasBegun)
      return this.#beganWith(input) ? null : { reason: 'exists', cause: undefined };
    const begun = this.#begin(() => input);
    this.execution = 'reason' in begun ? null : begun;
    if ('reason' in begun) return begun;
    this.inputPrint = this.#printOf(input);
    begun.steps?.begunBy(by);
    this.taken.push(entry);
    begun.touch();
    return begun;
  }

  get #hasBegun(): boolean {
    return this.#record.exists || this.taken.length > 0 || this.hasOwnWork;
  }

  /** An entity that `create` has not made matches no input, and that of its kind. */
  #beganWith(input: unknown): boolean {
    const { kind, key } = this.#place;
    const print = this.inputPrint ?? this.#record.envelope?.inputPrint;
    if (print) return print === this.#printOf(input);
    try {
      return input === undefined || this.#printOf(input) === this.#printOf(kind.input?.(key));
    } catch {
      // No call can have an input that fits into no message.
      return false;
    }
  }

  #printOf(input: unknown): string {
    return eventPrint({ input }, this.#host.form.outside);
  }

  #known(id: string): Known | null {
    const inBatch = isLasting(id) ? this.receipts.find((each) => each.id === id) : undefined;
    return this.execution?.asks.get(id) ?? inBatch ?? this.#record.answerTo(id) ?? null;
  }

  #repeated(request: EventRequest, known: Known): Verdict {
    const { id, print, until } = request;
    if (print !== null && known.print !== print) {
      return failed('once_conflict', 'no', new OnceConflictError(id.slice(1)));
    }
    const ask = this.execution?.asks.get(id);
    if (ask) ask.until = Math.max(ask.until, until);
    if (known.answer === null) return id;
    if (isLasting(id)) return this.#outcomeOf(request, known.answer);
    return this.#outcomeOfCall(request, known.print, known.answer);
  }

  /**
   * Only the node has repeated the call, so its caller would take an erased answer for the reply
   * `undefined`. `reason`: why the call was refused, if it was.
   */
  #outcomeOfCall(request: EventRequest, reason: string | null, answer: Uint8Array): Outcome {
    if (answer.length > 0) return this.#outcomeOf(request, answer);
    if (reason) return failed(reason as EntityErrorReason, 'no', undefined);
    return request.isSent
      ? this.#outcomeOf(request, answer)
      : failed('forgotten', 'yes', undefined);
  }

  #outcomeOf({ event }: EventRequest, bytes: Uint8Array): Outcome {
    try {
      const { answer } = this.#host.form.readReply(bytes);
      // The node that has stored this receipt may have died before it told of the dead letter.
      if ('value' in answer && answer.isUnrun) {
        this.letters.push({ event, refusal: { reason: 'finished', cause: undefined } });
      }
      return answered(answer);
    } catch (error) {
      return failed('unreadable', 'yes', error);
    }
  }

  // ---- rows of the inbox ------------------------------------------------------------------------

  #row(entry: Entry, row: InboxRow): void {
    const { form } = this.#host;
    let message: EventMessage | null = null;
    let event: unknown;
    try {
      const read = row.body && readMessage(row.body);
      if (read?.type === 'answer') {
        if (read.life === this.execution?.life)
          this.#answer(entry, read.id, form.readReply(read.answer));
        return void this.ran.push(row.id);
      }
      message = read;
      event = message ? form.readEvent(message.event) : JSON.parse(row.event ?? 'null');
      if (message?.type === 'create') return this.#creation(entry, row, event, message.from);
      checkEvent(event);
      // JSON allows more than a message does, such as a key `__proto__`.
      if (message === null) form.outside.writeAsMessage(event);
    } catch (cause) {
      return this.#refuse(row, event, message?.back ?? null, { reason: 'not_an_event', cause });
    }
    this.#message(entry, row, event, message);
  }

  #creation(entry: Entry, row: InboxRow, event: unknown, by: string | null): void {
    // An input without a print would begin the entity, and fail afterwards.
    this.#printOf(fieldsOf(event).input);
    const begun = this.#beginWith(entry, event, by);
    if (begun !== null && 'reason' in begun) this.#refuse(row, event, null, begun);
    else this.ran.push(row.id);
  }

  /** `event` is for people: the machine gets a copy with its own `replyTo`. */
  #message(entry: Entry, row: InboxRow, event: EventObject, message: EventMessage | null): void {
    const { clock, counters, form } = this.#host;
    const { kind } = this.#place;
    const back = message?.back ?? null;
    const id = onceOf(entry.request);
    const print = id?.startsWith('=') ? eventPrint(event, form.outside) : null;
    const known = id === null ? null : this.#known(id);
    if (id !== null && known) return this.#repeatedRow(row, event, back, { id, print }, known);
    const work = message?.trace
      ? counters.probe?.begin('entity', kind.name, message.trace, kindOf(event))
      : null;
    const refusal = this.#run(
      entry,
      back && idOf(back),
      work ?? undefined,
      message?.from,
      (execution) => {
        const checked = this.#checked(
          message ? (execution.readEvent(message.event) as EventObject) : event,
        );
        const until = clock.wallNow() + kind.onceForMs;
        const isOpen = back !== null && execution.asks.get(idOf(back))?.answer === null;
        if (back && !isOpen) execution.asks.begin({ id: idOf(back), print: null, until, back });
        return checked;
      },
    );
    if (work) this.works.push([work, refusal !== null]);
    if (refusal === null) {
      if (id !== null) {
        this.#receipt(id, print, form.nothing);
        this.#noteRun(id);
      }
      return void this.ran.push(row.id);
    }
    if (back) this.execution?.asks.drop(idOf(back));
    if (id !== null && print === null) this.#receipt(id, null, this.#replyOf(refusal));
    this.#refuse(row, event, back, refusal);
  }

  #repeatedRow(
    row: InboxRow,
    event: EventObject,
    back: ReturnAddress | null,
    { id, print }: Pick<Receipt, 'id' | 'print'>,
    known: Known,
  ): void {
    if (print !== null && known.print !== print) {
      const cause = new OnceConflictError(id.slice(1));
      return this.#refuse(row, event, back, { reason: 'once_conflict', cause });
    }
    this.ran.push(row.id);
    if (back === null) return;
    const ask = this.execution?.asks.get(id);
    if (known.answer !== null) this.messages.push(answerTo(back, known.answer));
    else if (ask) {
      ask.back = back;
      this.execution?.touch();
    }
  }

  /** An event with a `once` has run, so its earlier copies are no dead letters any more. */
  #noteRun(id: string): void {
    if (!id.startsWith('=')) return;
    this.ranOnce.push(id);
    for (const [row, once] of this.#refusedOnce ?? []) {
      const place = once === id ? this.refused.findIndex((each) => each.id === row) : -1;
      if (place === -1) continue;
      this.refused.splice(place, 1);
      this.ran.push(row);
    }
  }

  #refuse(row: InboxRow, event: unknown, back: ReturnAddress | null, refusal: Refusal): void {
    const { reason, cause } = refusal;
    const error = textOf(cause ?? reason);
    this.refused.push({ id: row.id, at: this.#host.clock.wallNow(), reason, error });
    const once = onceOf({ type: 'row', row });
    if (once !== null) {
      this.#refusedOnce ??= new Map();
      this.#refusedOnce.set(row.id, once);
    }
    this.letters.push({ event, refusal });
    for (const inner of this.#invocationsIn(row, back)) {
      this.execution?.carried.settle(idOf(inner));
      this.messages.push(answerTo(inner, this.#replyOf(refusal, this.#record.id).bytes));
    }
    if (back === null) return;
    // An `askEntity` would take the output of a finished entity for the answer to its event.
    const by = isOfInvocation(back.id) ? this.#record.id : undefined;
    const givesOutput = reason === 'finished' && !this.#place.kind.isStrict && !by;
    const output = givesOutput ? this.execution?.output() : undefined;
    this.messages.push(answerTo(back, (output ?? this.#replyOf(refusal, by)).bytes));
  }

  /**
   * An `askEntity` has no time limit, so it hears of a refusal wherever the event has its question.
   */
  #invocationsIn({ body }: InboxRow, back: ReturnAddress | null): readonly ReturnAddress[] {
    const found: ReturnAddress[] = [];
    const replyTo = (question: StoredQuestion) => {
      const inner = question.back;
      if (inner && isOfInvocation(inner.id) && inner.id !== back?.id) found.push(inner);
      return question;
    };
    try {
      const message = body && readMessage(body);
      if (message?.type === 'event')
        this.#host.form.readEvent(message.event, { placeOf: () => null, replyTo });
    } catch {
      // The row is refused because it cannot be read.
    }
    return found;
  }

  #answer(entry: Entry, id: string, reply: Reply): void {
    const ask = this.execution?.asks.get(id);
    if (ask) this.execution?.close(ask, reply);
    else if (isOfInvocation(id)) this.execution?.hear(id, reply, entry.refusal);
    else return;
    this.hasOwnWork = true;
    this.hasFailedAnswer = Boolean(this.execution?.spoiled);
  }

  // ---- the machine ------------------------------------------------------------------------------

  /**
   * Gives the machine an event; null when it is taken. Unless the kind is strict or somebody waits
   * for an answer, the first event begins the entity also without a transition, and is refused all
   * the same if the machine takes its type elsewhere. `question` is the id of the open question.
   */
  #run(
    entry: Entry,
    question: string | null,
    work: Work | undefined,
    by: string | null | undefined,
    eventFor: (execution: Execution) => EventObject,
  ): Refusal | null {
    if (entry.refusal) return entry.refusal;
    const { input, isStrict, keepAwake, machine } = this.#place.kind;
    const mayBegin = input !== null || keepAwake.has(this.#place.key);
    if (!mayBegin && !this.#hasBegun) return { reason: 'not_found', cause: undefined };
    const execution = this.execution ?? this.#begin();
    if ('reason' in execution) return execution;
    this.execution = execution;
    const isFirst = !isStrict && !this.#record.exists && this.taken.length === 0;
    if (execution.isFinished && !isFirst) return { reason: 'finished', cause: undefined };
    let event: EventObject;
    try {
      event = eventFor(execution);
    } catch (cause) {
      if (cause instanceof InvalidEventError) return { reason: 'invalid', cause };
      throw cause;
    }
    if (isStrict) event = markedAsWhole(event);
    execution.steps?.expect(event, by ?? null);
    const wasFinished = execution.isFinished;
    const refusal = wasFinished ? null : execution.take(event, work, this.mustGoOn);
    if (execution.spoiled) entry.refusal = execution.spoiled;
    const isBeginning = refusal?.reason === 'no_transition' && isFirst && question === null;
    if (refusal !== null && !isBeginning) return refusal;
    const isCreator =
      !this.#record.exists && this.taken.length === 0 && !keepAwake.has(this.#place.key);
    if (isCreator) execution.steps?.begunBy(by ?? null);
    this.taken.push(entry);
    execution.touch();
    // A machine that has finished as it began takes no event.
    const unused: Refusal | null = wasFinished ? { reason: 'finished', cause: undefined } : refusal;
    if (unused === null) return null;
    const ask = question === null ? undefined : execution.asks.get(question);
    if (isMachine(machine.source)) {
      const { events } = machine.source;
      if (events.includes(event.type) || wantsToRun(event, ask)) return unused;
      // Any other event only serves to begin the entity, and nothing is lost with it.
      const slip = misspeltFirst(event.type, events);
      if (slip) this.#host.troubled(this.#record.id, slip);
    }
    if (ask) execution.close(ask, execution.output());
    return null;
  }

  /** @throws InvalidEventError */
  #checked(event: EventObject): EventObject {
    const { schema } = this.#place.kind;
    return schema === null ? event : passSchema(schema, event);
  }

  #receipt(id: string, print: string | null, { bytes }: Reply): void {
    this.receipts.push({ id, print, until: 0, answer: bytes });
  }

  #replyOf({ reason, cause }: Refusal, by?: string): Reply {
    const refused = `${this.#record.id} refuses the event: ${textOf(cause ?? reason)}`;
    return this.#host.form.reply({ refused: refused.toWellFormed(), reason, ...(by && { by }) });
  }
}

/** The event has fields of its own, or an `askEntity` would take an output for its answer. */
function wantsToRun(event: EventObject, ask: Ask | undefined): boolean {
  if (ask === undefined) return Object.keys(event).length > 1;
  const hasFields = Object.keys(event).some((field) => field !== 'type' && field !== 'replyTo');
  return hasFields || (ask.back !== null && isOfInvocation(ask.back.id));
}

function tell(queue: Queue, answers: readonly Answered[]): void {
  for (const { ask, reply } of answers) queue.answer(ask.id, answered(reply.answer));
}

/** The id under which the request may have run before. A row of plain SQL has a user's `once`. */
export function onceOf(request: Request): string | null {
  if (request.type === 'event' || request.type === 'forget') return request.id;
  if (request.type !== 'row' || request.row.once === null) return null;
  return request.row.body ? request.row.once : `=${request.row.once}`;
}
