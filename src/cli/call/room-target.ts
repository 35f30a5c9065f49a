/** Finds the room that a command names. */
import type { AskOptions } from '../../actors/association/association.ts';
import type { LocalCluster } from '../../api/cluster.ts';
import { EntityError } from '../../errors/durable.ts';
import { InvalidShardingOptionError } from '../../errors/sharding.ts';
import type { RoomRef, Rooms } from '../../rooms/room-types.ts';
import { RoomHandle, rooms } from '../../rooms/rooms.ts';
import { NotFoundError } from '../terminal/failures.ts';

export interface RoomTarget {
  readonly ref: RoomRef;
  readonly rooms: Rooms;
}

/**
 * Thrown when a target turns out to be a room. Commands that support rooms catch it with `orRoom`,
 * and all others fail with it.
 */
export class IsRoomError extends NotFoundError {
  readonly #target: RoomTarget;

  constructor(target: RoomTarget) {
    const { kind, key } = target.ref;
    super(
      `${kind}/${key} is a room, which this command does not support`,
      'For a room, use `show`, `snapshot`, `ask` or `forget`.',
    );
    this.#target = target;
  }

  get target(): RoomTarget {
    return this.#target;
  }
}

export function orRoom(error: unknown): RoomTarget {
  if (error instanceof IsRoomError) return error.target;
  throw error;
}

export function missingRoom(target: string): NotFoundError {
  return new NotFoundError(
    `there is no room ${target}`,
    'Run `chartmesh ls actors` to list the running rooms.',
  );
}

/**
 * Caches the handles of the room kinds that each guest has found, because `rooms` may be called
 * only once for each name.
 */
const foundKinds = new WeakMap<LocalCluster, Map<string, Rooms>>();

/** The handle of a kind for which `findRoom` has reached a node. */
export function foundRooms(guest: LocalCluster, name: string): Rooms | undefined {
  return foundKinds.get(guest)?.get(name);
}

/** Undefined if no node serves rooms of this kind. The room itself need not exist. */
export async function findRoom(
  guest: LocalCluster,
  name: string,
  key: string,
  options?: AskOptions,
): Promise<RoomTarget | undefined> {
  let target: RoomTarget | undefined;
  try {
    const all = foundRooms(guest, name) ?? rooms(guest, { name });
    target = { ref: all.get(key), rooms: all };
    await RoomHandle.ownerOf(target.ref, options);
    foundKinds.set(guest, (foundKinds.get(guest) ?? new Map()).set(name, all));
    return target;
  } catch (error) {
    // Some names are valid for a kind of entities, but not for a kind of rooms.
    if (error instanceof InvalidShardingOptionError) return undefined;
    if (!EntityError.is(error)) throw error;
    return error.delivered !== 'no' || error.reason === 'overloaded' ? target : undefined;
  }
}
