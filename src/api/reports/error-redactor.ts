/** The rule by which a node hides secrets when it reports an error. */
import { isError } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import type { ClusterEvent } from '../../inspect/events.ts';
import { FailureSecrets } from '../../redaction/failure-secrets.ts';
import { quotableBy } from '../../redaction/quoted-secrets.ts';
import {
  HIDDEN,
  hidden,
  type IsSecret,
  secretsIn,
  withoutQuoted,
} from '../../redaction/redaction.ts';

export class ErrorRedactor {
  readonly #isSecret: IsSecret;
  readonly #secrets: FailureSecrets;
  /** Hides the known secrets in a text about the error, and anything else that looks like one. */
  readonly text: (text: string) => string;

  /**
   * `handled` is the data that the failed code was handling, such as a message, or the
   * `FailureSecrets` of that data. Only its secrets are retained, because the data may be large,
   * and may change later.
   */
  constructor(event: ClusterEvent, isSecret: IsSecret, handled?: unknown) {
    this.#isSecret = isSecret;
    this.#secrets = secretsOf(event, isSecret, handled);
    this.text = this.#secrets.hide;
  }

  /** Copies the error for a logger, which prints its stack, its causes and all other fields. */
  copy(error: unknown): unknown {
    try {
      const copy = fieldsOf(hidden({ error }, this.#isSecret, [], this.text)).error;
      if (!isError(error)) return copy;
      // A frame such as `token.js:12:5` looks like a named secret, so only known values are hidden.
      const frames = (error.stack ?? '').replace(error.message, '').match(/\n +at .*/g) ?? [];
      const { name, message } = fieldsOf(copy);
      const stack = `${name}: ${message}${withoutQuoted(frames.join(''), this.#secrets.values)}`;
      return Object.assign(new Error(''), copy, { stack });
    } catch {
      // A getter of the error has thrown.
      return HIDDEN;
    }
  }
}

function secretsOf(event: ClusterEvent, isSecret: IsSecret, handled: unknown): FailureSecrets {
  const quotable = quotableBy(fieldsOf(event).error);
  if (handled === undefined) return new FailureSecrets(quotable, isSecret);
  try {
    const isSearched = handled instanceof FailureSecrets;
    const values = isSearched ? handled.values : secretsIn(handled, isSecret);
    if (isSearched && quotable.length === 0) return handled;
    return new FailureSecrets([...new Set([...quotable, ...values])], isSecret);
  } catch {
    // The data is the application's own object, whose getters may throw.
    return new FailureSecrets(quotable, isSecret);
  }
}
