/**
 * The life of an entity on the node that serves it, as one table. `Entity` has a step for each
 * state, and the result of the step chooses the next state here.
 *
 *   asleep ─▶ waiting ─▶ reading ─▶ running ⇄ storing
 *                         ▲  │        │ ⇅
 *               pausing ──┘  │        │ resting
 *                            ▼        ▼
 *             standing ◀── halted ◀─ halting
 *
 * A step that throws has the result `failed`. There is no other way to fail: the machine is
 * dropped, the queue stays as it is, and after a pause the entity goes on from its record.
 */
export const LIFE = {
  /** Nothing is in memory yet. */
  asleep: { woken: 'waiting' },
  /** For a place, with the option `maxAwake`. */
  waiting: { admitted: 'reading' },
  /** The record, the inbox and stored answers. */
  reading: {
    read: 'running',
    inherited: 'probation',
    broken: 'halting',
    stopped: 'halted',
    failed: 'pausing',
  },
  /** Another process has left work undone. The store counts the attempt before that work runs. */
  probation: { admitted: 'running', broken: 'halting', failed: 'pausing' },
  /** Computes own work, and the first requests of the queue. */
  running: {
    unknown: 'reading',
    inherited: 'probation',
    computed: 'storing',
    again: 'running',
    broken: 'halting',
    forget: 'forgetting',
    idle: 'resting',
    failed: 'pausing',
  },
  /** Writes, then answers and acts. */
  storing: { stored: 'running', again: 'running', broken: 'halting', failed: 'pausing' },
  forgetting: { forgotten: 'reading', failed: 'pausing' },
  /** Nothing to do. Invoked code and timers run. */
  resting: { woken: 'running' },
  /** Marks the last good record as halted or unreadable. */
  halting: { marked: 'halted', failed: 'pausing' },
  /** Refuses the requests of the queue up to a `retry` or a `forget`. */
  halted: {
    retry: 'running',
    unknown: 'reading',
    forget: 'forgetting',
    idle: 'standing',
    failed: 'pausing',
  },
  standing: { woken: 'reading' },
  pausing: { paused: 'reading' },
  /** The entity sleeps again, or another node serves it. Every state may end here at once. */
  gone: {},
} as const;

export type State = keyof typeof LIFE;

/** The results of the step of a state. */
export type Result<TState extends State> = keyof (typeof LIFE)[TState];

export function after(state: State, result: string): State {
  const moves: Readonly<Record<string, State | undefined>> = LIFE[state];
  const next = moves[result];
  if (next === undefined) throw new Error(`an entity that is ${state} cannot be ${result}`);
  return next;
}
