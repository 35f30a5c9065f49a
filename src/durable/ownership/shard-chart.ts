/**
 * The state of one shard of one kind on this node.
 *
 *   remote ──claim──▶ claiming ──mine──▶ owned ──surplus──▶ preparing ──ready──▶ handing
 *      │                                 ▲  ▲                   │                   │
 *      └───────────────mine──────────────┘  └───────────────────┴───────keep────────┘
 *
 *   `elsewhere` leads from every state back to `remote`.
 *
 * `owned` and `preparing` serve requests, `claiming` and `handing` hold requests, and `remote`
 * answers "moved".
 *
 * The chart has no context, because owner and epoch are facts of the store (`ShardTable`). Each
 * pair of state and event therefore has one result for all shards, which XState's pure `transition`
 * computes once. An actor for each shard would cost memory and time, and decide nothing more.
 */
import { setup, transition } from 'xstate';
import { ByKind } from '../support/by-kind.ts';

export type ShardEvent =
  /** The shard is free, and this node claims it. */
  | 'claim'
  /** The store names this node's lease as the owner. */
  | 'mine'
  /** The store names another owner, or the owner is unknown. */
  | 'elsewhere'
  /** The shard must move to another node. */
  | 'surplus'
  /** The hand-over is cancelled, and the shard stays on this node. */
  | 'keep'
  /**
   * The shard can move now: its entities have no running promises, or the grace period for those
   * promises has expired.
   */
  | 'ready';

export type ShardState = 'remote' | 'claiming' | 'owned' | 'preparing' | 'handing';

/** An action of the shard's state machine. Each one stands for a call to the `ShardHost`. */
export type ShardEffect = (typeof EFFECTS)[number];

const EFFECTS = ['gain', 'lose', 'retain'] as const;

/**
 * The machine's actions do nothing themselves. `ShardTable` reads their names from each transition,
 * and makes the corresponding calls.
 */
const named = () => {};

export const shardMachine = setup({
  types: { events: {} as { readonly type: ShardEvent } },
  actions: { gain: named, lose: named, retain: named },
}).createMachine({
  id: 'shard',
  initial: 'remote',
  states: {
    remote: {
      on: {
        claim: 'claiming',
        mine: { target: 'owned', actions: 'gain' },
      },
    },
    claiming: {
      on: {
        mine: { target: 'owned', actions: 'gain' },
        elsewhere: 'remote',
      },
    },
    owned: {
      on: {
        surplus: 'preparing',
        elsewhere: { target: 'remote', actions: 'lose' },
      },
    },
    preparing: {
      on: {
        ready: 'handing',
        keep: { target: 'owned', actions: 'retain' },
        elsewhere: { target: 'remote', actions: 'lose' },
      },
    },
    handing: {
      on: {
        // The transfer to the new owner has failed, so the shard stays on this node.
        keep: { target: 'owned', actions: 'retain' },
        elsewhere: { target: 'remote', actions: 'lose' },
      },
    },
  },
});

export interface ShardMove {
  readonly state: ShardState;
  readonly effects: readonly ShardEffect[];
}

const moves = new ByKind<ShardEvent, ShardMove>();

/** Returns the next state and the effects for a shard that gets `event` in `state`. */
export function moveShard(state: ShardState, event: ShardEvent): ShardMove {
  const known = moves.get(state, event);
  if (known) return known;
  const from = shardMachine.resolveState({ value: state });
  const [to, actions] = transition(shardMachine, from, { type: event });
  const effects = EFFECTS.filter((effect) => actions.some(({ type }) => type === effect));
  const move = { state: to.value, effects };
  moves.set(state, event, move);
  return move;
}
