/** Runs one call on a replica, sends its reply, and reports its outcome exactly once. */
import type { ActorNode } from '../../actors/actor-node.ts';
import type { ReplyTo } from '../../actors/association/reply-to.ts';
import { isThenable } from '../../codec/realm.ts';
import { OverloadedError } from '../../errors/actors.ts';
import { ServiceError } from '../../errors/service.ts';
import { namedText } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import { thrownLocationOf } from '../../inspect/bug-location.ts';
import { FailureSecrets } from '../../inventory/failure-secrets.ts';
import { isSecretName, secretsIn } from '../../inventory/redaction.ts';
import { SERVICES } from '../../limits/services.ts';
import type { MeasuredCall } from '../../ports.ts';
import { callArgument } from './call-argument.ts';
import { isErrorOfThrow } from './call-errors.ts';
import type { ServiceMethod } from './methods.ts';
import { type CallRequest, writeError, writeResult } from './protocol.ts';
import type { ReplicaCounts } from './replica-counts.ts';
import { sentError } from './sent-error.ts';

export interface CallHost {
  readonly node: ActorNode;
  readonly service: string;
  readonly counts: ReplicaCounts;
  /** Called if the method has returned a promise, and again when that promise has settled. */
  waiting(call: IncomingCall, isWaiting: boolean): void;
}

export class IncomingCall {
  readonly request: CallRequest;
  /** Its position among the `RunningCalls`. */
  index = 0;
  readonly #host: CallHost;
  readonly #replyTo: ReplyTo;
  readonly #measured: MeasuredCall | undefined;
  /** Whether the outcome of the call is decided. The method may still be running. */
  #isOver = false;
  #knownSecrets: FailureSecrets | null = null;

  constructor(host: CallHost, request: CallRequest, replyTo: ReplyTo, trace?: string) {
    this.request = request;
    this.#host = host;
    this.#replyTo = replyTo;
    this.#measured = host.node.ports.counters.probe?.serving?.(host.service, request.method, trace);
  }

  run(method: ServiceMethod): void {
    if (this.#measured) this.#measured.run(() => this.#run(method));
    else this.#run(method);
  }

  refuse(cause: string): void {
    this.#end('busy', cause);
    this.#replyTo.fail('busy', 'no');
  }

  cutOff(): void {
    this.#end('stopped', 'the replica stopped before the method returned');
    this.#replyTo.fail('stopped', 'yes');
  }

  #run(method: ServiceMethod): void {
    try {
      const { input, meta } = this.request;
      const result = method(input, callArgument(meta, this.#replyTo, this.#host.node.ports.clock));
      if (isThenable(result)) this.#await(result);
      else this.#reply(writeResult(result));
    } catch (error) {
      this.#threw(error);
    }
  }

  #await(result: PromiseLike<unknown>): void {
    this.#host.waiting(this, true);
    this.#replyTo.hold(() => this.#abandoned());
    Promise.resolve(result).then(
      (reply) => {
        this.#reply(writeResult(reply));
        this.#host.waiting(this, false);
      },
      (error: unknown) => {
        this.#threw(error);
        this.#host.waiting(this, false);
      },
    );
  }

  #reply(reply: unknown, expected?: ServiceError): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const problem = this.#replyTo.answer(reply);
    if (problem instanceof OverloadedError) {
      this.#host.counts.failed(
        this.request.method,
        "the reply did not fit in the node's send queue",
      );
      this.#measured?.end('overloaded');
    } else if (problem !== undefined) this.#reportBug('not_serializable', problem);
    else {
      if (!expected) this.#host.counts.succeeded(this.request.method);
      this.#measured?.end(expected);
    }
  }

  #threw(error: unknown): void {
    if (ServiceError.is(error)) return this.#reply(writeError(error), error);
    if (this.#isOver) return isCancellation(error) ? undefined : this.#log(error);
    this.#isOver = true;
    this.#replyTo.fail('failed', 'yes', sentError(error, this.#secrets.hide));
    this.#reportBug('failed', error);
  }

  /** A caller that cancels early, as a search field does at each key, shows no fault. */
  #abandoned(): void {
    if (this.#isOver) return;
    const { heldUntil, timeoutMs } = this.#replyTo;
    const tookMs = this.#host.node.ports.clock.now() - (heldUntil - timeoutMs);
    const isLate = tookMs >= Math.min(timeoutMs / 2, SERVICES.earlyCancellationMs);
    this.#end('cancelled', isLate ? 'the caller gave up before the method returned' : null);
  }

  #end(reason: string, failure: string | null): void {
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

/** Whether the method has merely obeyed the aborted signal of its call. */
function isCancellation(error: unknown): boolean {
  const { name, reason } = fieldsOf(error);
  return name === 'AbortError' || reason === 'cancelled';
}
