// The public exports of `chartmesh/rooms`: `rooms`, its types, and every error that it throws.
export type { AskOptions } from '../actors/association/association.ts';
export { type Delivered, InvalidArgumentError, NotSerializableError } from '../errors/actors.ts';
export {
  EntityError,
  type EntityErrorReason,
  InvalidEntityOptionError,
} from '../errors/durable.ts';
export { InvalidShardingOptionError } from '../errors/sharding.ts';
export { UnsupportedXStateError } from '../errors/xstate.ts';
export type { RoomCreateOptions, RoomKind, RoomRef, RoomState, Rooms } from './room-types.ts';
export { rooms } from './rooms.ts';
