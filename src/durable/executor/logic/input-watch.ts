/**
 * Detects a step that mutates its input, so that the node can warn about it. The mutation is not
 * prevented: a retry gets the same object instead of a copy, because a step may rely on that to
 * mark the items that it has finished.
 */
import { stepTo } from '../../../codec/payload-fault.ts';
import { isEqual } from '../../../codec/visible.ts';
import { fieldsOf, isPlain } from '../../../fields.ts';
import { RECORD_LIMITS, RecordCodec } from '../../record/record-codec.ts';
import { ANY_REFERENCE } from './outward.ts';

const codec = new RecordCodec({ ...ANY_REFERENCE, fromParts: (parts) => parts });

/**
 * Encodes the input for a later comparison. Returns null if it is a primitive value, or cannot be
 * encoded.
 */
export function encodedInput(input: unknown): Uint8Array | null {
  if (typeof input !== 'object' || input === null) return null;
  try {
    return codec.write(input, RECORD_LIMITS);
  } catch {
    return null;
  }
}

/** The path of the first change since `encodedInput`, such as `input.users`; null without one. */
export function changedPath(before: Uint8Array, input: unknown): string | null {
  const after = encodedInput(input);
  if (after === null) return 'input';
  return Buffer.compare(after, before) === 0
    ? null
    : `input${pathBetween(codec.read(before), codec.read(after))}`;
}

function pathBetween(before: unknown, after: unknown): string {
  const areLists = Array.isArray(before) && Array.isArray(after) && before.length === after.length;
  if (!areLists && !(isPlain(before) && isPlain(after))) return '';
  const [old, next] = [fieldsOf(before), fieldsOf(after)];
  const key = Object.keys({ ...old, ...next }).find((at) => !isEqual(old[at], next[at]));
  if (key === undefined) return '';
  return (areLists ? `[${key}]` : stepTo(key)) + pathBetween(old[key], next[key]);
}
