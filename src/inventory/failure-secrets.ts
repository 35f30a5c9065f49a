import type { Secrets } from './quotations.ts';
import { redactedText } from './redacted-text.ts';
import { type IsSecret, withoutQuoted } from './redaction.ts';

/** The secrets of one failure. Its reply and its reports share one search for them. */
export class FailureSecrets {
  readonly #isSecret: IsSecret;
  #values: Secrets;
  /** The counters, the log and the recent events all show the same text. */
  #last = { text: '', redacted: '' };

  constructor(values: Secrets, isSecret: IsSecret) {
    this.#values = values;
    this.#isSecret = isSecret;
  }

  get values(): readonly string[] {
    if (typeof this.#values === 'function') this.#values = this.#values();
    return this.#values;
  }

  /** Hides the secret values in a text, and anything else that looks like a secret. */
  readonly hide = (text: string): string => {
    if (text !== this.#last.text) {
      const redacted = redactedText(withoutQuoted(text, this.values), this.#isSecret);
      this.#last = { text, redacted };
    }
    return this.#last.redacted;
  };
}
