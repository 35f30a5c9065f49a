/**
 * Recognizes the values of `Temporal`, and converts them to milliseconds. It works without the
 * global, which old browsers lack, and its types need no `lib` that declares it.
 */

const TYPES = [
  'Instant',
  'ZonedDateTime',
  'PlainDate',
  'PlainTime',
  'PlainDateTime',
  'PlainYearMonth',
  'PlainMonthDay',
  'Duration',
] as const;

export type TemporalType = (typeof TYPES)[number];

/** A value of one of these types of `Temporal`. */
export interface TemporalValue<TType extends TemporalType = TemporalType> {
  readonly [Symbol.toStringTag]: `Temporal.${TType}`;
}

/** A point in time. */
export type Time = Date | TemporalValue<'Instant' | 'ZonedDateTime'>;

const BY_TAG = new Map<unknown, TemporalType>(TYPES.map((type) => [`Temporal.${type}`, type]));

const DAY_MS = 86_400_000;
const UNIT_MS = Object.entries({
  weeks: 7 * DAY_MS,
  days: DAY_MS,
  hours: 3_600_000,
  minutes: 60_000,
  seconds: 1_000,
  milliseconds: 1,
  microseconds: 1e-3,
  nanoseconds: 1e-6,
});

/** Reads the tag, because `instanceof` would miss a value of another realm or of a polyfill. */
export function temporalTypeOf(value: unknown): TemporalType | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  return BY_TAG.get(Reflect.get(value, Symbol.toStringTag));
}

export function isTemporalType(name: unknown): name is TemporalType {
  return TYPES.some((type) => type === name);
}

/** Such a value is immutable, and has no own properties, so it looks like an empty object. */
export function isTemporal(value: unknown): value is TemporalValue {
  return temporalTypeOf(value) !== undefined;
}

/** The milliseconds since 1970 of a `Time`. Undefined for any other value. */
export function epochMsOf(value: unknown): number | undefined {
  if (Object.prototype.toString.call(value) === '[object Date]') return Number(value);
  const type = temporalTypeOf(value);
  return type === 'Instant' || type === 'ZonedDateTime'
    ? Number(Object(value).epochMilliseconds)
    : undefined;
}

/**
 * The milliseconds of a `Duration`, in which a day has 24 hours. Undefined for any other value, and
 * for a duration with years or months, whose length depends on its start.
 */
export function durationMsOf(value: unknown): number | undefined {
  if (temporalTypeOf(value) !== 'Duration') return undefined;
  const duration: Readonly<Record<string, number>> = Object(value);
  if (duration.years !== 0 || duration.months !== 0) return undefined;
  return Math.ceil(UNIT_MS.reduce((sum, [unit, ms]) => sum + Number(duration[unit]) * ms, 0));
}

/** Converts a duration, or the wait until a time, to milliseconds. Any other value stays. */
export function asDelayMs(delay: unknown, wallNow: () => number): unknown {
  if (typeof delay !== 'object') return delay;
  const at = epochMsOf(delay);
  if (at === undefined) return durationMsOf(delay) ?? delay;
  return Number.isNaN(at) ? delay : at - wallNow();
}
