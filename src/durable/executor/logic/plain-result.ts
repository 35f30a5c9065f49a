/**
 * Converts a step's result to plain data if it cannot be stored as it is, such as the result object
 * of a database client. Only sequences need this, because they store each result whole. An ordinary
 * machine chooses which parts of an output it keeps.
 */
import { types } from 'node:util';
import { partsOf, stepTo } from '../../../codec/payload-fault.ts';
import { isBytes, isDate, isSet } from '../../../codec/realm.ts';
import { MAX_PAYLOAD_DEPTH } from '../../../codec/refusal.ts';
import { temporalParts } from '../../../codec/temporal-parts.ts';
import { isCollection, Walk } from '../../../codec/walk.ts';
import { NotStorableError } from '../../../errors/durable.ts';
import { isError, thrownText } from '../../../errors/short-text.ts';
import { fieldsOf, isPlain, isPlainPrototype } from '../../../fields.ts';
import { isResponse } from '../../../redaction/http-requests.ts';
import type { IsSecret } from '../../../redaction/redaction.ts';
import { RECORD_LIMITS, RecordCodec } from '../../record/record-codec.ts';
import type { CallPart } from '../../sequence/parts.ts';
import { ANY_REFERENCE } from './outward.ts';

export interface PlainResult {
  /**
   * The value that replaces the result. If `outcome` is `refused`, it is the original result, which
   * cannot be stored and so halts the entity.
   */
  readonly output: unknown;
  readonly outcome: 'converted' | 'dropped' | 'refused';
  /** Says which value inside the result cannot be stored, by its path, and why. */
  readonly cause: string;
}

const codec = new RecordCodec(ANY_REFERENCE);
const LIMIT_TEXTS = {
  cycle: 'is a circular reference',
  depth: 'is nested too deeply',
  size: 'holds too many values',
};

/**
 * Converts, drops or refuses a result that cannot be stored. Returns null if it can be stored as it
 * is.
 */
export function plainResult(
  result: unknown,
  part: CallPart,
  isSecret: IsSecret,
): PlainResult | null {
  const cause = faultOf(result, part.name);
  if (cause === null) return null;
  try {
    assertSuccess(result, part.name);
    // Drop a result that no later part reads. If the part may end the sequence (`endUnless`), store
    // `true` in its place, so that it still counts as a result.
    if (part.isUnread) return { output: part.mayEnd || undefined, outcome: 'dropped', cause };
    const output = converted(result, part.name, isSecret);
    codec.writeShared({ [part.name]: output }, RECORD_LIMITS);
    return { output, outcome: 'converted', cause };
  } catch (error) {
    return { output: result, outcome: 'refused', cause: causeOf(error, part.name) };
  }
}

function faultOf(result: unknown, name: string): string | null {
  try {
    codec.writeShared({ [name]: result }, RECORD_LIMITS);
    return null;
  } catch (error) {
    return causeOf(error, name);
  }
}

function causeOf(error: unknown, name: string): string {
  if (error instanceof NotStorableError) return `${error.path || name} ${error.reason}`;
  return `reading ${name} threw ${thrownText(error)}`;
}

/**
 * Throws if the result shows that the step's work has failed or is unfinished. Unlike a `Walk`,
 * this search visits each object once, since a client's objects refer to each other in many ways.
 */
function assertSuccess(result: unknown, name: string): void {
  if (typeof result === 'function') throw new NotStorableError(name, 'is a function');
  const paths = new Map<object, string>(isOpaque(result) ? [] : [[Object(result), name]]);
  let valuesLeft = RECORD_LIMITS.maxValues;
  for (const [value, path] of paths) {
    const failure = failureOf(value);
    if (failure) throw new NotStorableError(path, failure);
    const parts =
      partsOf(value, []) ?? Object.entries(value).map(([key, part]) => [stepTo(key), part]);
    for (const [step, part] of parts) {
      valuesLeft -= 1;
      if (valuesLeft < 0) throw new NotStorableError(name, LIMIT_TEXTS.size);
      if (!isOpaque(part) && !paths.has(part)) paths.set(part, path + step);
    }
  }
}

function failureOf(value: object): string | null {
  const fields = fieldsOf(value);
  if (typeof fields.then === 'function') return 'is a promise that the step has not awaited';
  if (isPlain(value)) return null;
  if (types.isGeneratorObject(value)) return 'is a generator that the step has not run';
  // Detect a Kysely query separately, because it has no `then` method, unlike the queries of other
  // builders.
  if (typeof fields.execute === 'function' && typeof fields.compile === 'function')
    return 'is a query that the step has not executed';
  const hasFailed = isResponse(value) && fields.ok === false;
  return hasFailed ? `is a Response with the status ${fields.status}` : null;
}

/** Whether the value has no parts to search or convert. */
function isOpaque(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || isDate(value) || isBytes(value)) return true;
  return !isPlain(value) && (ANY_REFERENCE.toParts(value) ?? temporalParts(value)) !== null;
}

/** @throws NotStorableError, and what a `toJSON` throws */
function converted(result: unknown, name: string, isSecret: IsSecret): unknown {
  const path = [name];
  const refuse = (reason: string): never => {
    throw new NotStorableError(path.join(''), reason);
  };
  const walk = new Walk({
    maxDepth: MAX_PAYLOAD_DEPTH,
    maxValues: RECORD_LIMITS.maxValues,
    cut: (_, limit) => refuse(LIMIT_TEXTS[limit]),
  });
  const copy = (container: object, isInInstance: boolean, isInRow: boolean) =>
    walk.into(container, (part, key) => {
      path.push(typeof key === 'string' ? stepTo(key) : `[${String(key)}]`);
      if (isInInstance && !isInRow && part != null && typeof key === 'string' && isSecret(key))
        refuse('is inside a class instance, and may be a secret');
      // Do not refuse secret-looking columns in the `rows` of a query result. That would protect
      // nothing, since the step could return the same rows directly.
      const isRow = Array.isArray(container) && path.at(-2) === '.rows' && isPlain(part);
      const plain = convert(part, isInInstance, isInRow || isRow);
      path.pop();
      return plain;
    });
  const convert = (given: unknown, isInInstance: boolean, isInRow = false): unknown => {
    if (typeof given === 'function' && isInInstance) return undefined;
    if (isOpaque(given) || isError(given)) return given;
    const value: object = Object(given);
    if (isPlain(value) || isCollection(value)) {
      const plain = copy(value, isInInstance, isInRow);
      const hasShrunk = isSet(value) && fieldsOf(plain).size !== value.size;
      return hasShrunk ? refuse('is a set whose items would become equal') : plain;
    }
    const { toJSON } = fieldsOf(value);
    if (typeof toJSON === 'function') {
      // Go through `walk.into`, so that its depth limit stops a `toJSON` that keeps returning new
      // class instances.
      const visit = (json: unknown) => convert(json, isInInstance);
      return fieldsOf(walk.into(value, visit, [toJSON.call(value)]))[0];
    }
    if (hasGetters(value)) refuse('is an instance of a class with getters');
    if (Object.keys(value).length === 0) refuse('is a class instance without public fields');
    return copy(value, true, false);
  };
  return convert(result, false);
}

function hasGetters(instance: object): boolean {
  const prototype = Object.getPrototypeOf(instance);
  if (isPlainPrototype(prototype)) return false;
  const members = Object.values(Object.getOwnPropertyDescriptors(prototype));
  return members.some(({ get }) => get !== undefined) || hasGetters(prototype);
}
