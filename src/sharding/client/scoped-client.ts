import { InvalidPayloadError } from '../../errors/handlers.ts';
import { InvalidShardingOptionError } from '../../errors/sharding.ts';
import { thrownText } from '../../errors/short-text.ts';
import type { EnvelopeInit, EnvelopeOption } from '../envelope/envelope.ts';
import { readPayload, writePayload } from '../envelope/json-payload.ts';
import { NODE_INFO_TYPE, readNodeInfo, type ShardNodeInfo } from '../node/node-info.ts';
import { markSendErrors } from '../requests/send-errors.ts';
import type { RequestOptions } from '../requests/transport.ts';
import { checkMessage, isMessage, type Message, messageTypeOf } from './message.ts';

/** `withHeader`, `withTtl`, or a `RequestOptions` object. Later options override earlier ones. */
export type ClientOption = EnvelopeOption | RequestOptions;

/** The target of a `ScopedClient`, and the options of all its messages. */
interface Scope {
  readonly shard: number;
  readonly key?: string | undefined;
  readonly options: readonly ClientOption[];
}

/** The `Client`, as its scoped clients see it. */
interface Sender {
  send(init: EnvelopeInit, key: Scope['key'], options: Scope['options']): Promise<Uint8Array>;
  tell(init: EnvelopeInit, key: Scope['key'], options: Scope['options']): void;
}

/** The input is optional when its type includes undefined. */
type InputAnd<Sent, Option> = undefined extends Sent
  ? [input?: Sent, ...options: Option[]]
  : [input: Sent, ...options: Option[]];

/** Rejects a `Message` in place of a payload, when its input is missing. */
type NoMessage<TPayload> = TPayload extends { readonly writeInput: unknown } ? never : TPayload;

/** A reusable client for a single key or shard, made by `Client.key` or `Client.shard`. */
export class ScopedClient {
  readonly #client: Sender;
  readonly #scope: Scope;

  constructor(client: Sender, scope: Scope) {
    this.#client = client;
    this.#scope = scope;
  }

  get shard(): number {
    return this.#scope.shard;
  }

  /** The key of this client. Undefined if the client is scoped to a shard. */
  get key(): string | undefined {
    return this.#scope.key;
  }

  /**
   * Sends a request. Rejects with a `ShardingError`.
   *
   * With a `Message`: sends the input, and resolves to the typed reply.
   *
   * With a payload alone: calls the payload's method `validate`, if present, and sends the payload
   * as JSON. `messageTypeOf` finds the message type. Resolves to the bytes of the reply.
   */
  request<Sent, Received, Given, Answer>(
    message: Message<Sent, Received, Given, Answer>,
    ...inputAndOptions: InputAnd<Sent, ClientOption>
  ): Promise<Answer>;
  request<TPayload extends object>(
    payload: NoMessage<TPayload>,
    ...options: readonly ClientOption[]
  ): Promise<Uint8Array>;
  async request(message: object, ...rest: readonly unknown[]): Promise<unknown> {
    const answer = await markSendErrors(() => {
      const { type, data, options } = read(message, rest);
      return this.#client.send({ shard: this.shard, type, data }, this.key, this.#with(options));
    });
    return isMessage(message) ? markSendErrors(() => message.readOutput(answer)) : answer;
  }

  /**
   * Like `request`, without waiting for a reply. Reports errors like `Client.notifyShard`.
   *
   * @throws ShardingError
   */
  notify<Sent, Received, Given, Answer>(
    message: Message<Sent, Received, Given, Answer>,
    ...inputAndOptions: InputAnd<Sent, EnvelopeOption>
  ): void;
  notify<TPayload extends object>(
    payload: NoMessage<TPayload>,
    ...options: readonly EnvelopeOption[]
  ): void;
  notify(message: object, ...rest: readonly unknown[]): void {
    markSendErrors(() => {
      const { type, data, options } = read(message, rest);
      this.#client.tell({ shard: this.shard, type, data }, this.key, this.#with(options));
    });
  }

  /** Asks the owner of the shard for its node id and its shards. */
  async getNodeInfo(...options: readonly ClientOption[]): Promise<ShardNodeInfo> {
    const message = { shard: this.shard, type: NODE_INFO_TYPE };
    return readNodeInfo(await this.#client.send(message, this.key, this.#with(options)));
  }

  #with(options: readonly unknown[]): readonly ClientOption[] {
    return [...this.#scope.options, ...(options as ClientOption[])];
  }
}

function read(message: object, rest: readonly unknown[]) {
  if (isMessage(message)) {
    const [input, ...options] = rest;
    return { type: message.type, data: message.writeInput(input), options };
  }
  const type = messageTypeOf(message);
  validate(message, type);
  return { type, data: writePayload(message, { of: 'input', type, schema: null }), options: rest };
}

function validate(payload: object, type: string): void {
  if (!('validate' in payload) || typeof payload.validate !== 'function') return;
  try {
    payload.validate();
  } catch (error) {
    throw new InvalidPayloadError('input', type, thrownText(error), { cause: error });
  }
}

/** Sends requests of a single type to a key or a shard. */
export interface TypedRequest<Input, Output> {
  /** Rejects with a `ShardingError`. */
  request(input: Input, ...options: readonly ClientOption[]): Promise<Output>;
}

/**
 * Binds a message type to the client of one key or shard. Without a `Message`, `messageTypeOf`
 * finds the type of each input: `typedRequest<GetUser, User>(client.key('user-123'))`.
 *
 * @throws InvalidShardingOptionError
 */
export function typedRequest<Sent, Received, Given, Answer>(
  scope: ScopedClient,
  message: Message<Sent, Received, Given, Answer>,
): TypedRequest<Sent, Answer>;
export function typedRequest<Input extends object, Output>(
  scope: ScopedClient,
): TypedRequest<Input, Output>;
export function typedRequest(
  scope: ScopedClient,
  message?: Message,
): TypedRequest<object, unknown> {
  if (typeof scope?.request !== 'function') {
    const rule = 'the scope must be the result of client.key(...) or client.shard(...)';
    throw new InvalidShardingOptionError(rule, scope);
  }
  if (message !== undefined) checkMessage(message);
  if (message) return { request: (input, ...options) => scope.request(message, input, ...options) };
  return {
    request: async (input, ...options) => {
      const data = await scope.request(input, ...options);
      return readPayload(data, { of: 'output', type: messageTypeOf(input), schema: null });
    },
  };
}
