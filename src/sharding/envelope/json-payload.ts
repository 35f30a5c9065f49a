/** Values as JSON payloads. Undefined becomes an empty payload. */

import { types } from 'node:util';
import { ActorRefBase } from '../../actors/association/actor-ref-base.ts';
import { check, type StandardSchema } from '../../actors/running/standard-schema.ts';
import { join, stepTo } from '../../codec/payload-fault.ts';
import { InvalidPayloadError } from '../../errors/handlers.ts';
import { toBytes, utf8Text } from './bytes.ts';

/** The message type, the side of the exchange and the schema of a payload. */
export interface PayloadSide {
  readonly of: 'input' | 'output';
  readonly type: string;
  readonly schema: StandardSchema | null;
}

/**
 * Writes the value as given, after a check by the schema. The receiver applies the schema's
 * transformations, so a transformation never runs twice.
 *
 * @throws InvalidPayloadError
 */
export function writePayload(value: unknown, side: PayloadSide): Uint8Array {
  validated(value, side);
  if (value === undefined) return new Uint8Array(0);
  return toBytes(toJson(value, side));
}

/** Reads a value, and returns the result of its schema. @throws InvalidPayloadError */
export function readPayload(data: Uint8Array, side: PayloadSide): unknown {
  return validated(parseJson(data, side), side);
}

function toJson(value: unknown, side: PayloadSide): string {
  let text: string | undefined;
  let loss: string | null;
  try {
    text = stringify(value);
    // This may overflow the stack for a deeply nested value that `JSON.stringify` accepts.
    loss = jsonLoss(value);
  } catch (error) {
    throw invalid(side, `the value cannot be written as JSON: ${String(error)}`, error);
  }
  if (loss !== null) throw invalid(side, `${loss}, which JSON cannot hold`);
  if (text === undefined) throw invalid(side, 'the value cannot be written as JSON');
  return text;
}

/** Stringifies a value. Undefined for a function, or for a BigInt, whose path `jsonLoss` finds. */
function stringify(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch (error) {
    if (String(error).endsWith('serialize a BigInt')) return undefined;
    throw error;
  }
}

function parseJson(data: Uint8Array, side: PayloadSide): unknown {
  if (data.length === 0) return undefined;
  try {
    return JSON.parse(utf8Text(data));
  } catch (error) {
    throw invalid(side, 'the data is not valid JSON', error);
  }
}

function validated(value: unknown, side: PayloadSide): unknown {
  if (side.schema === null) return value;
  const result = check(side.schema, value);
  if (result.ok) return result.value;
  throw invalid(side, result.problem);
}

function invalid({ of, type }: PayloadSide, problem: string, cause?: unknown): InvalidPayloadError {
  return new InvalidPayloadError(of, type, problem, { cause });
}

/** The built-in classes whose content JSON leaves out. */
const LOSSY_CLASSES: readonly (readonly [is: (value: unknown) => boolean, kind: string])[] = [
  [types.isMap, 'a Map'],
  [types.isSet, 'a Set'],
  [types.isNativeError, 'an Error'],
  [types.isPromise, 'a Promise'],
  [(value) => value instanceof ActorRefBase, 'a reference'],
];

/** Built-in classes with a JSON form. All others without fields, such as `Headers`, become `{}`. */
const JSON_CLASSES = new Set(['Object', 'Number', 'String', 'Boolean']);

/**
 * Describes the first value that JSON would lose, as in `list[3].tags is a Set`. Null if there is
 * none. `JSON.stringify` has run before, so the search meets no cycle.
 */
function jsonLoss(value: unknown): string | null {
  const loss = lossIn(value);
  return loss?.startsWith(' ') ? `the value${loss}` : loss && join('', loss);
}

/** The path from `value` to the first lost value, followed by its kind. Null if there is none. */
function lossIn(value: unknown): string | null {
  if (typeof value === 'number') return Number.isFinite(value) ? null : ` is ${value}`;
  // Some programs give BigInts a method `toJSON`.
  if (typeof value === 'bigint') return 'toJSON' in BigInt.prototype ? null : ' is a BigInt';
  if (typeof value === 'function' || typeof value === 'symbol') return ` is a ${typeof value}`;
  if (typeof value !== 'object' || value === null) return null;
  if (Array.isArray(value)) return lossInItems(value);
  if (Object.getPrototypeOf(value) !== Object.prototype) {
    // A `Buffer` has a JSON form, which no reader turns into bytes again.
    if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) return ' is bytes';
    if (types.isDate(value)) return null;
  }
  if ('toJSON' in value && typeof value.toJSON === 'function') return lossIn(value.toJSON(''));
  const kind = LOSSY_CLASSES.find(([is]) => is(value))?.[1];
  if (kind !== undefined) return ` is ${kind}`;
  const names = Object.keys(value);
  const tag = names.length === 0 ? Object.prototype.toString.call(value).slice(8, -1) : 'Object';
  return JSON_CLASSES.has(tag) ? lossInFields(value, names) : ` is a ${tag}`;
}

function lossInItems(items: readonly unknown[]): string | null {
  for (const [index, item] of items.entries()) {
    const loss = lossIn(item);
    if (loss !== null) return `[${index}]${loss}`;
  }
  return null;
}

/** A client calls these methods of a payload, so they are not meant to be sent. */
const CALLED_METHODS = new Set(['validate', 'messageType', 'MessageType']);

function lossInFields(record: object, names: readonly string[]): string | null {
  for (const name of names) {
    const field = Reflect.get(record, name);
    const loss = typeof field === 'function' && CALLED_METHODS.has(name) ? null : lossIn(field);
    if (loss !== null) return stepTo(name) + loss;
  }
  return null;
}
