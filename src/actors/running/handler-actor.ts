import { isThenable } from '../../codec/realm.ts';
import { OpenCount } from '../../support/open-count.ts';
import type { ActorHost, ActorState, LocalActor } from '../association/actor-table.ts';
import type { ReplyTo, Sender } from '../association/reply-to.ts';
import type { Handler } from '../refs/behavior.ts';

export class HandlerActor implements LocalActor {
  readonly #handler: Handler;
  readonly #maxMailbox: number;
  readonly #host: ActorHost;
  readonly #open = new Set<ReplyTo>();
  /** The number of promises that have not settled. */
  #unsettled = 0;
  readonly #sends = new OpenCount();
  /** Called when the last promise has settled. */
  #idle: (() => void) | null = null;

  constructor(handler: Handler, maxMailbox: number, host: ActorHost) {
    this.#handler = handler;
    this.#maxMailbox = maxMailbox;
    this.#host = host;
  }

  #isFull(): boolean {
    return this.#unsettled >= this.#maxMailbox;
  }

  receive(message: unknown, from: Sender): void {
    if (this.#isFull()) return this.#host.deadLetter('mailbox_full', message, from);
    try {
      const result = this.#handler(message, undefined);
      if (!isThenable(result)) return;
      const finished = this.#sends.add();
      this.#wait(result, finished, (error) => {
        finished();
        this.#sendFailed(message, from, error);
      });
    } catch (error) {
      this.#sendFailed(message, from, error);
    }
  }

  #sendFailed(message: unknown, from: Sender, error: unknown): void {
    this.#host.logException?.({ error, message, isSent: true });
    this.#host.deadLetter('threw', message, from, error);
  }

  mailboxLength(): number {
    return this.#unsettled;
  }

  unfinishedSends(): number {
    return this.#sends.size;
  }

  markSends(): () => boolean {
    return this.#sends.mark();
  }

  receiveAsk(message: unknown, replyTo: ReplyTo): void {
    if (this.#isFull()) return replyTo.fail('busy', 'no');
    try {
      const result = this.#handler(message, replyTo);
      if (isThenable(result)) this.#answerLater(result, message, replyTo);
      else if (this.#isAnswer(result)) replyTo.send(result);
      else this.#keepOpen(replyTo);
    } catch (error) {
      this.#askFailed(message, replyTo, error);
    }
  }

  #askFailed(message: unknown, replyTo: ReplyTo, error: unknown): void {
    replyTo.fail('failed', 'yes', error);
    this.#host.logException?.({ error, message, isSent: false });
  }

  #isAnswer(result: unknown): boolean {
    return result !== undefined || this.#handler.length < 2;
  }

  #keepOpen(replyTo: ReplyTo): void {
    if (replyTo.isDone) return;
    this.#open.add(replyTo);
    replyTo.hold(() => this.#open.delete(replyTo));
  }

  #answerLater(result: PromiseLike<unknown>, message: unknown, replyTo: ReplyTo): void {
    this.#keepOpen(replyTo);
    this.#wait(
      result,
      (value) => {
        if (this.#isAnswer(value)) replyTo.send(value);
      },
      (error) => this.#askFailed(message, replyTo, error),
    );
  }

  /** Calls `done` or `failed` exactly once, even if a thenable settles several times. */
  #wait(
    result: PromiseLike<unknown>,
    done: (value: unknown) => void,
    failed: (error: unknown) => void,
  ): void {
    this.#unsettled += 1;
    const ended = () => {
      this.#unsettled -= 1;
      if (this.#unsettled === 0) this.#idle?.();
    };
    Promise.resolve(result).then(
      (value) => {
        ended();
        done(value);
      },
      (error: unknown) => {
        ended();
        failed(error);
      },
    );
  }

  /** A function has no state. */
  snapshot(): ActorState {
    return { state: undefined };
  }

  async settled(): Promise<void> {
    if (this.#unsettled === 0) return;
    await new Promise<void>((resolve) => {
      this.#idle = resolve;
    });
  }

  stop(error?: unknown): void {
    for (const replyTo of [...this.#open]) replyTo.fail('stopped', 'yes', error);
    this.#host.ended(error === undefined ? 'stopped' : 'error', error);
  }
}
