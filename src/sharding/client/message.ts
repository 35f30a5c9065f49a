/** Message types that clients and handlers share: the name, the input and the answer. */

import { isSchema, type StandardSchema } from '../../actors/running/standard-schema.ts';
import { MessageTypeError, UnknownMessageError } from '../../errors/handlers.ts';
import { InvalidShardingOptionError } from '../../errors/sharding.ts';
import { fieldsOf } from '../../fields.ts';
import { isTemporal } from '../../support/temporal.ts';
import type { Envelope } from '../envelope/envelope.ts';
import { type PayloadSide, readPayload, writePayload } from '../envelope/json-payload.ts';
import { checkOptionNames } from '../requests/options.ts';
import type { HandlerContext, ServerHandler } from '../requests/transport.ts';

/** A schema with static types. */
export type TypedSchema = StandardSchema & {
  readonly '~standard': {
    readonly types?: { readonly input: unknown; readonly output: unknown } | undefined;
  };
};

type Types<S extends TypedSchema> = NonNullable<S['~standard']['types']>;
type In<S extends TypedSchema> = Types<S>['input'];
type Out<S extends TypedSchema> = Types<S>['output'];

interface Schemas {
  readonly input?: TypedSchema | undefined;
  readonly output?: TypedSchema | undefined;
}

/**
 * A message type. `Sent` and `Answer` are the types at the client, `Received` and `Given` at the
 * handler. The two sides differ when a schema transforms a value.
 */
export class Message<Sent = unknown, Received = Sent, Given = unknown, Answer = Given> {
  readonly type: string;
  readonly #input: PayloadSide;
  readonly #output: PayloadSide;
  /** Exists for type inference only. */
  declare readonly types: (received: Received, sent: Sent) => readonly [Given, Answer];

  /** @throws InvalidShardingOptionError */
  constructor(type: string, schemas: Schemas = {}) {
    if (typeof type !== 'string' || type === '') {
      throw new InvalidShardingOptionError('the message type must be a string and not empty', type);
    }
    checkOptionNames(schemas, ['input', 'output']);
    const { input, output } = schemas;
    for (const schema of [input, output]) {
      if (schema !== undefined && !isSchema(schema)) {
        const rule = `the schemas of ${type} must implement Standard Schema v1`;
        throw new InvalidShardingOptionError(rule, schema);
      }
    }
    this.type = type;
    this.#input = { of: 'input', type, schema: input ?? null };
    this.#output = { of: 'output', type, schema: output ?? null };
  }

  /** @throws InvalidPayloadError */
  writeInput(input: Sent): Uint8Array {
    return writePayload(input, this.#input);
  }

  /** @throws InvalidPayloadError */
  readInput(data: Uint8Array): Received {
    return readPayload(data, this.#input) as Received;
  }

  /** @throws InvalidPayloadError */
  writeOutput(output: Given): Uint8Array {
    return writePayload(output, this.#output);
  }

  /** @throws InvalidPayloadError */
  readOutput(data: Uint8Array): Answer {
    return readPayload(data, this.#output) as Answer;
  }
}

/**
 * Declares a message type. Give the types, as in `message<GetUser, User>('GetUser')`, or schemas
 * that implement Standard Schema, as in `message('GetUser', { input, output })`. Both sides check
 * the values against the schemas.
 *
 * Schemas must be synchronous.
 *
 * @throws InvalidShardingOptionError
 */
export function message<Input = unknown, Output = unknown>(
  type: string,
): Message<Input, Input, Output, Output>;
export function message<const I extends TypedSchema, const O extends TypedSchema>(
  type: string,
  schemas: { readonly input: I; readonly output: O },
): Message<In<I>, Out<I>, In<O>, Out<O>>;
export function message<const I extends TypedSchema>(
  type: string,
  schemas: { readonly input: I; readonly output?: undefined },
): Message<In<I>, Out<I>>;
export function message<const O extends TypedSchema>(
  type: string,
  schemas: { readonly input?: undefined; readonly output: O },
): Message<unknown, unknown, In<O>, Out<O>>;
export function message(type: string, schemas?: Schemas): Message {
  return new Message(type, schemas);
}

/** Whether `message` made the value, in this copy of the package or in a second one. */
export function isMessage(given: unknown): given is Message {
  return typeof fieldsOf(given).readInput === 'function';
}

/** @throws InvalidShardingOptionError for a value that `message` did not make */
export function checkMessage(given: unknown): void {
  if (isMessage(given)) return;
  throw new InvalidShardingOptionError(
    "a message type must be the result of message('name')",
    given,
  );
}

/** The handler of one message type, for `messageHandler`. */
export interface MessageRoute {
  readonly type: string;
  readonly handle: ServerHandler;
}

/** Connects a message type with its handler. @throws InvalidShardingOptionError */
export function on<Sent, Received, Given, Answer>(
  message: Message<Sent, Received, Given, Answer>,
  handle: (
    input: Received,
    context: HandlerContext,
    envelope: Envelope,
  ) => Given | PromiseLike<Given>,
): MessageRoute {
  checkMessage(message);
  if (typeof handle !== 'function') {
    throw new InvalidShardingOptionError('on(message, handle) needs a function', handle);
  }
  return {
    type: message.type,
    handle: async (envelope, context) =>
      message.writeOutput(await handle(message.readInput(envelope.data), context, envelope)),
  };
}

/**
 * A handler for the message types of all `routes`. Other types fail with `UnknownMessageError`.
 *
 * @throws InvalidShardingOptionError
 */
export function messageHandler(...routes: readonly MessageRoute[]): ServerHandler {
  if (!routes.every((route) => typeof route?.handle === 'function')) {
    throw new InvalidShardingOptionError('messageHandler takes the results of on(message, handle)');
  }
  const handlers = new Map(routes.map(({ type, handle }) => [type, handle]));
  if (handlers.size < routes.length) {
    throw new InvalidShardingOptionError('a message type has two handlers');
  }
  return (envelope, context) => {
    const handle = handlers.get(envelope.type);
    if (handle === undefined) throw new UnknownMessageError(envelope.type);
    return handle(envelope, context);
  };
}

/** Built-in classes, whose names say nothing about a payload. */
const GENERIC_CLASSES = new Set<unknown>([Object, Array, Map, Set, Date, Uint8Array, Buffer]);

/**
 * Finds the message type of a payload. Tries, in order: its method or property `messageType`, its
 * method `MessageType`, the static `messageType` of its class, the name of its class. Bundlers may
 * rename classes, so set the type explicitly in bundled code.
 *
 * @throws MessageTypeError
 */
export function messageTypeOf(payload: unknown): string {
  if (typeof payload !== 'object' || payload === null) throw new MessageTypeError(payload);
  const own =
    declaredType(payload, payload, 'messageType') ??
    declaredType(payload, payload, 'MessageType') ??
    typeOfClass(payload.constructor, payload);
  if (own === undefined || own === '') throw new MessageTypeError(payload);
  return own;
}

function typeOfClass(ownClass: unknown, payload: object): string | undefined {
  if (typeof ownClass !== 'function' || GENERIC_CLASSES.has(ownClass) || isTemporal(payload))
    return undefined;
  return declaredType(ownClass, payload, 'messageType') ?? ownClass.name;
}

function declaredType(where: object, payload: object, name: string): string | undefined {
  const value: unknown = Reflect.get(where, name);
  const type: unknown = typeof value === 'function' ? value.call(where) : value;
  if (value !== undefined && typeof type !== 'string') throw new MessageTypeError(payload);
  return typeof type === 'string' ? type : undefined;
}
