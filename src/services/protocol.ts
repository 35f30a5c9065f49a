/**
 * The messages of a call, which is an ordinary ask to a replica's actor. The request is the list
 * `[method, input, meta, stream, namesNode, waitedMs]`, to which a later release may append. The
 * reply is the method's result itself, or else an envelope. Named fields would slow down each small
 * call.
 */
import { InvalidArgumentError, NotSerializableError } from '../errors/actors.ts';
import { ServiceError } from '../errors/service.ts';
import { preview } from '../errors.ts';
import { fieldsOf, isPlain } from '../fields.ts';
import { FIXED } from '../limits.ts';

/** Marks a call of `stream`. */
export interface StreamRequest {
  readonly token: number;
  /** How long the caller waits for each item. */
  readonly timeoutMs: number;
}

export interface CallRequest {
  readonly method: string;
  readonly input: unknown;
  readonly meta: object;
  readonly stream: StreamRequest | undefined;
  /** Whether the call has the option `node`, so that no other replica can take it. */
  readonly namesNode: boolean;
  /** How long its earlier attempts have taken, if a replica with `maxWaitMs` has refused one. */
  readonly waitedMs: number;
}

/**
 * The cause of each refusal by a method with `maxWaitMs`. The caller then adds `waitedMs` to its
 * next attempt. It does not always add that, because it has to decode its kept request to do so.
 */
export const LIMITED_WAIT = Object.freeze({ code: 'MAX_WAIT' });

export function hasLimitedWait(error: unknown): boolean {
  return fieldsOf(fieldsOf(error).cause).code === LIMITED_WAIT.code;
}

/** The field that marks a reply as an envelope, which has either an `error` or a `result`. */
const ENVELOPE = 'chartmesh.envelope';

/** The reply that ends a stream. */
export const STREAM_END = Object.freeze({ [ENVELOPE]: true, isEnd: true });

/** @throws InvalidArgumentError */
export function writeRequest(method: string, input: unknown, meta: unknown): readonly unknown[] {
  if (meta === undefined) return [method, input];
  if (isPlain(meta)) return [method, input, meta];
  throw new InvalidArgumentError(`meta must be a plain object, got ${preview(meta)}`, 'meta');
}

export function writeNodeRequest([method, input, meta]: readonly unknown[]): readonly unknown[] {
  return [method, input, meta, undefined, true];
}

export function writeWaitedRequest(
  [method, input, meta]: readonly unknown[],
  waitedMs: number,
): readonly unknown[] {
  return [method, input, meta, undefined, false, Math.ceil(waitedMs)];
}

export function writeStreamRequest(
  [method, input, meta, , ...rest]: readonly unknown[],
  { token, timeoutMs }: StreamRequest,
): readonly unknown[] {
  return [method, input, meta, [token, timeoutMs], ...rest];
}

/** Returns null for a message that is not a call. */
export function readRequest(message: unknown): CallRequest | null {
  if (!Array.isArray(message) || typeof message[0] !== 'string') return null;
  return {
    method: message[0],
    input: message[1],
    meta: isPlain(message[2]) ? message[2] : {},
    stream: readStreamRequest(message[3]),
    namesNode: message[4] === true,
    waitedMs: typeof message[5] === 'number' && message[5] > 0 ? message[5] : 0,
  };
}

function readStreamRequest(field: unknown): StreamRequest | undefined {
  if (!Array.isArray(field)) return undefined;
  const [token, timeoutMs]: readonly unknown[] = field;
  const isValid = typeof token === 'number' && typeof timeoutMs === 'number' && timeoutMs > 0;
  return isValid ? { token, timeoutMs } : undefined;
}

/** Whether a stream is a subscription, whose caller has passed `timeoutMs: Infinity`. */
export function isEndless(timeoutMs: number): boolean {
  return timeoutMs >= FIXED.maxTimerMs;
}

/** Replaces the index in the path of a request's bad value by `input` or `meta`. */
export function withArgumentName({ path, reason, hint }: NotSerializableError): Error {
  const named = path.replace(/^\[1\]/, 'input').replace(/^\[2\]/, 'meta');
  return new NotSerializableError(named, reason, hint);
}

/** Replaces the index in the path of an item's bad value by `item`. */
export function withItemName(error: unknown): unknown {
  if (!(error instanceof NotSerializableError)) return error;
  return new NotSerializableError(
    error.path.replace(/^(\[3\])?/, 'item'),
    error.reason,
    error.hint,
  );
}

/** A result that looks like an envelope is wrapped in one, so that data cannot pose as an error. */
export function writeResult(result: unknown): unknown {
  return isEnvelope(result) && result !== STREAM_END ? { [ENVELOPE]: true, result } : result;
}

export function writeError({ code, message, data }: ServiceError): unknown {
  return { [ENVELOPE]: true, error: { code, message, data } };
}

/** Returns the result of the method. @throws ServiceError */
export function readReply(reply: unknown): unknown {
  if (!isEnvelope(reply)) return reply;
  const { result, error } = fieldsOf(reply);
  if (error === undefined) return result;
  const { code, message, data } = fieldsOf(error);
  throw new ServiceError(typeof code === 'number' ? code : String(code), String(message), data);
}

function isEnvelope(value: unknown): boolean {
  return typeof value === 'object' && value !== null && ENVELOPE in value;
}
