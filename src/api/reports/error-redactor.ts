/** The rule by which a node hides secrets when it reports an error. */
import { isError } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import type { ClusterEvent } from '../../inspect/events.ts';
import { quotableBy } from '../../inventory/quoted-secrets.ts';
import { redactedText } from '../../inventory/redacted-text.ts';
import {
  HIDDEN,
  hidden,
  type IsSecret,
  secretsIn,
  withoutQuoted,
} from '../../inventory/redaction.ts';

export class ErrorRedactor {
  readonly #isSecret: IsSecret;
  readonly #secrets: readonly string[];

  /**
   * `handled` is the data that the failed code was handling, such as a message. Only its secrets
   * are retained, because the data may be large, and may change later.
   */
  constructor(event: ClusterEvent, isSecret: IsSecret, handled?: unknown) {
    this.#isSecret = isSecret;
    this.#secrets = quotableBy(fieldsOf(event).error);
    if (handled === undefined) return;
    try {
      this.#secrets = [...new Set([...this.#secrets, ...secretsIn(handled, isSecret)])];
    } catch {
      // The data is the application's own object, whose getters may throw.
    }
  }

  /** Hides the known secrets in a text about the error, and anything else that looks like one. */
  readonly text = (text: string): string =>
    redactedText(withoutQuoted(text, this.#secrets), this.#isSecret);

  /** Copies the error for a logger, which prints its stack, its causes and all other fields. */
  copy(error: unknown): unknown {
    try {
      const copy = fieldsOf(hidden({ error }, this.#isSecret, this.#secrets)).error;
      if (!isError(error)) return copy;
      // A frame such as `token.js:12:5` looks like a named secret, so only known values are hidden.
      const frames = (error.stack ?? '').replace(error.message, '').match(/\n +at .*/g) ?? [];
      const { name, message } = fieldsOf(copy);
      const stack = `${name}: ${message}${withoutQuoted(frames.join(''), this.#secrets)}`;
      return Object.assign(new Error(''), copy, { stack });
    } catch {
      // A getter of the error has thrown.
      return HIDDEN;
    }
  }
}
