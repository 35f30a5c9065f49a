/**
 * Adapts a kind of rooms to `Live`, the interface through which `chartmesh/web` also accesses
 * entities.
 */
import type { AnyStateMachine, EventObject } from 'xstate';
import type { Actors } from '../actors/actors.ts';
import { EntityError } from '../errors/durable.ts';
import { thrownText } from '../errors/short-text.ts';
import type { Clock, Random } from '../ports.ts';
import {
  eventWithDefaults,
  type Live,
  type LiveAnswer,
  type LiveAsk,
  type LiveSink,
  type LiveState,
} from '../sharding/live/live-kind.ts';
import type { Followers } from './followers.ts';
import { stateIn, type Update, versionOf } from './protocol.ts';
import type { RoomClient } from './room-client.ts';
import type { RoomKind } from './room-types.ts';
import { RoomWatches } from './room-watches.ts';

/** The `LiveRooms` of each object that `rooms` has returned. */
export const liveRooms = new WeakMap<object, LiveRooms>();

export class LiveRooms implements Live {
  readonly terms = { one: 'a room', factory: 'rooms()' };
  readonly hasProgress = false;
  readonly name: string;
  readonly machine: AnyStateMachine | undefined;
  readonly version: string | undefined;
  readonly beginsWithEvent: boolean;
  readonly actors: Actors;
  readonly clock: Clock;
  readonly random: Random;
  readonly watches: RoomWatches;
  readonly #kind: RoomKind;
  readonly #client: RoomClient;

  constructor(kind: RoomKind, client: RoomClient, followers: Followers, random: Random) {
    this.name = kind.name;
    this.machine = kind.machine;
    this.version = kind.machine && versionOf(kind.machine);
    this.beginsWithEvent = kind.input !== undefined;
    this.actors = client.actors;
    this.clock = client.clock;
    this.random = random;
    this.watches = new RoomWatches(client, followers);
    this.#kind = kind;
    this.#client = client;
  }

  withDefaults(type: string): EventObject {
    return eventWithDefaults(type, this.#kind.schema);
  }

  async read(key: string): Promise<LiveState | null> {
    return stateIn(await this.watches.followers.read(this.#client, key));
  }

  localState(key: string): LiveState | undefined {
    return this.watches.localState(key);
  }

  watch(key: string, sink: LiveSink): () => void {
    return this.watches.add(key, sink);
  }

  async ask(key: string, event: EventObject, options: LiveAsk): Promise<LiveAnswer> {
    const { once, by, expect = {}, timeoutMs } = options;
    const { has, restore } = this.watches.followers.baseFor(this.#client, key, 'ask');
    const [answer, update] = await this.#client
      .request(key, 'askIf', { event, once, by, expect, has }, { timeoutMs })
      .catch(rethrowLostReply);
    return { answer, seen: this.#written(key, restore(update)) };
  }

  async create(key: string, input: unknown, { timeoutMs }: LiveAsk): Promise<LiveState | null> {
    return this.#written(key, await this.#client.request(key, 'open', input, { timeoutMs }));
  }

  #written(key: string, update: Update | undefined): LiveState | null {
    this.watches.refresh(key);
    return stateIn(update);
  }
}

/**
 * Rethrows an error, with the reason `forgotten` replaced by `cancelled`. A web page would take
 * `forgotten` to mean that the room is missing, although it may only have moved to another node.
 */
function rethrowLostReply(error: unknown): never {
  if (!(error instanceof EntityError) || error.reason !== 'forgotten') throw error;
  const wording = {
    text: `the room can no longer reply: ${thrownText(error.cause)}`,
    hint: 'Reply in the transition of the event, and show later results in the view.',
  };
  throw new EntityError(error.entity, 'cancelled', error.delivered, { wording });
}
