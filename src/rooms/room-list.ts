/**
 * Collects a page of rooms from all nodes that own shards. Each shard is listed exactly once, even
 * if it moves meanwhile.
 */
import type { AskOptions } from '../actors/association/association.ts';
import { withMatches } from '../actors/refs/matches.ts';
import { InvalidEntityOptionError } from '../errors/durable.ts';
import { preview } from '../errors.ts';
import { DURABLE, LISTS } from '../limits/durable.ts';
import { ROOMS } from '../limits/rooms.ts';
import { checkAskOptions, checkedQuery } from './call-arguments.ts';
import { failure, STATE } from './protocol.ts';
import type { RoomClient } from './room-client.ts';
import { roomError } from './room-errors.ts';

/**
 * Bounds the number of requests for one page. Each valid reply either completes a shard or returns
 * at least one of its rooms, so more requests mean that a node is misbehaving.
 */
const MAX_REQUESTS = ROOMS.shards * (LISTS.maxPageItems + 1);

export async function listRooms(
  client: RoomClient,
  given: unknown = {},
  options: AskOptions = {},
): Promise<object[]> {
  const query = checkedQuery(given);
  checkAskOptions(options);
  const { name, clock } = client;
  const error = (...why: Parameters<typeof failure>) => roomError(name, 'list', failure(...why));
  const deadline = clock.now() + (options.timeoutMs ?? DURABLE.askMs);
  const parts = [
    { shards: Array.from({ length: ROOMS.shards }, (_, at) => at), after: query.after },
  ];
  let found: { readonly key: string; readonly bytes: Uint8Array }[] = [];
  let unknownStates = query.states;
  // The loop also visits the parts that it appends.
  for (const { shards, after } of parts) {
    const [first] = shards;
    const last = found[query.limit - 1];
    if (first === undefined || (last && last.key <= after)) continue;
    const timeoutMs = Math.ceil(deadline - clock.now());
    if (timeoutMs <= 0) throw error('timeout');
    const page = await client.request(
      first,
      'list',
      { ...query, shards, after },
      { ...options, timeoutMs },
    );
    const items = page.items.map(([key, bytes]) => ({ key, bytes }));
    const next = items.at(-1)?.key ?? after;
    const isProgress = page.shards.includes(first) && (!page.isCut || next > after);
    if (!isProgress || parts.length > 2 * MAX_REQUESTS) throw error('unreadable');
    parts.push({ shards: shards.filter((shard) => !page.shards.includes(shard)), after });
    if (page.isCut) parts.push({ shards: page.shards, after: next });
    // A state is unknown only if no node's machine has it, since during a deploy the nodes may run
    // different machines.
    unknownStates = unknownStates.filter((state) => page.unknownStates.includes(state));
    found = [...found, ...items].sort((a, b) => (a.key < b.key ? -1 : 1)).slice(0, query.limit);
    if (found.reduce((sum, { bytes }) => sum + bytes.length, 0) > ROOMS.maxListBytes) {
      throw error('too_large', `the page has over ${ROOMS.maxListBytes} bytes. Lower \`limit\``);
    }
  }
  if (unknownStates.length > 0) {
    throw new InvalidEntityOptionError(
      `in: ${preview(name)} has no state ${preview(unknownStates[0])}`,
    );
  }
  return found.map(({ key, bytes }) => {
    const state = client.codec?.read(STATE, bytes);
    if (!state) throw error('unreadable');
    return withMatches({ key, ...state });
  });
}
