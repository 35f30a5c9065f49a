/** The rule `shared`: fields of a context that all readers see as they are. */
import { InvalidWebOptionError } from '../../errors/web.ts';
import { fieldsOf, isPlain } from '../../fields.ts';

/**
 * A field of a state that the application never gets, and that therefore never changes. Two such
 * values are equal if they are the same object, so no viewer needs to copy or compare them.
 */
export class SharedField {
  readonly value: unknown;
  /** The field's name and value as JSON, once a viewer has needed them. */
  json: string | undefined;

  constructor(value: unknown) {
    this.value = value;
  }
}

export type SharedFields = Readonly<Record<string, SharedField>>;

export function sharedFieldsOf(context: unknown, names: readonly string[]): SharedFields {
  const fields = fieldsOf(context);
  const present = names.filter((name) => Object.hasOwn(fields, name));
  return Object.fromEntries(present.map((name) => [name, new SharedField(fields[name])]));
}

/** The context that one caller sees: the shared fields, and the result of the rule `view`. */
export class CombinedContext {
  readonly fields: object;

  /** @throws InvalidWebOptionError */
  constructor(shared: SharedFields, own: unknown) {
    // A result such as null may be meant to hide everything, so it must not show the shared fields.
    if (!isPlain(own) || typeof own.toJSON === 'function') {
      throw new InvalidWebOptionError(
        'with `shared`, `view` must return a plain object without `toJSON`. Return {} to show only the shared fields',
      );
    }
    // A field of `view` wins even if it is undefined, so that what it conceals stays concealed.
    this.fields = { ...shared, ...own };
  }
}
