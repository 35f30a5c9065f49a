import type { DeadLetterReason } from '../../inspect/dead-letter.ts';
import type { ActorException } from '../../inspect/reporter.ts';
import { ANY_MACHINE, type Subject } from '../../load/fair-lane.ts';
import type { ReplyTo, Sender } from './reply-to.ts';

/**
 * Whether a number from a peer can identify an actor. Number 0 is reserved for the system actor.
 */
export function isActorNumber(number: unknown): number is number {
  return Number.isSafeInteger(number) && typeof number === 'number' && number > 0;
}

/** The actors of this run of the node, by number. Numbers are never reused. */
export class ActorTable extends Map<number, LocalActor> {
  /** Numbers of XState actors. Messages may contain these actors, which arrive as references. */
  readonly numbers = new WeakMap<object, number>();
  #last = 0;
  /** Actors with a reserved slot that do not run yet. */
  #starting = 0;

  /** Whether `maxActors` actors run or are being started, not counting the system actor. */
  isFull(maxActors: number): boolean {
    return this.size + this.#starting > maxActors;
  }

  /** Reserves a slot for an actor. Call the result once the start has succeeded or failed. */
  reserve(): () => void {
    this.#starting += 1;
    return () => {
      this.#starting -= 1;
    };
  }

  nextNumber(): number {
    this.#last += 1;
    return this.#last;
  }

  /**
   * Assigns an actor number to a `replyTo`, so that it can be sent in a message. The first message
   * to that number is the reply. `ended` is called when the ask is settled.
   */
  numberOfReplyTo(replyTo: ReplyTo, ended: (number: number) => void): number {
    const known = this.numbers.get(replyTo);
    if (known !== undefined) return known;
    const number = this.nextNumber();
    this.numbers.set(replyTo, number);
    const close = () => {
      this.delete(number);
      ended(number);
    };
    if (replyTo.lend(close)) this.set(number, answererOf(replyTo));
    return number;
  }
}

/**
 * A stand-in actor for an ask that was forwarded to another node. Its first message is the reply.
 */
function answererOf(replyTo: ReplyTo): LocalActor {
  const text = 'a replyTo only receives the answer to an ask, and cannot be asked itself';
  return {
    receive: (answer) => replyTo.send(answer),
    subjectOf: () => ANY_MACHINE,
    receiveAsk: (_, asking) => asking.fail('failed', 'no', new TypeError(text)),
    snapshot: () => ({ state: undefined }),
    // Nothing to stop: the stand-in is removed when the ask is settled.
    stop: () => {},
  };
}

/** `normal`: the actor finished. `stopped`: a call stopped the actor. */
export type EndReason = 'normal' | 'stopped' | 'error';

/** The state that observers see. It is wrapped, because undefined is a valid state. */
export interface ActorState {
  readonly state: unknown;
}

/**
 * - `ahead`: a message of a move, which overtakes all messages except earlier ones of moves.
 * - `behind`: a message of a move that overtakes nothing, so that the later ones wait for it too.
 */
export type Precedence = 'ahead' | 'behind' | undefined;

export interface LocalActor {
  receive(message: unknown, from: Sender): void;
  receiveAsk(message: unknown, replyTo: ReplyTo, from: Sender, trace?: string): void;
  /** True if the actor records its own spans, for which `receiveAsk` gets the trace context. */
  readonly measuresAsks?: boolean;
  /**
   * The current state, or after the end the last state. Null while the actor has none. `has` is the
   * stamp of a state that the observer has, from which a room may send only the changes.
   */
  snapshot(has?: number): ActorState | null;
  /**
   * Calls `changed` whenever `snapshot` has a new state, until the returned function is called.
   * Supports one callback at a time, and costs nothing without one. Actors whose state never
   * changes omit the method.
   */
  observe?(changed: () => void): () => void;
  /** Ends the actor permanently. With an error, the actor counts as failed. Pending asks fail. */
  stop(error?: unknown): void;
  /** Resolves once an asynchronous actor is idle or, after its end, has finished its last work. */
  settled?(): Promise<void>;
  /** The number of sent messages, as opposed to asks, that the actor has not finished handling. */
  unfinishedSends?(): number;
  /** Returns a function that says whether one of those that it has now is still unfinished. */
  markSends?(): (() => boolean) | undefined;
  /** The number of messages that count towards `limits.maxMailbox`. */
  mailboxLength?(): number;
  /** For an endpoint: whether the message may overtake those that wait for the thread. */
  precedenceOf?(message: unknown): Precedence;
  /** The machine whose delays must wait for the message, if it is not this actor. */
  subjectOf?(message: unknown): Subject | undefined;
  /** For a receiver with a queue of its own: whether its senders should pause. */
  isBackedUp?(): boolean;
  /** Whether a call that a replica has read from `asks` by `time` waits for the method's slots. */
  awaitsSlot?(asks: object, method: unknown, time: number): boolean;
  /** The methods of a replica that do not share this method's slots. */
  unrelatedMethods?(method: unknown): string[];
  /** True while the actor has a pending delayed event or promise. */
  isWaiting?(): boolean;
  /** True if the actor handles one message at a time, so that asking itself would deadlock. */
  readonly isSerial?: boolean;
  /** Only the parent of this actor may stop it: `stop` does nothing. */
  readonly isChild?: boolean;
}

export interface ActorHost {
  /**
   * Called exactly once. `detail`: the error, or after a normal end the output. `message` is the
   * message that has caused the error, which may quote its secrets.
   */
  ended(reason: EndReason, detail?: unknown, message?: unknown): void;
  /** Logs an exception of the actor. Omitted by rooms and keys, which have their own reports. */
  logException?(exception: ActorException): void;
  /** A sent message was not delivered, or the actor threw `error` (reason `threw`). */
  deadLetter(reason: DeadLetterReason, message: unknown, from: Sender, error?: unknown): void;
  /** A user function threw outside the handling of a message, as `terminate` can. */
  threw(error: unknown): void;
}
