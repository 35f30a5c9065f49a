/**
 * Stands between the records of a peer and its association. It passes each message on at once, or
 * else lets it wait in the work line.
 *
 * Only a message that may run the application's code has to fit into a time slice. The others wait
 * only behind earlier messages, so that the peer's messages keep their order. The exceptions are in
 * `precedence.ts`.
 */
import { lengthOf } from '../../codec/bytes.ts';
import { MalformedError } from '../../codec/malformed.ts';
import type { Reader } from '../../codec/reader.ts';
import { LINE } from '../../limits/line.ts';
import type { Limits } from '../../limits.ts';
import { ANY_MACHINE, type Subject } from '../../load/fair-lane.ts';
import type { TimedCall } from '../../load/overload.ts';
import { NODE_OVERLOADED } from '../../load/refusals.ts';
import type { WorkLine } from '../../load/work-line.ts';
import type { Bytes, Clock } from '../../ports.ts';
import { Fifo } from '../../support/fifo.ts';
import { type DataSink, readData, SYSTEM_ACTOR } from '../../wire/data.ts';
import type { ActorTable, LocalActor, Precedence } from './actor-table.ts';
import type { IncomingAsks } from './incoming-asks.ts';
import type { PendingAsks } from './pending-asks.ts';
import { systemPrecedence } from './precedence.ts';

/** What the gates of one node share. */
export interface GateHost {
  readonly line: WorkLine;
  readonly ports: { readonly clock: Pick<Clock, 'now'> };
  readonly table: Pick<ActorTable, 'get'>;
  readonly limits: Pick<Limits, 'maxDataQueueBytes'>;
  readonly reporter: { bug(error: unknown): void };
  /** Sends overdue heartbeats. It is called after each message, whose handler may take long. */
  readonly keepAlive?: (() => void) | undefined;
  /** The number of messages to this node that wait in the line, which other nodes may share. */
  waitingMessages: number;
}

/** The association behind a gate. */
interface Receiver extends Required<Omit<DataSink, 'asked' | 'handled'>> {
  readonly incomingAsks: Pick<IncomingAsks, 'fail'>;
  acceptsAsk(target: number, ask: number): boolean;
  readonly pending: Pick<PendingAsks, 'get'>;
  countReceived(count: number): void;
  asked(...ask: [...Parameters<DataSink['asked']>, isAccepted: boolean, found?: LocalActor]): void;
  /** Null once the association is closed. */
  readonly outbox: object | null;
  readonly rejectLink: (() => void) | null;
}

export class MessageGate implements DataSink {
  readonly #to: Receiver;
  readonly #reader: Reader;
  readonly #host: GateHost;
  readonly #line: WorkLine;
  /** The bytes of the present record that no waiting message accounts for yet. */
  #uncountedBytes = 0;
  /** The peer's asks to actors that wait in the line. */
  readonly #asks = new Fifo<TimedCall>();
  /** The peer's messages of moves that wait in the line. */
  #waitingMoves = 0;

  constructor(to: Receiver, reader: Reader, host: GateHost) {
    this.#to = to;
    this.#reader = reader;
    this.#host = host;
    this.#line = host.line;
  }

  /** Dispatches the messages of a record. Returns null, or why the record is malformed. */
  receive(body: Bytes): string | null {
    this.#line.beginRecord();
    this.#uncountedBytes = lengthOf(body);
    return readData(body, this.#reader, this);
  }

  get isClosed(): boolean {
    return this.#to.outbox === null;
  }

  sent(target: number, payload: unknown, bytes: number): void {
    const name: unknown = target === SYSTEM_ACTOR && Array.isArray(payload) && payload[0];
    const runsCode = target !== SYSTEM_ACTOR || name === 'topic';
    const mayStart = runsCode ? this.#line.admitsMessage() : !this.#line.hasMessages;
    if (mayStart) return this.#to.sent(target, payload, bytes);
    // A stopping peer waits for its marker, and has no time for this node's backlog.
    if (name === 'queue.mark') return this.#overtake(1, this.#to.sent, target, payload, bytes);
    const actor = this.#host.table.get(target);
    const precedence =
      target === SYSTEM_ACTOR ? systemPrecedence(payload) : actor?.precedenceOf?.(payload);
    if (precedence) return this.#pass(precedence, 1, this.#to.sent, target, payload, bytes);
    const isInput = name === 'topic' || name === 'stream.item' || name === 'observed';
    const subject = isInput ? ANY_MACHINE : this.#subjectOf(target, payload);
    this.#waitFor(subject, this.#to.sent, target, payload, bytes);
  }

  asked(target: number, ask: number, timeoutMs: number, payload: unknown, bytes: number): void {
    // A stop tells the peer which asks it has accepted, and those include the waiting ones.
    const isAccepted = this.#to.acceptsAsk(target, ask);
    const actor = this.#host.table.get(target);
    // The calls of services run in the slices of a line of their own.
    const runsCode = target !== SYSTEM_ACTOR && !actor?.measuresAsks;
    const mayStart = runsCode ? this.#line.admitsMessage() : !this.#line.hasMessages;
    if (mayStart) this.#to.asked(target, ask, timeoutMs, payload, bytes, isAccepted, actor);
    else if (runsCode && isAccepted) this.#waitOrRefuse(target, ask, timeoutMs, payload, bytes);
    else {
      const precedence = target === SYSTEM_ACTOR ? systemPrecedence(payload) : undefined;
      this.#pass(precedence, 1, this.#to.asked, target, ask, timeoutMs, payload, bytes, isAccepted);
    }
  }

  /**
   * Asks that have timed out are skipped, so one that stays in the line is behind one-way messages.
   * A further ask is then refused at once, so that a group can pass it on to another member.
   */
  #waitOrRefuse(
    target: number,
    ask: number,
    timeoutMs: number,
    payload: unknown,
    bytes: number,
  ): void {
    const now = this.#host.ports.clock.now();
    const oldest = this.#asks.first;
    const isStuck = oldest && now - oldest.readAt >= oldest.timeoutMs + LINE.overdueMs;
    if (isStuck && timeoutMs <= oldest.timeoutMs) {
      this.#to.incomingAsks.fail(target, ask, 'busy', 'no', NODE_OVERLOADED);
      return this.#wait(this.#to.countReceived, 1);
    }
    this.#asks.push({ readAt: now, timeoutMs });
    this.#waitFor(this.#subjectOf(target, payload), () => {
      this.#asks.shift();
      this.#to.asked(target, ask, timeoutMs, payload, bytes, true);
    });
  }

  replied(ask: number, payload: unknown): void {
    if (!this.#line.hasMessages) this.#to.replied(ask, payload);
    else this.#passReply(this.#to.replied, ask, payload);
  }

  failed(ask: number, payload: unknown): void {
    if (!this.#line.hasMessages) this.#to.failed(ask, payload);
    else this.#passReply(this.#to.failed, ask, payload);
  }

  cancelled(ask: number): void {
    if (this.#line.hasMessages) this.#wait(this.#to.cancelled, ask);
    else this.#to.cancelled(ask);
  }

  unreadable(code: number, target: number, ask: number, error: Error): void {
    if (this.#line.hasMessages) this.#wait(this.#to.unreadable, code, target, ask, error);
    else this.#to.unreadable(code, target, ask, error);
  }

  tallied(count: number): void {
    if (this.#line.hasMessages) this.#wait(this.#to.tallied, count);
    else this.#to.tallied(count);
  }

  handled(): void {
    this.#host.keepAlive?.();
  }

  #subjectOf(target: number, payload: unknown): Subject | undefined {
    const actor = this.#host.table.get(target);
    if (actor?.subjectOf) return actor.subjectOf(payload);
    // The delays of a child have the number of its root.
    return actor?.isChild ? ANY_MACHINE : target;
  }

  #passReply(method: DataSink['replied'], ask: number, payload: unknown): void {
    const { precedence, target = SYSTEM_ACTOR } = this.#to.pending.get(ask) ?? {};
    if (target === SYSTEM_ACTOR) this.#pass(precedence, 0, method, ask, payload);
    else this.#waitFor(ANY_MACHINE, method, ask, payload);
  }

  /** Handles a message while others wait. `count` is what it adds to the association's tally. */
  #pass<TArgs extends unknown[]>(
    precedence: Precedence,
    count: number,
    method: (...args: TArgs) => void,
    ...args: TArgs
  ): void {
    if (precedence === undefined) return this.#wait(method, ...args);
    if (precedence === 'ahead' && this.#waitingMoves === 0)
      return this.#overtake(count, method, ...args);
    this.#waitingMoves += 1;
    this.#wait(() => {
      this.#waitingMoves -= 1;
      method.apply(this.#to, args);
    });
  }

  /** The message is counted only at its place, because the peer's own count may still wait. */
  #overtake<TArgs extends unknown[]>(
    count: number,
    method: (...args: TArgs) => void,
    ...args: TArgs
  ): void {
    method.apply(this.#to, args);
    if (count === 0 || !this.#line.hasMessages) return;
    this.#to.countReceived(-count);
    this.#wait(this.#to.countReceived, count);
  }

  #wait<TArgs extends unknown[]>(method: (...args: TArgs) => void, ...args: TArgs): void {
    this.#waitFor(undefined, method, ...args);
  }

  /** Takes a method and its arguments, because a closure would slow down the other messages too. */
  #waitFor<TArgs extends unknown[]>(
    subject: Subject | undefined,
    method: (...args: TArgs) => void,
    ...args: TArgs
  ): void {
    const [to, host, line] = [this.#to, this.#host, this.#line];
    const run = () => {
      host.waitingMessages -= 1;
      try {
        if (!to.isClosed) method.apply(to, args);
      } catch (error) {
        if (error instanceof MalformedError && to.rejectLink) to.rejectLink();
        else host.reporter.bug(error);
      }
      this.handled();
    };
    const bytes = this.#uncountedBytes - this.#reader.unreadBytes();
    this.#uncountedBytes -= bytes;
    host.waitingMessages += 1;
    line.addMessage(run, { sender: to, subject }, bytes + LINE.messageBytes);
    // A full line drops nothing. Some messages run now, so that TCP holds further ones back.
    const maxBytes = LINE.queuesPerLine * host.limits.maxDataQueueBytes;
    line.runMessagesWhile(() => line.bytes > maxBytes);
  }
}
