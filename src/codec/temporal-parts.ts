/**
 * A Temporal value is encoded as the name of its type and the arguments of its constructor. Its ISO
 * string would not do: it balances the fields of a duration, and the earliest times do not parse.
 */
import { isTemporalType, type TemporalType, temporalTypeOf } from '../support/temporal.ts';
import { MalformedError } from './malformed.ts';

type Argument = number | bigint | string;

const TIME_FIELDS = ['hour', 'minute', 'second', 'millisecond', 'microsecond', 'nanosecond'];
const DURATION_FIELDS = ['year', 'month', 'week', 'day', ...TIME_FIELDS].map((unit) => `${unit}s`);

const read = (value: object, names: readonly string[]): Argument[] =>
  names.map((name) => Reflect.get(value, name));

/** The getters count in the value's calendar, but the constructors take the ISO date. */
function isoDateOf(value: object): { year: number; month: number; day: number; calendar: string } {
  const date: Temporal.PlainDate = Object(value);
  const [, year, month, day] =
    /^([+-]?\d+)-(\d+)-(\d+)/.exec(date.toString({ calendarName: 'always' })) ?? [];
  return { year: Number(year), month: Number(month), day: Number(day), calendar: date.calendarId };
}

const ARGUMENTS: Readonly<Record<TemporalType, (value: object) => Argument[]>> = {
  Instant: (value) => read(value, ['epochNanoseconds']),
  ZonedDateTime: (value) => read(value, ['epochNanoseconds', 'timeZoneId', 'calendarId']),
  PlainDate: (value) => read(isoDateOf(value), ['year', 'month', 'day', 'calendar']),
  PlainTime: (value) => read(value, TIME_FIELDS),
  PlainDateTime: (value) => {
    const { year, month, day, calendar } = isoDateOf(value);
    return [year, month, day, ...read(value, TIME_FIELDS), calendar];
  },
  PlainYearMonth: (value) => read(isoDateOf(value), ['year', 'month', 'calendar', 'day']),
  PlainMonthDay: (value) => read(isoDateOf(value), ['month', 'day', 'calendar', 'year']),
  Duration: (value) => read(value, DURATION_FIELDS),
};

/** Thrown for a well-formed value that this runtime cannot create. */
export class UnsupportedValueError extends MalformedError {}

/** Null for any other object, and for a value that this runtime could not read back. */
export function temporalParts(value: object): readonly [TemporalType, ...Argument[]] | null {
  const type = temporalTypeOf(value);
  if (type === undefined || typeof Temporal === 'undefined') return null;
  try {
    const parts = [type, ...ARGUMENTS[type](value)] as const;
    // A subclass or a polyfill may return anything, which must not make a record unreadable.
    const isNative = Object.getPrototypeOf(value) === Temporal[type].prototype;
    return isNative || !(temporalOf(parts) instanceof Error) ? parts : null;
  } catch {
    return null;
  }
}

/**
 * Returns an error if this runtime lacks `Temporal`, or the value's time zone or calendar.
 *
 * @throws MalformedError
 */
export function temporalOf([type, ...args]: readonly unknown[]): object | UnsupportedValueError {
  const isArgument = (part: unknown) => ['number', 'bigint', 'string'].includes(typeof part);
  if (!isTemporalType(type) || args.length > DURATION_FIELDS.length || !args.every(isArgument))
    throw new MalformedError('a Temporal value is invalid');
  if (typeof Temporal === 'undefined') {
    return new UnsupportedValueError(
      `a Temporal.${type} cannot be read, because this runtime has no Temporal`,
    );
  }
  try {
    return Reflect.construct(Temporal[type], args);
  } catch {
    return new UnsupportedValueError(
      `a Temporal.${type} cannot be read, because this runtime does not know its time zone, calendar or range`,
    );
  }
}
