/** Finds the part that makes a value too large for its store. */
import { isError } from '../errors/short-text.ts';
import { isPlain } from '../fields.ts';
import { plainFieldsOf } from './error-fields.ts';
import { isHuge } from './huge-array.ts';
import { join, type Part, type PayloadFault, partsOf, stepTo } from './payload-fault.ts';
import { isBytes } from './realm.ts';
import { MAX_PAYLOAD_DEPTH } from './refusal.ts';
import { temporalParts } from './temporal-parts.ts';
import type { SizeLimits } from './writer.ts';

/** The reported path descends into a part as long as that holds this share of the whole. */
const LARGE_SHARE = 0.25;
/** Only sizes from this one up are cached, since measuring a smaller object again is faster. */
const REMEMBERED_SIZE = 256;

export function sizeFault(
  value: unknown,
  limits: SizeLimits,
  exceeded: keyof SizeLimits,
): PayloadFault {
  const { path, size, whole } = largestPartOf(value, exceeded === 'maxBytes');
  const limit = limits[exceeded];
  const unit = exceeded === 'maxBytes' ? 'bytes' : 'values';
  // The estimate omits some header bytes and references, so it may be below the limit.
  const all = textOf(Math.max(whole, limit + 1));
  const reason = `is too large: it holds about ${textOf(size)} of ${all} ${unit}, and the limit is ${textOf(limit)}`;
  return { path, reason };
}

/** The deepest part that holds a large share of the value. Sizes count bytes or values. */
export function largestPartOf(
  value: unknown,
  countsBytes = true,
): { readonly path: string; readonly size: number; readonly whole: number } {
  const estimator = new SizeEstimator(countsBytes);
  const whole = estimator.sizeOf(value);
  const above: object[] = [];
  let [path, part, size] = ['', value, whole];
  while (typeof part === 'object' && part !== null && !above.includes(part)) {
    const largest = estimator.largestIn(part);
    if (largest === null || largest.size < LARGE_SHARE * whole) break;
    above.push(part);
    [path, part, size] = [join(path, largest.step), largest.value, largest.size];
  }
  return { path, size, whole };
}

function textOf(size: number): string {
  return size.toLocaleString('en-US');
}

/** Measures bytes or values. An object counts as often as it occurs, but is walked once. */
class SizeEstimator {
  readonly #countsBytes: boolean;
  readonly #sizes = new Map<object, number>();
  readonly #above: object[] = [];

  constructor(countsBytes: boolean) {
    this.#countsBytes = countsBytes;
  }

  sizeOf(value: unknown): number {
    if (typeof value !== 'object' || value === null) return this.#countsBytes ? bytesOf(value) : 1;
    if (isBytes(value)) return this.#countsBytes ? value.length + 2 : 1;
    const known = this.#sizes.get(value);
    if (known !== undefined) return known;
    if (this.#above.length >= MAX_PAYLOAD_DEPTH || this.#above.includes(value)) return 1;
    this.#above.push(value);
    const size = 1 + this.#sizeInside(value);
    this.#above.pop();
    if (size >= REMEMBERED_SIZE) this.#sizes.set(value, size);
    return size;
  }

  largestIn(value: object): { step: string; value: unknown; size: number } | null {
    let largest = null;
    for (const [step, part] of stepsOf(value)) {
      const size = this.sizeOf(part);
      if (largest === null || size > largest.size) largest = { step, value: part, size };
    }
    return largest;
  }

  /**
   * Arrays and objects bypass `stepsOf`, since building their paths would take most of the time.
   */
  #sizeInside(value: object): number {
    let size = 0;
    if (Array.isArray(value)) {
      if (isHuge(value)) return value.length;
      for (const item of value) size += this.sizeOf(item);
    } else if (isPlain(value)) {
      for (const key in value) size += this.sizeOf(key) + this.sizeOf(value[key]);
    } else {
      for (const part of temporalParts(value) ?? []) size += this.sizeOf(part);
      for (const [, part] of stepsOf(value)) size += this.sizeOf(part);
    }
    return size;
  }
}

function* stepsOf(value: object): Iterable<Part> {
  if (Array.isArray(value) && isHuge(value)) return;
  if (isPlain(value)) for (const key in value) yield [stepTo(key), value[key]];
  else yield* partsOf(value, []) ?? [];
  if (isError(value)) for (const [key, field] of plainFieldsOf(value)) yield [stepTo(key), field];
}

function bytesOf(value: unknown): number {
  if (typeof value === 'string') return Buffer.byteLength(value) + 1;
  if (typeof value === 'bigint') return 9;
  if (typeof value !== 'number') return value === undefined ? 3 : 1;
  if (value >> 0 !== value) return 9;
  const size = Math.abs(value);
  return size < 0x80 ? 1 : size < 0x1_0000 ? 3 : 5;
}
