import { type Cause, preview } from '../errors.ts';
import { InvalidArgumentError } from './actors.ts';

/** A registered symbol, so that all copies of this package recognize each other's errors. */
const BRAND = Symbol.for('chartmesh.ServiceError');

/**
 * An expected failure of a service's method, such as a missing record. The caller gets a
 * `ServiceError` with the same `code`, `message` and `data`. It is not logged, and does not count
 * as a failure of the replica.
 *
 * A subclass arrives as a `ServiceError`, without its other fields or its `cause`. This error
 * belongs to the application, so it is not a `ClusterError`.
 *
 * @example
 * ```ts
 * import { ServiceError } from 'chartmesh';
 *
 * throw new ServiceError(404, 'no such user', { id: 'u1' });
 * ```
 */
export class ServiceError extends Error {
  override name = 'ServiceError';
  /** A value of your choice, such as an HTTP status. `validated` uses the code `'invalid'`. */
  readonly code: string | number;
  /** Details for the caller. They are sent in a message, so they must be serializable. */
  readonly data: unknown;

  /** @throws InvalidArgumentError */
  constructor(code: string | number, message: string, data?: unknown, options?: Cause) {
    super(message, options);
    if ((typeof code !== 'string' && typeof code !== 'number') || typeof message !== 'string') {
      throw new InvalidArgumentError(
        "a ServiceError takes a code and then a message, as in new ServiceError(404, 'no such " +
          `user'), got ${preview(code)} and ${preview(message)}`,
      );
    }
    this.code = code;
    this.data = data;
    Object.defineProperty(this, BRAND, { value: true });
  }

  /** Whether the value is a `ServiceError`, of this copy of the package or of another. */
  static is<TError extends ServiceError>(
    this: abstract new (
      ...args: never[]
    ) => TError,
    value: unknown,
  ): value is TError {
    // biome-ignore lint/complexity/noThisInStatic: a subclass inherits this method, and is `this`
    return value instanceof (this ?? ServiceError);
  }

  /** Makes `instanceof ServiceError` accept the errors of a second copy of the package. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (typeof value !== 'object' || value === null || !(BRAND in value)) return false;
    // biome-ignore lint/complexity/noThisInStatic: a subclass inherits this method, and is `this`
    return this === ServiceError || Object.prototype.isPrototypeOf.call(this.prototype, value);
  }
}
