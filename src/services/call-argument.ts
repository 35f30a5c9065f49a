import type { ReplyTo } from '../actors/association/reply-to.ts';
import type { TimedCall } from '../load/overload.ts';
import type { Clock } from '../ports.ts';
import type { ServiceCall } from './methods.ts';

interface ReceivedCall extends TimedCall {
  readonly isStream: boolean;
}

/** The key under which a `ServiceCall` returns its `CallFields`. */
const FIELDS = Symbol('chartmesh.call');

/**
 * Creates the second argument of a method. Most methods need no signal, so it is created when it is
 * read. A spread would not copy the getters of a class, and defining getters on each object would
 * add a tenth to the cost of a call. A proxy has neither fault.
 */
export function callArgument(
  meta: object,
  replyTo: ReplyTo,
  clock: Clock,
  call: ReceivedCall,
): ServiceCall {
  return new CallFields(meta, replyTo, clock, call).argument as ServiceCall;
}

/**
 * If the options of an ask are the very `call` of a method, returns its fields. The ask can then
 * follow the outer ask without a signal, whose listener would cost more than the nested ask.
 */
export function outerCallOf(options: object): CallFields | undefined {
  const fields = (options as { [FIELDS]?: CallFields })[FIELDS];
  // An object that inherits from the call, or wraps it, may have another signal.
  return fields?.argument === options ? fields : undefined;
}

class CallFields implements ProxyHandler<object> {
  readonly argument: object;
  readonly replyTo: ReplyTo;
  readonly #fields: object;
  readonly #clock: Clock;
  readonly #call: ReceivedCall;

  constructor(meta: object, replyTo: ReplyTo, clock: Clock, call: ReceivedCall) {
    this.#fields = { meta, signal: undefined, timeoutMs: call.timeoutMs };
    this.argument = new Proxy(this.#fields, this);
    this.replyTo = replyTo;
    this.#clock = clock;
    this.#call = call;
  }

  withoutSignal(): object {
    return { ...this.#fields, timeoutMs: this.#remainingMs() };
  }

  get(fields: object, name: string | symbol): unknown {
    if (name === 'signal') return this.replyTo.signal;
    if (name === 'timeoutMs') return this.#remainingMs();
    return name === FIELDS ? this : Reflect.get(fields, name);
  }

  /** An assignment to a computed field would have no effect, so it throws instead. */
  set(fields: object, name: string | symbol, value: unknown): boolean {
    return name !== 'signal' && name !== 'timeoutMs' && Reflect.set(fields, name, value);
  }

  #remainingMs(): number {
    const { isStream, readAt, timeoutMs } = this.#call;
    // The caller of a stream waits equally long for each item.
    if (isStream) return timeoutMs;
    return Math.max(1, Math.ceil(timeoutMs - (this.#clock.now() - readAt)));
  }
}
