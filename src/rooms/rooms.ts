import type { Observable } from 'rxjs';
import type { AnyStateMachine } from 'xstate';
import type { ActorNode } from '../actors/actor-node.ts';
import { ActorsOwner } from '../actors/actor-owners.ts';
import type { Actors, NodeRun } from '../actors/actors.ts';
import type { AskOptions } from '../actors/association/association.ts';
import { withMatches } from '../actors/refs/matches.ts';
import { stream } from '../actors/refs/observe.ts';
import { withCopiedArguments } from '../codec/copy.ts';
import { ownedByThisCopy } from '../errors/copies.ts';
import { EntityError } from '../errors/durable.ts';
import { checkIfExists } from '../errors/if-exists.ts';
import { InvalidShardingOptionError } from '../errors/sharding.ts';
import { preview } from '../errors.ts';
import { ROOMS } from '../limits/rooms.ts';
import type { NodeId } from '../membership/node-id.ts';
import { type MeshCluster, MeshTransport } from '../sharding/carriers/mesh.ts';
import { checkActions } from '../xstate/definition-mistakes.ts';
import { unnamedInvocations } from './arrival.ts';
import { checkAskOptions, checkedKey } from './call-arguments.ts';
import { Followers } from './followers.ts';
import { LiveRooms, liveRooms } from './live-rooms.ts';
import { failure } from './protocol.ts';
import { RoomClient } from './room-client.ts';
import { roomError } from './room-errors.ts';
import { checkedKind, machinesIn } from './room-kind.ts';
import { listRooms } from './room-list.ts';
import { RoomServer } from './room-server.ts';
import type { RoomCreateOptions, RoomKind, Rooms } from './room-types.ts';

/**
 * The state that all kinds of rooms on one cluster object share: the names in use, and the
 * subscriptions to rooms.
 */
const byCluster = new WeakMap<
  Actors,
  { readonly names: Set<string>; readonly followers: Followers }
>();

/**
 * Serves this node's share of a kind of rooms, and returns a handle for all rooms of that kind. A
 * room is a machine with a key, which lives in the memory of one node. The handle has a subset of
 * the methods that `entities` returns. Call this function once for each name, before or after
 * `start`. It stays in effect when the node is stopped and started again.
 *
 * Rooms move when a node joins or stops, but a room is lost if its node crashes. By default, a room
 * is deleted after an hour without activity.
 *
 * See `docs/reference/rooms.md` for when a room moves or is lost, and how it differs from an
 * entity.
 *
 * @example
 * ```ts
 * import { Cluster } from 'chartmesh';
 * import { rooms } from 'chartmesh/rooms';
 * import { createMachine } from 'xstate';
 *
 * const machine = createMachine({
 *   initial: 'waiting',
 *   states: { waiting: { on: { begin: 'playing' } }, playing: {} },
 * });
 *
 * await Cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 4001 });
 * const games = rooms(Cluster, { name: 'games', machine });
 * const game = await games.create('table-1');
 * game.snapshots$.subscribe({ next: ({ value }) => console.log(value), error: console.error });
 * await game.ask({ type: 'begin' });
 * ```
 *
 * @throws InvalidShardingOptionError, InvalidArgumentError (a mistake in the machine),
 *   UnsupportedXStateError
 */
export function rooms<TMachine extends AnyStateMachine = AnyStateMachine>(
  cluster: MeshCluster,
  kind: RoomKind<TMachine>,
): Rooms<TMachine>;
export function rooms(cluster: MeshCluster, given: RoomKind): object {
  const internals = ActorsOwner.internals(cluster?.actors);
  if (!internals)
    throw new InvalidShardingOptionError(
      'the first argument of rooms() must be a cluster',
      cluster,
    );
  const { actors, clock } = internals;
  const kind = checkedKind(given);
  const { name, machine } = kind;
  if (machine && !actors.openLife?.isGuest) checkActions(machine, name);
  const followers = register(actors, name);
  // An ask that awaits a later reply must not block other rooms. Each caller bounds the number and
  // the duration of its own requests.
  const options = { clock, maxConcurrentHandlers: Infinity, handlerTimeoutMs: Infinity };
  const transport = new MeshTransport(internals, `rooms:${name}`, options, ROOMS.ownerWaitMs);
  const client = new RoomClient(internals, name, transport);
  const live = new LiveRooms(kind, client, followers, internals.random);
  const warnings = machine ? unnamedInvocations(name, machinesIn(machine)) : [];

  let server: RoomServer | null = null;
  const refusal = () => server?.deployCheck.refusal ?? null;
  actors.serving.add({
    get obstacle() {
      const detail = refusal();
      return detail === null ? null : ({ reason: 'shards', detail } as const);
    },
    shards: [],
  });

  async function serve(node: ActorNode): Promise<void> {
    await actors.whenStarted();
    if (!machine || node.isGuest || node.isOver || actors.isGathering) return;
    node.host.warn(warnings.splice(0));
    server = new RoomServer(node, kind, machine);
    await server.start(transport);
  }
  function begin({ node }: NodeRun): void {
    node.stops.add(() => followers.completeAll());
    node.stops.add(() => live.watches.suspend());
    void client.begin(node, serve(node));
    live.watches.resume();
  }
  actors.runStarts.add(begin);
  if (actors.openLife) begin(actors.openLife);

  const get = (key: string) => new RoomHandle(client, followers, checkedKey(key));
  const handle = {
    get,
    create: async (key: string, input: unknown, options?: RoomCreateOptions) => {
      const room = get(key);
      await create(client, key, input, options);
      return room;
    },
    forget: async (key: string, options?: AskOptions) =>
      client.request(checkedKey(key), 'forget', undefined, options),
    ...withCopiedArguments({
      list: async (query: unknown, options?: AskOptions) => {
        const page = await listRooms(client, query, options);
        // Deploy scripts stop the old node once `list` has resolved on the new one.
        const problem = refusal();
        if (problem !== null) throw roomError(name, 'list', failure('not_served', problem));
        return page;
      },
    }),
  };
  liveRooms.set(ownedByThisCopy(handle), live);
  return handle;
}

async function create(
  client: RoomClient,
  key: string,
  input: unknown,
  given: RoomCreateOptions = {},
): Promise<void> {
  checkAskOptions(given, 'ifExists');
  const { ifExists, ...options } = given;
  checkIfExists(ifExists);
  try {
    await client.request(
      key,
      ifExists === 'replaceFinished' ? 'replace' : 'create',
      input,
      options,
    );
  } catch (error) {
    if (!(ifExists && EntityError.is(error) && error.reason === 'exists')) throw error;
  }
}

function register(actors: Actors, name: string): Followers {
  const shared = byCluster.get(actors) ?? { names: new Set(), followers: new Followers() };
  if (shared.names.has(name)) {
    const rule = `rooms() was already called with the name ${preview(name)}: share that call's result`;
    throw new InvalidShardingOptionError(rule);
  }
  shared.names.add(name);
  byCluster.set(actors, shared);
  return shared.followers;
}

export class RoomHandle {
  readonly kind: string;
  readonly key: string;
  readonly #client: RoomClient;
  readonly #followers: Followers;

  constructor(client: RoomClient, followers: Followers, key: string) {
    this.kind = client.name;
    this.key = key;
    this.#client = client;
    this.#followers = followers;
  }

  /** The node that serves the key of a handle, whether or not the room exists. */
  static async ownerOf(room: object, options?: AskOptions): Promise<NodeId> {
    if (!(#client in room)) throw new TypeError('the handle of a room is required');
    return (await room.#client.request(room.key, 'find', undefined, options)).nodeId;
  }

  ask(event: unknown, options?: AskOptions): Promise<unknown> {
    return this.#client.request(this.key, 'ask', event, options);
  }

  async snapshot(options?: AskOptions): Promise<unknown> {
    return withMatches(await this.#client.request(this.key, 'snapshot', undefined, options));
  }

  get snapshots$(): Observable<unknown> {
    return stream((sink) => this.#followers.subscribe(this.#client, this.key, sink));
  }
}
