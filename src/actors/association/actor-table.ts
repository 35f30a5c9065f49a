import type { DeadLetterReason } from '../../inspect/dead-letter.ts';
import type { ReplyTo, Sender } from './reply-to.ts';

/** Whether other nodes may use the number for an actor. Number 0 is the service of each node. */
export function isActorNumber(number: unknown): number is number {
  return Number.isSafeInteger(number) && typeof number === 'number' && number > 0;
}

/** The actors of this run of the node. Each number is used once. */
export class ActorTable extends Map<number, LocalActor> {
  /** Numbers of XState actors. Messages may contain these actors, which arrive as references. */
  readonly numbers = new WeakMap<object, number>();
  #last = 0;
  /** Actors with a reserved slot that do not run yet. */
  #starting = 0;

  /** Whether `maxActors` actors run or are being started, not counting the service. */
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
   * Gives a `replyTo` a number, so that messages may contain the `replyTo`. A message to the number
   * is the answer. `ended` is called when the ask is settled.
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

/** Receives the answer to an ask that was passed on to another node: the first message. */
function answererOf(replyTo: ReplyTo): LocalActor {
  const text = 'a replyTo takes the answer to an ask, and cannot be asked itself';
  return {
    receive: (answer) => replyTo.send(answer),
    receiveAsk: (_, asking) => asking.fail('failed', 'no', new TypeError(text)),
    snapshot: () => ({ state: undefined }),
    // Ends with the ask.
    stop: () => {},
  };
}

/** `normal`: the actor finished. `stopped`: a call stopped the actor. */
export type EndReason = 'normal' | 'stopped' | 'error';

/** The state for other nodes, which may be undefined. */
export interface ActorState {
  readonly state: unknown;
}

export interface LocalActor {
  receive(message: unknown, from: Sender): void;
  receiveAsk(message: unknown, replyTo: ReplyTo, from: Sender): void;
  /** The current state, or after the end the last state. Null while the actor has none. */
  snapshot(): ActorState | null;
  /**
   * Calls back when `snapshot` returns a new state, until the returned function is called. Takes
   * one callback at a time, and costs nothing without a callback. Missing: the state never changes.
   */
  observe?(changed: () => void): () => void;
  /** Ends the actor for good. With an error, the actor counts as failed. Open asks fail. */
  stop(error?: unknown): void;
  /** Of an asynchronous actor: resolves after its messages, or once ended after its last work. */
  settled?(): Promise<void>;
  /** True while a planned event or a promise of the actor is pending. */
  isWaiting?(): boolean;
  /** The actor handles one message at a time, and would wait forever for its own answer. */
  readonly isSerial?: boolean;
  /** Only the parent of this actor may stop it: `stop` does nothing. */
  readonly isChild?: boolean;
}

export interface ActorHost {
  /** Called exactly once. `detail`: the error, or after a normal end the output. */
  ended(reason: EndReason, detail?: unknown): void;
  /** A sent message was not delivered, or the actor threw `error` (reason `threw`). */
  deadLetter(reason: DeadLetterReason, message: unknown, from: Sender, error?: unknown): void;
  /** A function of the user threw while it handled no message. */
  threw(error: unknown): void;
}
