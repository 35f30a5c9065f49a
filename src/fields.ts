/** Reads a value of unknown type. Null, undefined and other primitives have no fields. */
export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  const hasFields = (typeof value === 'object' && value !== null) || typeof value === 'function';
  return hasFields ? (value as Readonly<Record<string, unknown>>) : {};
}
