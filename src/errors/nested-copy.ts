/** Bounded copies of nested errors, which can always be sent and stored. */
import { fieldsOf } from '../fields.ts';
import { type NestedFields, nestedFieldsOf, withNested } from './nested.ts';
import { isError, redactedTextOf } from './short-text.ts';

/** With messages of 1,000 characters, this many errors stay far below the limit of a message. */
const MAX_ERRORS = 32;
/** Each failed cleanup of one block adds a level. */
const MAX_NESTING = 8;

const LEFT_OUT = /^\d+ more left out$/;

interface CopyOptions {
  /** Redacts each message, before it is shortened. */
  readonly hide?: (text: string) => string;
  readonly maxDepth?: number;
}

/**
 * Copies the nested errors of `thrown`, each with its name, its shortened message, its code, its
 * cause and its own nested errors. Any other thrown value becomes a string, and so does what
 * exceeds a limit. Returns null if there are none, or if a getter throws.
 */
export function copyOfNested(thrown: unknown, options: CopyOptions = {}): NestedFields | null {
  try {
    const nested = nestedFieldsOf(thrown);
    return nested && new NestedCopier(thrown, options).fields(nested);
  } catch {
    return null;
  }
}

class NestedCopier {
  readonly #hide: (text: string) => string;
  readonly #maxDepth: number;
  readonly #ancestors: unknown[];
  #errorsLeft = MAX_ERRORS;

  constructor(root: unknown, { hide = (text) => text, maxDepth = MAX_NESTING }: CopyOptions) {
    this.#hide = hide;
    this.#maxDepth = Math.min(maxDepth, MAX_NESTING);
    this.#ancestors = [root];
  }

  fields(nested: NestedFields): NestedFields {
    if ('errors' in nested) return { errors: this.#list(nested.errors) };
    const suppressed = this.#copy(nested.suppressed);
    return { error: this.#copy(nested.error), suppressed };
  }

  #list(errors: readonly unknown[]): unknown[] {
    const copies: unknown[] = [];
    while (copies.length < errors.length && this.#errorsLeft > 0)
      copies.push(this.#copy(errors[copies.length]));
    const restCount = errors.length - copies.length;
    if (restCount === 0) return copies;
    // A copy that is passed on keeps its count.
    const last = errors.at(-1);
    const isCount = restCount === 1 && typeof last === 'string' && LEFT_OUT.test(last);
    return [...copies, isCount ? last : `${restCount} more left out`];
  }

  #copy(thrown: unknown): unknown {
    const isCut = this.#errorsLeft <= 0 || this.#ancestors.length > this.#maxDepth;
    this.#errorsLeft -= 1;
    if (thrown == null || typeof thrown === 'number' || typeof thrown === 'boolean') return thrown;
    if (isCut || !isError(thrown) || this.#ancestors.includes(thrown))
      return redactedTextOf(thrown, this.#hide);
    const { name, message, code, cause } = fieldsOf(thrown);
    const nested = nestedFieldsOf(thrown);
    this.#ancestors.push(thrown);
    const fields = nested && this.fields(nested);
    const options = cause === undefined ? undefined : { cause: this.#copy(cause) };
    this.#ancestors.pop();
    const copy = new Error(redactedTextOf(message, this.#hide), options);
    const value = redactedTextOf(name, this.#hide);
    Object.defineProperty(copy, 'name', { value, configurable: true, writable: true });
    if (typeof code === 'number') Object.assign(copy, { code });
    if (typeof code === 'string') Object.assign(copy, { code: redactedTextOf(code, this.#hide) });
    return withNested(copy, fields);
  }
}
