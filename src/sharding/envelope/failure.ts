/**
 * Errors as data on the wire: a code, a message and fields, but no stack. The requester gets an
 * error of the same class on every carrier, including the carrier in memory.
 */

import type { Delivered } from '../../errors/actors.ts';
import * as handlers from '../../errors/handlers.ts';
import { type NestedFields, nestedFieldsIn, withNested } from '../../errors/nested.ts';
import { copyOfNested } from '../../errors/nested-copy.ts';
import * as sharding from '../../errors/sharding.ts';
import { isError, shortened, textOf, thrownText } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';

type ShardingError = sharding.ShardingError;

/** An error of this package as JSON. */
export interface WireFailure {
  readonly code: string;
  readonly message: string;
  readonly delivered: Delivered;
  readonly fields?: Readonly<Record<string, string | number>> | undefined;
  readonly cause?: WireCause | undefined;
}

/** The cause of an error: an error of this package, or a foreign error's name, text and code. */
export type WireCause =
  | WireFailure
  | {
      readonly name: string;
      readonly message: string;
      readonly code?: string | undefined;
      readonly cause?: WireCause | undefined;
      /** The fields of an `AggregateError` or a `SuppressedError`. */
      readonly errors?: readonly WireCause[];
      readonly error?: WireCause;
      readonly suppressed?: WireCause;
    };

const MAX_CAUSES = 4;
/** More than a sender writes into one list of nested errors. */
const MAX_READ_ERRORS = 64;

/**
 * Typed accessors for a failure's fields. With its `cause`, it also serves as an error's options.
 */
function wireFields(read: (name: string) => unknown, delivered: Delivered, cause?: Error) {
  const text = (name: string): string => {
    const value = read(name);
    return typeof value === 'string' ? value : '';
  };
  const number = (name: string): number => {
    const value = read(name);
    return typeof value === 'number' ? value : 0;
  };
  const oneOf = <T extends string>(name: string, first: T, ...others: readonly T[]): T =>
    others.find((value) => value === text(name)) ?? first;
  return { text, number, oneOf, delivered, cause };
}

/** Creates the error from the fields of a received failure. */
type Reader = (fields: ReturnType<typeof wireFields>) => ShardingError;

/** One reader for each error class. The fields that a reader reads are the fields that travel. */
const READERS: readonly Reader[] = [
  (f) =>
    new sharding.UnhashableTextError(
      f.oneOf('what', 'key', 'seed', 'node id'),
      '',
      f.text('reason'),
    ),
  () => new sharding.InvalidShardCountError('', 0),
  (f) => new sharding.InvalidShardError(f.number('shard'), 0),
  (f) => new sharding.InvalidShardingOptionError(f.text('reason')),
  (f) => new sharding.ReservedHeaderError(f.text('header')),
  (f) => new sharding.InvalidEnvelopeError(f.text('reason')),
  (f) =>
    new sharding.PayloadTooLargeError(
      f.oneOf('of', 'request', 'answer'),
      f.number('bytes'),
      f.number('maxBytes'),
    ),
  (f) => new sharding.EnvelopeExpiredError(f.number('shard')),
  (f) => new sharding.TransportClosedError(f.delivered),
  (f) => new sharding.TransportDownError(f.text('carrier'), f.delivered, f),
  (f) => new sharding.MissingPackageError(f.text('packageName'), f),
  (f) => new sharding.NoShardSubscriberError(f.number('shard')),
  (f) => new sharding.ShardOwnerLostError(f.number('shard'), f.text('nodeId')),
  (f) => new sharding.ShardsDifferError(f.text('reason')),
  (f) =>
    new sharding.ShardOverloadedError(
      f.number('shard'),
      f.oneOf('full', 'handlers', 'requests', 'carrier', 'key'),
    ),
  (f) => new sharding.RequestTimeoutError(f.number('shard'), f.number('timeoutMs')),
  (f) => new sharding.RequestCancelledError(f.number('shard'), f.delivered, f),
  (f) => new handlers.HandlerTimeoutError(f.number('shard'), f.number('timeoutMs')),
  (f) => new handlers.HandlerError(f.number('shard'), '', f, f.delivered),
  () => new handlers.KeyRequiredError(),
  () => new handlers.MissingKeyHeaderError(),
  () => new handlers.MessageTypeError(''),
  (f) => new handlers.UnknownMessageError(f.text('type')),
  (f) => {
    const of = f.oneOf('of', 'input', 'output');
    return new handlers.InvalidPayloadError(of, f.text('type'), f.text('problem'), f);
  },
  () => new handlers.HandlerClosedError(),
  (f) => new handlers.ActorEndedError(f.oneOf('reason', 'stopped', 'failed'), f.delivered, f),
  () => new handlers.SelfRequestError(),
  (f) => new sharding.NodeStoppedError(f.text('nodeId')),
  (f) => new sharding.SubscribeError(f.number('shard'), f),
];

/** The readers by error code. A dry run of each reader finds its code and the fields it reads. */
const FAILURES = new Map<unknown, { readonly fields: ReadonlySet<string>; readonly read: Reader }>(
  READERS.map((read) => {
    const fields = new Set<string>();
    return [read(wireFields((name) => fields.add(name), 'maybe')).code, { fields, read }];
  }),
);

/**
 * Converts an error to data for the wire. `depth` is its position in a chain of causes, which is 0
 * for the outermost error.
 */
export function writeFailure(error: ShardingError, depth = 0): WireFailure {
  const fields: Record<string, string | number> = {};
  for (const name of FAILURES.get(error.code)?.fields ?? []) {
    const value: unknown = Reflect.get(error, name);
    if (typeof value === 'number') fields[name] = value;
    else if (typeof value === 'string') fields[name] = shortened(value);
  }
  return {
    code: error.code,
    message: shortened(error.message),
    delivered: error.delivered,
    ...(Object.keys(fields).length === 0 ? {} : { fields }),
    ...causeIn(error, depth),
  };
}

function causeIn(thrown: Error, depth: number): { readonly cause?: WireCause } {
  if (depth >= MAX_CAUSES) return {};
  try {
    const { cause } = thrown;
    return cause === undefined ? {} : { cause: causeOf(cause, depth + 1) };
  } catch {
    // Reading the cause may throw.
    return {};
  }
}

function causeOf(thrown: unknown, depth: number): WireCause {
  if (thrown instanceof sharding.ShardingError) return writeFailure(thrown, depth);
  if (!isError(thrown)) return { name: 'Error', message: thrownText(thrown) };
  const nested = copyOfNested(thrown, { maxDepth: MAX_CAUSES - depth });
  // At the last level, only the message can name the nested errors.
  const isNesting = nested !== null && depth < MAX_CAUSES;
  const message = isNesting ? textOf(thrown.message) : thrownText(thrown);
  const code: unknown = Reflect.get(thrown, 'code');
  return {
    name: shortened(String(thrown.name)),
    message,
    ...(typeof code === 'string' ? { code: shortened(code) } : {}),
    ...causeIn(thrown, depth),
    ...(isNesting && mapNested(nested, (each) => causeOf(each, depth + 1))),
  };
}

function mapNested<T>(nested: NestedFields, convert: (thrown: unknown) => T) {
  if ('errors' in nested) return { errors: nested.errors.slice(0, MAX_READ_ERRORS).map(convert) };
  return { error: convert(nested.error), suppressed: convert(nested.suppressed) };
}

/** Reads an error from untrusted data. */
export function readFailure(wire: unknown, depth = 0): ShardingError {
  const { code, message, delivered, fields, cause } = fieldsOf(wire);
  const text = textIn(message, '');
  const reached = delivered === 'no' || delivered === 'yes' ? delivered : 'maybe';
  const codec = FAILURES.get(code);
  if (!codec) return new sharding.UnknownFailureError(textIn(code, 'none'), text, reached);
  const field = (name: string): unknown => fieldsOf(fields)[name];
  const error = codec.read(wireFields(field, reached, readCause(cause, depth)));
  // Use the sender's message, since the constructor lacks the values that were not transmitted.
  error.message = text;
  return error;
}

function readCause(wire: unknown, depth: number): Error | undefined {
  if (typeof wire !== 'object' || wire === null || depth >= MAX_CAUSES) return undefined;
  if ('delivered' in wire) return readFailure(wire, depth + 1);
  const { name, message, code, cause } = fieldsOf(wire);
  const below = readCause(cause, depth + 1);
  const error = new Error(textIn(message, ''), below && { cause: below });
  error.name = textIn(name, 'Error');
  if (typeof code === 'string') Object.assign(error, { code: shortened(code) });
  const nested = nestedFieldsIn(wire);
  return withNested(error, nested && mapNested(nested, (each) => readCause(each, depth + 1)));
}

function textIn(value: unknown, missing: string): string {
  return typeof value === 'string' ? shortened(value) : missing;
}
