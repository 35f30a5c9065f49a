// The public exports of `chartmesh/sharding`: requests to shards and keys. Released programs also
// import rooms from here, so this file is in a layer above both.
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
export type { RoomKind, RoomRef, Rooms } from '../rooms/room-types.ts';
export { rooms } from '../rooms/rooms.ts';
export { type MemoryTransportOptions, memoryTransport } from '../sharding/carriers/memory.ts';
export {
  type MeshCluster,
  type MeshTransport,
  type MeshTransportOptions,
  meshTransport,
} from '../sharding/carriers/mesh.ts';
export type {
  NatsConnection,
  NatsMessage,
  NatsServerOptions,
  NatsSubscription,
} from '../sharding/carriers/nats/connection.ts';
export { type NatsTransportOptions, natsTransport } from '../sharding/carriers/nats.ts';
export { Client, type ClientOptions } from '../sharding/client/client.ts';
export {
  type Message,
  type MessageRoute,
  message,
  messageHandler,
  messageTypeOf,
  on,
  type TypedSchema,
} from '../sharding/client/message.ts';
export {
  type ClientOption,
  type ScopedClient,
  type TypedRequest,
  typedRequest,
} from '../sharding/client/scoped-client.ts';
export type { Bytes } from '../sharding/envelope/bytes.ts';
export {
  Envelope,
  type EnvelopeInit,
  type EnvelopeOption,
  withHeader,
  withTtl,
} from '../sharding/envelope/envelope.ts';
export { type Headers, KEY_HEADER } from '../sharding/envelope/headers.ts';
export {
  type ActorHandlerOptions,
  actorHandler,
  type KeyBehavior,
} from '../sharding/keys/actor-handler.ts';
export type { ToEvent } from '../sharding/keys/key-actor.ts';
export { type KeyHandler, keyHandler } from '../sharding/keys/key-handler.ts';
export type { CreateForKey, KeyFailure, KeyHandlerOptions } from '../sharding/keys/key-options.ts';
export type { KeyHandling, KeyLease } from '../sharding/keys/key-slot.ts';
export { PerKey, type PerKeyOptions, type TaskOptions } from '../sharding/keys/per-key.ts';
export { type HandlerFailure, Node, type ShardNodeStatus } from '../sharding/node/node.ts';
export { NODE_INFO_TYPE, type ShardNodeInfo } from '../sharding/node/node-info.ts';
export type {
  GivenShardsOptions,
  LiveShardsOptions,
  NodeOptions,
} from '../sharding/node/node-options.ts';
export type {
  CarriedTransport,
  TransportOptions,
} from '../sharding/requests/carried-transport.ts';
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
} from '../sharding/requests/transport.ts';
export { shardFromString } from '../sharding/shards/hash.ts';
export { OwnershipTable, ownerOfShard, shardsForNode } from '../sharding/shards/ownership.ts';
