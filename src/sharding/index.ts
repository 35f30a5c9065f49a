// The public exports of `chartmesh/sharding`: requests to shards and keys.
export type { Handler, Server } from '../actors/refs/behavior.ts';
export type {
  SchemaIssue,
  SchemaResult,
  StandardSchema,
} from '../actors/running/standard-schema.ts';
export type { Delivered } from '../errors/actors.ts';
export {
  ActorEndedError,
  HandlerClosedError,
  HandlerError,
  HandlerTimeoutError,
  InvalidPayloadError,
  KeyRequiredError,
  MessageTypeError,
  MissingKeyHeaderError,
  SelfRequestError,
  UnknownMessageError,
} from '../errors/handlers.ts';
export {
  EnvelopeExpiredError,
  InvalidEnvelopeError,
  InvalidShardCountError,
  InvalidShardError,
  InvalidShardingOptionError,
  MissingPackageError,
  NodeStoppedError,
  NoShardSubscriberError,
  type OverloadedPart,
  PayloadTooLargeError,
  RequestCancelledError,
  RequestTimeoutError,
  ReservedHeaderError,
  ShardingError,
  ShardOverloadedError,
  ShardOwnerLostError,
  ShardsDifferError,
  SubscribeError,
  TransportClosedError,
  TransportDownError,
  UnhashableTextError,
  UnknownFailureError,
} from '../errors/sharding.ts';
export { SHARDING } from '../limits/sharding.ts';
export type { Clock, Logger, Random, Timer } from '../ports.ts';
export { type MemoryTransportOptions, memoryTransport } from './carriers/memory.ts';
export {
  type MeshCluster,
  type MeshTransport,
  type MeshTransportOptions,
  meshTransport,
} from './carriers/mesh.ts';
export type {
  NatsConnection,
  NatsMessage,
  NatsServerOptions,
  NatsSubscription,
} from './carriers/nats/connection.ts';
export { type NatsTransportOptions, natsTransport } from './carriers/nats.ts';
export { Client, type ClientOptions } from './client/client.ts';
export {
  type Message,
  type MessageRoute,
  message,
  messageHandler,
  messageTypeOf,
  on,
  type TypedSchema,
} from './client/message.ts';
export {
  type ClientOption,
  type ScopedClient,
  type TypedRequest,
  typedRequest,
} from './client/scoped-client.ts';
export type { Bytes } from './envelope/bytes.ts';
export {
  Envelope,
  type EnvelopeInit,
  type EnvelopeOption,
  withHeader,
  withTtl,
} from './envelope/envelope.ts';
export { type Headers, KEY_HEADER } from './envelope/headers.ts';
export {
  type ActorHandlerOptions,
  actorHandler,
  type KeyBehavior,
} from './keys/actor-handler.ts';
export type { ToEvent } from './keys/key-actor.ts';
export { type KeyHandler, keyHandler } from './keys/key-handler.ts';
export type { CreateForKey, KeyFailure, KeyHandlerOptions } from './keys/key-options.ts';
export type { KeyHandling, KeyLease } from './keys/key-slot.ts';
export { PerKey, type PerKeyOptions, type TaskOptions } from './keys/per-key.ts';
export { type HandlerFailure, Node, type ShardNodeStatus } from './node/node.ts';
export { NODE_INFO_TYPE, type ShardNodeInfo } from './node/node-info.ts';
export type {
  GivenShardsOptions,
  LiveShardsOptions,
  NodeOptions,
} from './node/node-options.ts';
export type {
  CarriedTransport,
  TransportOptions,
} from './requests/carried-transport.ts';
export type {
  ClientTransport,
  CloseOptions,
  HandlerContext,
  LiveTransport,
  NotifyFailure,
  Part,
  PartWatcher,
  RequestOptions,
  RequestOutcome,
  ServerHandler,
  ServerTransport,
  ShardServer,
  Stranger,
  SubscribeOptions,
  Subscription,
  Transport,
  TransportLoad,
} from './requests/transport.ts';
export { shardFromString } from './shards/hash.ts';
export { OwnershipTable, ownerOfShard, shardsForNode } from './shards/ownership.ts';
