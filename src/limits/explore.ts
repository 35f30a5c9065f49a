/** The search of `explore`. */
export const EXPLORE = {
  /** One fault finds most bugs, and each further one multiplies the runs by ten or more. */
  faults: 1,
  /** A few minutes of CPU time. */
  maxRuns: 10_000,
  /** A longer run most likely belongs to a machine that never stops. */
  maxMoves: 300,
  /** More writes without a pause mean that entities keep sending messages to each other. */
  maxWritesPerMove: 1_000,
  /** The start of an endless run is enough to show its loop. */
  endlessTraceLines: 30,
  /** The most characters of an input, an event or a context in a trace. */
  maxValueLength: 300,
  /** An outage must end, even for a step with infinite retries. */
  maxOutageRetries: 30,
  /** An entity that halts again after so many retries in a run needs a new machine. */
  maxOperatorRetries: 4,
  /** A wait for a permit cannot be skipped, so it is simulated only for this long. */
  maxQueueMs: 3_600_000,
  /** A getter in `setup({ actors })` may return a new machine at each level. */
  maxMachineDepth: 20,
  /** Longer than the default timeout of an `ask`, after which an action may go on. */
  maxActionMs: 60_000,
  /** Pruning compares times at this precision. A restart, the shortest fault, takes longer. */
  timeGrainMs: 1_000,
} as const;
