/** Runs one call on a replica, sends its reply, and reports its outcome exactly once. */
import type { ActorNode } from '../actors/actor-node.ts';
import { type Asker, ReplyTo } from '../actors/association/reply-to.ts';
import { discardAll } from '../actors/association/unsent-streams.ts';
import { isThenable } from '../codec/realm.ts';
import { AskError, type AskReason, OverloadedError } from '../errors/actors.ts';
import { ServiceError } from '../errors/service.ts';
import { namedText } from '../errors/short-text.ts';
import { fieldsOf } from '../fields.ts';
import { thrownLocationOf } from '../inspect/bug-location.ts';
import { SERVICES } from '../limits/services.ts';
import { afterMiss, afterStart, isLate, type TimedCall } from '../load/overload.ts';
import type { Clock, MeasuredCall } from '../ports.ts';
import { FailureSecrets } from '../redaction/failure-secrets.ts';
import { isSecretName, secretsIn } from '../redaction/redaction.ts';
import { callArgument } from './call-argument.ts';
import { isErrorOfThrow } from './call-errors.ts';
import type { LoadReports } from './load-reports.ts';
import { type CallRequest, isEndless, LIMITED_WAIT, writeError, writeResult } from './protocol.ts';
import type { ReplicaCounts } from './replica-counts.ts';
import { sentError } from './sent-error.ts';
import type { ServedMethod } from './served-method.ts';
import { type StreamedCall, type StreamWriter, UnsendableItem } from './stream-writer.ts';

export interface CallHost {
  readonly node: ActorNode;
  readonly service: string;
  readonly counts: ReplicaCounts;
  readonly loadReports: LoadReports;
  /** Whether the method has as many running calls as `limits.maxMailbox` allows. */
  hasFullMailbox(method: string): boolean;
  /** Called if the method has returned a promise, and again when that promise has settled. */
  running(call: IncomingCall, isRunning: boolean): void;
}

export class IncomingCall implements TimedCall, StreamedCall {
  method: ServedMethod;
  readonly request: CallRequest;
  readonly readAt: number;
  readonly timeoutMs: number;
  /** Its position among the `RunningCalls`. */
  index = 0;
  readonly #host: CallHost;
  readonly #replyTo: ReplyTo;
  readonly #writer: StreamWriter | undefined;
  readonly #measured: MeasuredCall | undefined;
  /** Whether the outcome of the call is decided. The method may still be running. */
  #isOver = false;
  #knownSecrets: FailureSecrets | null = null;
  /** Set while the call waits for its start. */
  #onAbandoned: ((now: number) => boolean) | null = null;
  #hasStartedLate = false;
  /** When the caller has left, if that was after half of its timeout. */
  #timedOutAt = Number.POSITIVE_INFINITY;

  constructor(
    host: CallHost,
    method: ServedMethod,
    request: CallRequest,
    replyTo: ReplyTo,
    trace?: string,
    writer?: StreamWriter,
  ) {
    const { clock, counters } = host.node.ports;
    this.method = method;
    this.request = request;
    this.readAt = clock.now();
    this.timeoutMs = (request.stream ?? replyTo).timeoutMs;
    this.#writer = writer;
    this.#host = host;
    this.#replyTo = replyTo;
    this.#measured = counters.probe?.serving?.(host.service, request.method, trace);
    method.entered(this.readAt);
  }

  /** Counts the call as one of the method that has replaced its own. */
  moveTo(method: ServedMethod): void {
    this.method = method;
    method.entered(this.readAt);
  }

  get isStream(): boolean {
    return this.#writer !== undefined;
  }

  /** Whether it is a stream without a timeout, for whose end no stop waits. */
  get isEndless(): boolean {
    return this.isStream && isEndless(this.timeoutMs);
  }

  /**
   * Whether a stop ends it at once. A stopping node ends its own endless streams as their reader,
   * once no HTTP request may need them.
   */
  get endsAtStop(): boolean {
    const { drain, self } = this.#host.node;
    return this.isEndless && !(drain.hasBegun && this.#replyTo.from === self.id);
  }

  get bytes(): number {
    return this.#replyTo.bytes;
  }

  /** What remains of `maxWaitMs`. */
  waitLeftMs(now: number): number {
    const { maxWaitMs = Number.POSITIVE_INFINITY } = this.method;
    return maxWaitMs - this.request.waitedMs - (now - this.readAt);
  }

  /**
   * Notes that the call cannot start yet. If its caller gives up before the start, `onAbandoned`
   * is called, and returns whether it has ended the call.
   */
  wait(onAbandoned: (now: number) => boolean): void {
    this.#onAbandoned = onAbandoned;
    this.#hold();
  }

  /** Runs the method. The call must have its slot, which it releases when the method has ended. */
  start(now: number): void {
    const { method } = this;
    this.#onAbandoned = null;
    const obstacle = this.#obstacle();
    if (obstacle !== null) {
      this.#end('busy', obstacle);
      this.#replyTo.fail('busy', 'no');
      return this.#release();
    }
    this.#hasStartedLate = isLate(this, now);
    method.load = afterStart(method.load, now - this.readAt);
    if (this.#measured) this.#measured.run(() => this.#run());
    else this.#run();
  }

  /** Fails a call that has not started. That shows no fault of the method. */
  refuse(reason: AskReason): void {
    this.#end(this.isStream && reason === 'cancelled' ? undefined : reason, null);
    const mayMove =
      this.method.maxWaitMs !== undefined && (reason === 'busy' || reason === 'no_actor');
    this.#replyTo.fail(reason, 'no', mayMove ? LIMITED_WAIT : undefined);
    this.method.left(this.#host.node.ports.clock);
  }

  /** Whether it still runs although its caller has timed out as long ago as that timeout. */
  hangs(now: number): boolean {
    return now - this.#timedOutAt >= this.timeoutMs;
  }

  /** Notes that the wait for its start has made the call fail. */
  missed(now: number): void {
    const { method } = this;
    method.load = afterMiss(method.load, this, now);
    this.#host.loadReports.refused(this.request.method, null);
  }

  /** A subscription never returns, so its first item is its success. */
  sentFirstItem(): void {
    if (this.isEndless) this.#host.counts.succeeded(this.request.method);
  }

  threwLate(error: unknown): void {
    this.#threw(error);
  }

  cutOff(): void {
    this.#end('stopped', this.isEndless ? null : 'the replica stopped before the method returned');
    this.#replyTo.fail('stopped', 'yes');
  }

  /** Each method has its own limits, so that one which hangs does not block the others. */
  #obstacle(): string | null {
    if (this.#host.hasFullMailbox(this.request.method))
      return 'the method has as many running calls as `limits.maxMailbox` allows';
    const hasRoom = this.#replyTo.admit(this.method.fullName);
    return hasRoom ? null : 'the replies of the method exceed `limits.maxDataQueueBytes`';
  }

  #hold(): void {
    if (this.#replyTo.heldUntil === 0) this.#replyTo.hold(() => this.#abandoned(), this.readAt);
  }

  #run(): void {
    try {
      const { input, meta } = this.request;
      const { clock } = this.#host.node.ports;
      const replyTo = this.#isOver ? cancelledSoon(this.#replyTo, clock) : this.#replyTo;
      const result = this.method.run(input, callArgument(meta, replyTo, clock, this));
      if (this.#writer) return this.#await(this.#writer.write(result, this));
      if (isThenable(result)) return this.#await(result);
      this.#returned(result);
    } catch (error) {
      this.#threw(error);
    }
    this.#release();
  }

  #release(mayStartNext = false): void {
    this.method.left(this.#host.node.ports.clock);
    this.method.slots?.release(mayStartNext);
  }

  #await(result: PromiseLike<unknown>): void {
    this.#host.running(this, true);
    this.#hold();
    Promise.resolve(result).then(
      (reply) => {
        this.#noteResult();
        this.#returned(reply);
        this.#settled();
      },
      (error: unknown) => {
        this.#threw(error);
        this.#settled();
      },
    );
  }

  #settled(): void {
    this.#host.running(this, false);
    this.#release(true);
  }

  #noteResult(): void {
    const { method } = this;
    const now = this.#host.node.ports.clock.now();
    if (this.#isOver) return this.#noteLateEnd();
    method.longestMs = Math.max(method.longestMs ?? 0, Math.ceil(now - this.readAt));
    method.overruns = 0;
  }

  /** Notes that the method has returned, or has noticed its signal, after its caller had left. */
  #noteLateEnd(): void {
    const { method } = this;
    const lateMs = this.#host.node.ports.clock.now() - this.#timedOutAt;
    if (method.slots || lateMs < SERVICES.burstShare * this.timeoutMs) return;
    method.overruns += 1;
    if (method.overruns >= SERVICES.maxOverruns)
      this.#host.loadReports.note(this.request.method, 'overruns');
  }

  #returned(result: unknown): void {
    if (!this.#reply(writeResult(result))) discardAll(result);
  }

  /** Returns whether the reply was sent. */
  #reply(reply: unknown, expected?: ServiceError): boolean {
    if (this.#isOver) return false;
    this.#isOver = true;
    const problem = this.#replyTo.answer(reply);
    if (problem === undefined) {
      if (!expected) this.#host.counts.succeeded(this.request.method);
      this.#measured?.end(expected);
    } else if (problem instanceof OverloadedError) {
      this.#host.counts.failed(
        this.request.method,
        "the reply did not fit in the node's send queue",
      );
      this.#measured?.end('overloaded');
    } else this.#reportBug('not_serializable', problem);
    return problem === undefined;
  }

  #threw(error: unknown): void {
    try {
      this.#fail(error);
    } catch (problem) {
      // The thrown value cannot even be examined, as happens with a revoked proxy.
      this.#fail(new Error('the method threw a value that cannot be read', { cause: problem }));
    }
  }

  #fail(error: unknown): void {
    if (ServiceError.is(error)) return void this.#reply(writeError(error), error);
    if (this.#isOver) return isCancellation(error) ? this.#noteLateEnd() : this.#log(error);
    // A deploy behind a method that relays a subscription is no bug of that method.
    if (this.isEndless && error instanceof AskError && error.reason === 'stopped')
      return this.cutOff();
    this.#isOver = true;
    const reason = error instanceof UnsendableItem ? 'not_serializable' : 'failed';
    const cause = error instanceof UnsendableItem ? error.cause : error;
    this.#replyTo.fail(reason, 'yes', sentError(cause, this.#secrets.hide));
    this.#reportBug(reason, cause);
  }

  /**
   * A caller that cancels early, as a search field does at each key, shows no fault. Nor does one
   * that leaves a slow method after less time than that method has needed before.
   */
  #abandoned(): void {
    if (this.#isOver) return;
    const now = this.#host.node.ports.clock.now();
    if (this.#onAbandoned?.(now)) return;
    // The reader of a stream may leave whenever it has seen enough.
    if (this.#writer && !this.#writer.isOverdue(now)) {
      if (this.#writer.hasSent) this.#host.counts.succeeded(this.request.method);
      return this.#end(undefined, null);
    }
    const { longestMs = Number.POSITIVE_INFINITY } = this.method;
    const hasTimedOut = isLate(this, now);
    const isUnusual = now - this.readAt >= Math.max(longestMs, SERVICES.earlyCancellationMs);
    if (hasTimedOut) this.#timedOutAt = now;
    const isMiss = this.#onAbandoned ? hasTimedOut : this.#hasStartedLate && !this.#writer?.hasSent;
    if (isMiss) this.missed(now);
    const isFault = !isMiss && (hasTimedOut || isUnusual);
    this.#end('cancelled', isFault ? 'the caller gave up before the method returned' : null);
  }

  #end(reason: string | undefined, failure: string | null): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (failure !== null) this.#host.counts.failed(this.request.method, failure);
    this.#measured?.end(reason);
  }

  #reportBug(reason: string, error: unknown): void {
    const text = namedText(error, this.#secrets.hide);
    const { counts } = this.#host;
    const location = thrownLocationOf(error) ?? null;
    // The replica of the nested call reports that bug, with the line that has caused it.
    if (isErrorOfThrow(error)) counts.failed(this.request.method, text, location);
    else counts.threw(this.request.method, text, location);
    this.#log(error);
    this.#measured?.end(reason);
  }

  get #secrets(): FailureSecrets {
    const isSecret = this.#host.node.inventory?.isSecret ?? isSecretName;
    this.#knownSecrets ??= new FailureSecrets(() => secretsIn(this.request, isSecret), isSecret);
    return this.#knownSecrets;
  }

  #log(error: unknown): void {
    const { method } = this.request;
    this.#host.node.reporter.serviceThrew(this.#host.service, method, error, this.#secrets);
  }
}

/**
 * The return address for a call whose caller has left before its start. The method may wait for the
 * event `abort`, so it must not start with a signal that is already aborted.
 */
function cancelledSoon({ from, by, timeoutMs }: ReplyTo, clock: Clock): ReplyTo {
  const nobody: Asker = { nodeId: from, reply() {}, fail() {}, hold() {} };
  const replyTo = new ReplyTo(nobody, by, 0, timeoutMs);
  clock.afterPoll(() => replyTo.cancel());
  return replyTo;
}

/** Whether the method has merely obeyed the aborted signal of its call. */
function isCancellation(error: unknown): boolean {
  const { name, reason } = fieldsOf(error);
  return name === 'AbortError' || reason === 'cancelled';
}
