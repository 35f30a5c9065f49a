/** The types of a service's methods, and the checks of their names. */
import { InvalidArgumentError } from '../errors/actors.ts';
import { preview } from '../errors.ts';
import { isPlain } from '../fields.ts';
import { SERVICES } from '../limits/services.ts';

/**
 * The second argument of a method. Pass it as the options of the method's own asks, so that they
 * end when the caller gives up. If you pass it to a call of another service, its `meta` is
 * forwarded too. To add an option, spread it, as in `{ ...call, by: { key } }`.
 */
export interface ServiceCall<TMeta extends object = Record<string, unknown>> {
  /**
   * A copy of the caller's option `meta`, or an empty object. Nothing validates it, and a caller
   * may omit it, so all its fields are optional.
   */
  readonly meta: Partial<TMeta>;
  /**
   * Aborted when the caller gives up or is lost, when the replica stops before the call has
   * finished, and when the method throws anything but a `ServiceError`.
   */
  readonly signal: AbortSignal;
  /**
   * The time that remains of the caller's timeout when you read this field. It is at least 1. If
   * the caller uses `stream`, it is the constant wait for each item.
   */
  readonly timeoutMs: number;
}

/**
 * A function of a service. It gets the caller's input, and returns the reply or a promise of it.
 * For a caller that uses `stream`, the reply may be an async iterable, a Readable or a web stream.
 */
export type ServiceMethod = {
  // TypeScript lets an implementation narrow the parameters of a method, but not of a function.
  method(input: unknown, call: ServiceCall): unknown;
}['method'];

/** An object in which every property is a method. */
export type ServiceMethods<TMethods> = { readonly [K in keyof TMethods]: ServiceMethod };

/** The rest of a name is free, so that names such as `v2.users` work. */
const UNPRINTABLE = /[\p{Cc}\p{Cs}]/u;

/** @throws InvalidArgumentError */
export function checkServiceName(of: 'service' | 'method', name: unknown): void {
  const isText = typeof name === 'string' && name !== '';
  if (isText && Buffer.byteLength(name) <= SERVICES.maxNameBytes && !UNPRINTABLE.test(name)) return;
  throw new InvalidArgumentError(
    `the name of a ${of} must be a string of 1 to ${SERVICES.maxNameBytes} bytes without control ` +
      `characters, got ${preview(name)}`,
    of === 'service' ? 'name' : 'method',
  );
}

/** Returns the methods by name, each bound to its object. @throws InvalidArgumentError */
export function checkedMethods(service: string, methods: unknown): Map<string, ServiceMethod> {
  const refusal = (problem: string) =>
    new InvalidArgumentError(`the service ${preview(service)} ${problem}`, 'methods');
  if (typeof methods !== 'object' || methods === null || Array.isArray(methods)) {
    throw refusal(`needs an object of functions, got ${preview(methods)}`);
  }
  if (!isPlain(methods)) {
    throw refusal(
      'cannot serve an instance of a class, because not all of its members may be meant for other ' +
        'nodes. List the public methods in an object, as in { get: users.get.bind(users) }',
    );
  }
  const checked = new Map<string, ServiceMethod>();
  for (const [name, method] of Object.entries(methods)) {
    checkServiceName('method', name);
    if (typeof method !== 'function') {
      throw refusal(`needs a function as its method ${preview(name)}, got ${preview(method)}`);
    }
    checked.set(name, method.bind(methods));
  }
  if (checked.size === 0) throw refusal('needs at least one method');
  return checked;
}
