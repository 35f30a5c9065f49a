import type { AskReason, Delivered } from '../../errors/actors.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Work } from '../../ports.ts';
import { onAbort } from '../../support/on-abort.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import { ActorRefBase } from './actor-ref-base.ts';
import { discardAll } from './unsent-streams.ts';

/** The node that has sent a message. */
export interface Sender {
  readonly nodeId: NodeId;
}

/** The caller's side of an ask, to which the reply is sent. */
export interface Asker extends Sender {
  /** `by` is the number of the asked actor. May return the error that has prevented the reply. */
  reply(by: number, ask: number, value: unknown, method?: string): unknown;
  fail(
    by: number,
    ask: number,
    reason: AskReason,
    delivered: Delivered,
    error?: unknown,
    method?: string,
  ): void;
  /** Whether earlier replies of the method overflow the send queue to the caller. */
  overflows?(method: string): boolean;
  /** Registers an ask that was not answered synchronously. Its timeout counts from `readAt`. */
  hold(ask: number, replyTo: ReplyTo, readAt?: number): void;
}

/**
 * The return address of an ask, found in `event.replyTo`. Only the first reply counts; later ones
 * are dropped. Any machine can use a `ReplyTo` as the target of `sendTo`.
 */
export class ReplyTo<TReply = unknown> extends ActorRefBase {
  /** When the caller's timeout expires. Set while the ask is pending. @internal */
  heldUntil = 0;
  /** The tracing state of the ask, or null if it is not traced. @internal */
  work: Work | null = null;
  readonly #association: Asker;
  #method: string | undefined;
  /** The number of the asked actor. @internal */
  readonly by: number;
  readonly #ask: number;
  /**
   * The caller's timeout in milliseconds. The time that the message has spent in transit is not
   * subtracted.
   */
  readonly timeoutMs: number;
  /** The size of the encoded message, or 0 if that is unknown. @internal */
  readonly bytes: number;
  #isDone = false;
  /** The ask ended without an answer. */
  #isGivenUp = false;
  #isHeld = false;
  #controller: AbortController | null = null;
  /** Cancels the asks that were made for this one before `signal` was read. */
  #nested: Set<() => void> | null = null;
  #onDone: (() => void) | null = null;
  #onClosed: (() => void) | null = null;

  constructor(association: Asker, by: number, ask: number, timeoutMs: number, bytes = 0) {
    super();
    this.bytes = bytes;
    this.#association = association;
    this.by = by;
    this.#ask = ask;
    this.timeoutMs = timeoutMs;
  }

  override get id(): string {
    return `${this.#association.nodeId}/ask/${this.#ask}`;
  }

  /** The caller's node. */
  get from(): NodeId {
    return this.#association.nodeId;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Aborted when the caller gives up or the actor ends. Created on first access. */
  get signal(): AbortSignal {
    return (this.#controller ?? this.#createController()).signal;
  }

  #createController(): AbortController {
    const controller = new AbortController();
    const nested = this.#nested;
    this.#controller = controller;
    if (this.#isGivenUp) controller.abort();
    // The asks that were made earlier are cancelled before the listeners that are added later run.
    else if (nested?.size) onAbort(controller.signal, () => cancelAll(nested));
    return controller;
  }

  /** As `signal.aborted`, without creating the signal. @internal */
  get isGivenUp(): boolean {
    return this.#isGivenUp;
  }

  /** As `onAbort(signal, cancel)`, without creating the signal. @internal */
  onGivenUp(cancel: () => void): () => void {
    if (this.#controller || this.#isGivenUp) return onAbort(this.signal, cancel);
    this.#nested ??= new Set();
    const nested = this.#nested.add(cancel);
    return () => void nested.delete(cancel);
  }

  /**
   * Replies to the ask. Later replies are dropped. A reply that cannot be serialized fails the ask.
   * The streams in a reply that is not sent are closed.
   */
  send(value: TReply): void {
    if (this.#isDone || this.answer(value) !== undefined) discardAll(value);
  }

  /** As `send`, but returns the error if the reply could not be sent. @internal */
  answer(value: TReply): unknown {
    if (this.#isDone) return undefined;
    this.#finish();
    return this.#association.reply(this.by, this.#ask, value, this.#method);
  }

  /**
   * Declares the ask a call of `service.method`. Returns false if the call should not run, because
   * its reply would find no room. @internal
   */
  admit(method: string): boolean {
    this.#method = method;
    return !this.#association.overflows?.(method);
  }

  /** Called by XState for `sendTo`. */
  _send(event: TReply): void {
    this.send(event);
  }

  /** Does nothing: XState expects the method. @internal */
  stop(): void {}

  /** @internal */
  fail(reason: AskReason, delivered: Delivered, error?: unknown): void {
    if (this.#isDone) return;
    this.work?.end(true, reason);
    this.#finish();
    this.#association.fail(this.by, this.#ask, reason, delivered, error, this.#method);
    this.#giveUp();
  }

  /** Marks the ask as pending, because the actor did not reply during delivery. @internal */
  hold(onDone: (() => void) | null, readAt?: number): void {
    if (this.#isDone) return;
    this.#isHeld = true;
    this.#onDone = onDone;
    this.#association.hold(this.#ask, this, readAt);
  }

  /** Calls `onClosed` when the ask is settled. Returns false if it is already settled. @internal */
  lend(onClosed: () => void): boolean {
    if (!this.#isDone) this.#onClosed = onClosed;
    return !this.#isDone;
  }

  /** @internal */
  cancel(): void {
    if (this.#isDone) return;
    this.#finish();
    this.#giveUp();
  }

  #giveUp(): void {
    const controller = this.#controller ?? (this.#nested?.size ? this.#createController() : null);
    this.#isGivenUp = true;
    // Abort listeners must not inherit the async context of `cluster.stop`, `conceal` and so on.
    if (controller) runWithoutContext(() => controller.abort());
  }

  #finish(): void {
    this.#isDone = true;
    this.work?.end(false);
    this.#onClosed?.();
    if (this.#isHeld) this.#onDone?.();
  }
}

function cancelAll(asks: ReadonlySet<() => void>): void {
  for (const cancel of asks) cancel();
}
