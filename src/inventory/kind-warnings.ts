/**
 * Keeps the warnings that only a deploy remedies, for as long as a node serves their kind. Most are
 * logged only once, long before somebody runs `doctor`.
 */
import { NotDurableError } from '../errors/machines.ts';
import { shortened } from '../errors/short-text.ts';
import { EntitiesLeftBehindError } from '../errors/stores.ts';
import { redactedText } from '../redaction/redacted-text.ts';

export interface KindWarning {
  /** The code of the event `entity.troubled`. */
  readonly code: string;
  /** The latest entity with this warning as `kind/key`, or the name of the kind. */
  readonly entity: string;
  readonly text: string;
  readonly remedy: string;
}

/**
 * Bounds the warnings for each code, since a message may contain an id, and so differ for each
 * entity.
 */
const MAX_PER_CODE = 5;

export class KindWarnings {
  /** The latest first. */
  all: readonly KindWarning[] = [];

  add(entity: string, error: unknown, isSecret: (name: string) => boolean): void {
    if (!(error instanceof NotDurableError || error instanceof EntitiesLeftBehindError)) return;
    const { code, message, hint: remedy } = error;
    const text = shortened(redactedText(message.replace(`. ${remedy}`, ''), isSecret));
    this.all = distinctWarnings([{ code, entity, text, remedy }, ...this.all]);
  }
}

/** The first few different warnings of each code. */
export function distinctWarnings(all: readonly KindWarning[]): readonly KindWarning[] {
  const kept: KindWarning[] = [];
  for (const each of all) {
    const alike = kept.filter(({ code }) => code === each.code);
    if (alike.length < MAX_PER_CODE && alike.every(({ text }) => text !== each.text))
      kept.push(each);
  }
  return kept;
}
