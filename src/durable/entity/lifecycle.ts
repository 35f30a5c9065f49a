/**
 * The lifecycle of an entity on the node that serves it, as a transition table. `Entity` has a
 * handler for each state, and the handler's result selects the next state here.
 *
 *   asleep ─▶ waiting ─▶ reading ─▶ running ⇄ storing
 *                         ▲  │        │ ⇅
 *            backingOff ──┘  │        │ idle
 *                            ▼        ▼
 *           haltedIdle ◀── halted ◀─ halting
 *
 * A handler that throws has the result `failed`. All failures take that path: the machine is
 * dropped, the queue is kept, and after a backoff the entity continues from its stored record.
 */
export const LIFECYCLE = {
  /** Nothing is in memory yet. */
  asleep: { woken: 'waiting' },
  /** Waits for a slot, if the kind sets `maxAwake`. */
  waiting: { admitted: 'reading' },
  /** Reads the record, the inbox rows and the receipts (stored replies). */
  reading: {
    read: 'running',
    recovered: 'isolating',
    mustHalt: 'halting',
    alreadyHalted: 'halted',
    failed: 'backingOff',
  },
  /**
   * The entity has work that another process left unfinished, and that may have crashed it. It
   * waits until crash-loop isolation lets it run, and stores its count of attempts first.
   */
  isolating: { admitted: 'running', mustHalt: 'halting', failed: 'backingOff' },
  /** Runs the machine's due work and the first requests of the queue, in memory. */
  running: {
    mustRead: 'reading',
    recovered: 'isolating',
    computed: 'storing',
    again: 'running',
    mustHalt: 'halting',
    forget: 'forgetting',
    idle: 'idle',
    failed: 'backingOff',
  },
  /** Writes the record, then sends the replies and runs the effects. */
  storing: { stored: 'running', again: 'running', mustHalt: 'halting', failed: 'backingOff' },
  forgetting: { forgotten: 'reading', failed: 'backingOff' },
  /** The queue is empty. Invoked code and timers keep running. */
  idle: { woken: 'running' },
  /** Marks the last good record as halted or unreadable. */
  halting: { marked: 'halted', failed: 'backingOff' },
  /** Refuses the queued requests, until one is a `retry` or a `forget`. */
  halted: {
    retry: 'running',
    mustRead: 'reading',
    forget: 'forgetting',
    idle: 'haltedIdle',
    failed: 'backingOff',
  },
  haltedIdle: { woken: 'reading' },
  backingOff: { elapsed: 'reading' },
  /** The entity is unloaded, or another node serves it. Every state can go here directly. */
  gone: {},
} as const;

export type State = keyof typeof LIFECYCLE;

/** The results that the handler of a state can return. */
export type Result<TState extends State> = keyof (typeof LIFECYCLE)[TState];

export function after(state: State, result: string): State {
  const transitions: Readonly<Record<string, State | undefined>> = LIFECYCLE[state];
  const next = transitions[result];
  if (next === undefined) throw new Error(`an entity that is ${state} cannot be ${result}`);
  return next;
}
