/** Simulated nodes that serve the kind `lots`, and the node `gate`, which only calls it. */
import { type AnyStateMachine, assign, createMachine } from 'xstate';
import { reply } from '../../src/machine.ts';
import { type RoomKind, type RoomRef, type Rooms, rooms } from '../../src/rooms/index.ts';
import type { SimulationOptions } from '../../src/testing/index.ts';
import { moving, rooms as simulatedNodes } from '../sharding/rooms.ts';

export function fail(message: string): never {
  throw new Error(message);
}

export const add = [
  assign({ n: ({ context }) => context.n + 1 }),
  reply(({ context }: { context: { n: number } }) => context.n),
];

/** A counter with the events `add` and `close`. */
export function counter(
  { on = {}, ...config }: { on?: object; [field: string]: unknown } = {},
  actors = {},
): AnyStateMachine {
  const base: object = {
    id: 'lot',
    context: ({ input }: { input: object }) => ({ n: 0, ...input }),
    initial: 'open',
    states: {
      open: { on: { add: { actions: add }, close: 'sold', ...on } },
      sold: { type: 'final' },
    },
  };
  return createMachine({ ...base, ...config }, { actors, delays: { turn: 9_000 } });
}

export type Kind = Omit<RoomKind, 'name'>;
export type Open = (cluster: Parameters<typeof rooms>[0], kind: RoomKind) => Rooms;

export async function site(kind: Kind, options: SimulationOptions = {}, open: Open = rooms) {
  const { sim, warnings, start, stop } = await simulatedNodes(moving(), options);
  const lots = open(sim.node('gate').cluster, { name: 'lots' });
  async function join(name: string, served = kind) {
    await start(name);
    const own = open(sim.node(name).cluster, { name: 'lots', ...served });
    await sim.advance(open === rooms ? 200 : 3_000);
    return own;
  }
  await join('a');
  /** Resolves to the result, or to the reason and `delivered` of the error. */
  const outcome = (call: Promise<unknown>) =>
    sim.settle(call.catch(({ reason, delivered }) => `${reason}, ${delivered}`));
  return {
    ...{ sim, warnings, lots, start, join, stop, outcome },
    create: (input: unknown = {}, key = 'vase') =>
      outcome(lots.create(key, input).then(() => 'created')),
    ask: (type: string, fields = {}) => outcome(lots.get('vase').ask({ type, ...fields })),
    context: async (key = 'vase') => (await sim.settle(lots.get(key).snapshot()))?.context,
    keys: async (query = {}) => (await sim.settle(lots.list(query))).map(({ key }) => key),
    /** Replaces the node a by b. */
    deploy: (next = kind) => join('b', next).then(() => stop('a')),
  };
}

/** Collects the counts that a subscriber sees, and then its end. */
export function follow(room: RoomRef): unknown[] {
  const seen: unknown[] = [];
  room.snapshots$.subscribe({
    next: ({ context }) => seen.push(context.n),
    error: ({ reason }) => seen.push(reason),
    complete: () => seen.push('complete'),
  });
  return seen;
}
