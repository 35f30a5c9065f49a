/** Selects entities by fields of the context that have no index, by testing each entity. */
import { isDate, isMap } from '../codec/realm.ts';
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { secretsOfActor } from '../redaction/quoted-secrets.ts';
import { hidden, type IsSecret } from '../redaction/redaction.ts';
import { isTemporal } from '../support/temporal.ts';

const CONTEXT = 'context.';

export interface FieldCondition {
  /** A path such as `context.input.team`. */
  readonly field: string;
  /** The value as it was typed. */
  readonly text: string;
}

/** Whether a scan can select by this field. An index of the same name takes precedence. */
export function isContextPath(field: string): boolean {
  return field.startsWith(CONTEXT);
}

/** Whether the path leads to or through a field whose value is redacted. */
export function isSecretPath(field: string, isSecret: IsSecret): boolean {
  return namesIn(field).some(isSecret);
}

/** One pass over a list. It keeps only a count, so its memory does not grow with the list. */
export class FieldScan {
  readonly #conditions: readonly (FieldCondition & { readonly names: readonly string[] })[];
  readonly #isSecret: IsSecret | null;
  readonly #unseen: Set<string>;
  #scanned = 0;

  /**
   * Unless `isSecret` is null, the scan compares the redacted context. Otherwise a user could guess
   * a hidden value, such as the password in a URL, and learn from a match that the guess was right.
   */
  constructor(conditions: readonly FieldCondition[], isSecret: IsSecret | null) {
    this.#conditions = conditions.map((each) => ({ ...each, names: namesIn(each.field) }));
    this.#isSecret = isSecret;
    this.#unseen = new Set(conditions.map(({ field }) => field));
  }

  /** The number of entities that have been tested. */
  get scanned(): number {
    return this.#scanned;
  }

  /** A field that no tested entity has had. Undefined while no entity has been tested. */
  get missingField(): string | undefined {
    return this.#scanned > 0 ? [...this.#unseen][0] : undefined;
  }

  /** Tests an item of `list`. */
  matches(item: unknown): boolean {
    this.#scanned += 1;
    const isSecret = this.#isSecret;
    const { context: whole } = fieldsOf(item);
    const context = isSecret ? hidden(whole, isSecret, secretsOfActor(item, isSecret)) : whole;
    let isMatch = true;
    for (const { field, names, text } of this.#conditions) {
      const found = typedForm(names.reduce(partOf, context));
      if (found !== undefined) this.#unseen.delete(field);
      if (found !== text) isMatch = false;
    }
    return isMatch;
  }

  /**
   * Call this at the end of the list. A misspelt field would otherwise select nothing, and a script
   * that erases a customer's data would report success.
   *
   * @throws InvalidEntityOptionError if entities were tested and none had one of the fields
   */
  refuseMissingField(kind: string): void {
    const field = this.missingField;
    if (field === undefined) return;
    throw new InvalidEntityOptionError(
      `the kind ${preview(kind)} has no index ${preview(field)}, and none of the entities that were scanned (${this.#scanned.toLocaleString('en')}) has a string, number, boolean, date or null in that field: check its spelling`,
    );
  }
}

function namesIn(field: string): readonly string[] {
  return field.slice(CONTEXT.length).split('.');
}

function partOf(value: unknown, name: string): unknown {
  if (typeof value !== 'object' || value === null) return undefined;
  if (isMap(value)) return value.get(name);
  return Object.hasOwn(value, name) ? fieldsOf(value)[name] : undefined;
}

/** The text that selects a value. Undefined for objects and lists, which cannot be typed. */
function typedForm(value: unknown): string | undefined {
  if (value === undefined) return undefined;
  if (typeof value !== 'object' || value === null || isTemporal(value)) return String(value);
  return isDate(value) ? String(value.toJSON()) : undefined;
}
