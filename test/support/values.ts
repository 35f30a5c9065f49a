/** Temporal values and nested errors, and a form in which tests can compare them. */
import * as fc from 'fast-check';

const MAX_NS = 8_640_000_000_000_000_000_000n;

export const TEMPORAL_VALUES: readonly object[] = [
  Temporal.Instant.from('2027-01-01T00:00:00.123456789Z'),
  Temporal.Instant.from('2027-01-01T00:00:00.123456788Z'),
  new Temporal.Instant(-MAX_NS),
  new Temporal.Instant(MAX_NS),
  // Prague has this time twice.
  Temporal.ZonedDateTime.from('2027-10-31T02:30+02:00[Europe/Prague]'),
  Temporal.ZonedDateTime.from('2027-10-31T02:30+01:00[Europe/Prague]'),
  // The ISO string of this one cannot be parsed.
  new Temporal.ZonedDateTime(-MAX_NS, 'America/Vancouver'),
  new Temporal.ZonedDateTime(MAX_NS, '-03:30', 'japanese'),
  new Temporal.PlainDate(-271_821, 4, 19),
  new Temporal.PlainDate(275_760, 9, 13, 'hebrew'),
  Temporal.PlainTime.from('23:59:59.999999999'),
  Temporal.PlainDateTime.from('-000001-02-28T08:00:00.000000001[u-ca=gregory]'),
  Temporal.PlainYearMonth.from({ year: 5787, monthCode: 'M05L', calendar: 'hebrew' }),
  new Temporal.PlainYearMonth(2027, 2, 'iso8601', 5),
  Temporal.PlainMonthDay.from('02-29'),
  Temporal.PlainMonthDay.from({ monthCode: 'M05L', day: 3, calendar: 'hebrew' }),
  // These two have the same ISO string.
  Temporal.Duration.from({ milliseconds: 1_500 }),
  Temporal.Duration.from({ seconds: 1, milliseconds: 500 }),
  new Temporal.Duration(-1, -2, -3, -4, -5, -6, -7, -8, -9, -10),
  Temporal.Duration.from({ years: 2 ** 32 - 1, nanoseconds: 9e24 }),
  new Temporal.Duration(),
];

const zoned = fc
  .tuple(
    fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n }),
    fc.constantFrom('UTC', 'Asia/Calcutta', 'Australia/Lord_Howe', 'Africa/Monrovia', '+14:00'),
    fc.constantFrom('iso8601', 'gregory', 'hebrew', 'islamic-civil', 'japanese', 'coptic'),
  )
  .map((parts) => new Temporal.ZonedDateTime(...parts));

export const anyTemporal = fc.oneof(
  zoned,
  zoned.map((each) => each.toInstant()),
  zoned.map((each) => each.toPlainDate()),
  zoned.map((each) => each.toPlainTime()),
  zoned.map((each) => each.toPlainDateTime()),
  zoned.map((each) => each.toPlainDate().toPlainYearMonth()),
  zoned.map((each) => each.toPlainDate().toPlainMonthDay()),
  fc
    .tuple(fc.array(fc.nat(), { maxLength: 10, size: 'max' }), fc.boolean())
    .map(([fields, isNegative]) => {
      const duration: Temporal.Duration = Reflect.construct(Temporal.Duration, fields);
      return isNegative ? duration.negated() : duration;
    }),
);

const text = fc.constantFrom('no such customer', 'rollback failed', '');
const leaf = fc.oneof(
  text.map((message) => Object.assign(new Error(message), { code: 'E_ANY' })),
  text.map((message) => new Error('outer', { cause: new Error(message) })),
  fc.constantFrom('a string', 7, undefined),
);
const around = (inner: fc.Arbitrary<unknown>) =>
  fc.oneof(
    fc.tuple(inner, inner, text).map((parts) => new SuppressedError(...parts)),
    fc.tuple(fc.array(inner, { maxLength: 3 }), text).map((parts) => new AggregateError(...parts)),
  );
export const anyNestedError = around(fc.oneof(leaf, around(leaf)));

/** `toEqual` and `isDeepStrictEqual` do not look into Temporal values or suppressed errors. */
export function spelledOut(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Date || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(spelledOut);
  const type = value.constructor.name;
  if (value instanceof Map || value instanceof Set) return [type, spelledOut([...value])];
  const fields = Object(value);
  if (value instanceof Error) {
    const names = ['name', 'message', 'code', 'cause', 'errors', 'error', 'suppressed'];
    return [type, Object.keys(value), names.map((name) => spelledOut(fields[name]))];
  }
  if (type === 'Object')
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, spelledOut(part)]));
  const { seconds, milliseconds, microseconds, nanoseconds, epochNanoseconds } = fields;
  const iso = fields.toString({ calendarName: 'always' });
  return [type, iso, seconds, milliseconds, microseconds, nanoseconds, epochNanoseconds];
}
