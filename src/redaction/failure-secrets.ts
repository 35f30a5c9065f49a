import type { Secrets } from './quotations.ts';
import { redactedText } from './redacted-text.ts';
import { type IsSecret, withoutQuoted } from './redaction.ts';

const MAX_REMEMBERED_TEXTS = 4;

/** The secrets of one failure. Its reply and its reports share one search for them. */
export class FailureSecrets {
  readonly #isSecret: IsSecret;
  #values: Secrets;
  /** The longest texts so far. The reply, the counters and the log all show the same ones. */
  #known: readonly { readonly text: string; readonly redacted: string }[] = [];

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
    const known = this.#known.find((each) => each.text === text);
    if (known) return known.redacted;
    const redacted = redactedText(withoutQuoted(text, this.values), this.#isSecret);
    this.#known = [{ text, redacted }, ...this.#known]
      .sort((a, b) => b.text.length - a.text.length)
      .slice(0, MAX_REMEMBERED_TEXTS);
    return redacted;
  };
}
