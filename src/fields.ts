/** Reads a value of unknown type. Null, undefined and other primitives have no fields. */
export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  const hasFields = (typeof value === 'object' && value !== null) || typeof value === 'function';
  return hasFields ? (value as Readonly<Record<string, unknown>>) : {};
}

/**
 * Whether the prototype belongs to plain objects, of this realm or of another such as Jest's. An
 * empty prototype counts too, since nothing is inherited from it. Fastify's `params` have one.
 */
export function isPlainPrototype(prototype: object | null): boolean {
  if (prototype === Object.prototype || prototype === null) return true;
  if (Object.getPrototypeOf(prototype) !== null) return false;
  return Object.hasOwn(prototype, 'isPrototypeOf') || Reflect.ownKeys(prototype).length === 0;
}

/**
 * Whether the value is an object literal, or an object without a prototype. Arrays and instances of
 * classes are not plain.
 */
export function isPlain(value: unknown): value is Readonly<Record<PropertyKey, unknown>> {
  return (
    typeof value === 'object' && value !== null && isPlainPrototype(Object.getPrototypeOf(value))
  );
}
