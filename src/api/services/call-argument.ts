import type { ReplyTo } from '../../actors/association/reply-to.ts';
import type { Clock } from '../../ports.ts';
import type { ServiceCall } from './methods.ts';

/**
 * Creates the second argument of a method. Most methods need no signal, so it is created when it is
 * read. A spread would not copy the getters of a class, and defining getters on each object would
 * add a tenth to the cost of a call. A proxy has neither fault.
 */
export function callArgument(meta: object, replyTo: ReplyTo, clock: Clock): ServiceCall {
  const fields = { meta, signal: undefined, timeoutMs: replyTo.timeoutMs };
  return new Proxy<object>(fields, new ComputedFields(replyTo, clock)) as ServiceCall;
}

class ComputedFields implements ProxyHandler<object> {
  readonly #replyTo: ReplyTo;
  readonly #clock: Clock;
  readonly #deadline: number;

  constructor(replyTo: ReplyTo, clock: Clock) {
    this.#replyTo = replyTo;
    this.#clock = clock;
    this.#deadline = clock.now() + replyTo.timeoutMs;
  }

  get(fields: object, name: string | symbol): unknown {
    if (name === 'signal') return this.#replyTo.signal;
    if (name === 'timeoutMs') return Math.max(1, Math.ceil(this.#deadline - this.#clock.now()));
    return Reflect.get(fields, name);
  }

  /** An assignment to a computed field would have no effect, so it throws instead. */
  set(fields: object, name: string | symbol, value: unknown): boolean {
    return name !== 'signal' && name !== 'timeoutMs' && Reflect.set(fields, name, value);
  }
}
