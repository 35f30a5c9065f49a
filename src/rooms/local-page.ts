/** One node's part of a list of rooms. */

import * as v from 'valibot';
import { matchesState, type StateValue } from 'xstate';
import { ROOMS } from '../limits/rooms.ts';
import { statesOf } from '../xstate/machines.ts';
import { listedState } from './listed-state.ts';
import { failure, type Outcome, QUERY, type Query, type Result } from './protocol.ts';
import type { Room, RoomHost } from './room.ts';

/**
 * Lists this node's rooms in the requested shards. Shards that are moving are skipped, and the
 * reply says which shards it covers.
 */
export function localPage(host: RoomHost, carrier: Room['carrier'], query: unknown): Outcome {
  if (!v.is(QUERY, query)) return failure('unreadable');
  const shards = query.shards.filter((shard) => carrier.isSettled(shard));
  const paths = new Set(statesOf(host.machine.root).map(([path]) => path));
  const unknownStates = query.states.filter((state) => !paths.has(`.${state}`));
  const page: Result<'list'> = { shards, items: [], isCut: false, unknownStates };
  let size = 0;
  for (const room of firstRooms(host.rooms.valuesAfter(query.after), { ...query, shards })) {
    const bytes = listedState(room);
    size += Buffer.byteLength(room.key) + bytes.length;
    page.isCut = size > ROOMS.replyBytes && page.items.length > 0;
    if (page.isCut) break;
    page.items.push([room.key, bytes]);
  }
  return [page];
}

function firstRooms(rooms: Iterable<Room>, { shards, states, limit }: Query): Room[] {
  const wanted = new Set(shards);
  const found: Room[] = [];
  for (const room of rooms) {
    if (!room.exists || !wanted.has(room.subscription.shard)) continue;
    const isIn = (state: string) => matchesState(state, room.state?.value as StateValue);
    if (states.length > 0 && !states.some(isIn)) continue;
    if (found.push(room) >= limit) break;
  }
  return found;
}
