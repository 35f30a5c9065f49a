/** The search of `explore`. */
export const EXPLORE = {
  /** One fault finds most bugs, and each further one multiplies the runs by ten or more. */
  faults: 1,
  /** A few minutes of CPU time. */
  maxRuns: 10_000,
  /** The same for the quick search. */
  maxQuickRuns: 500_000,
  /** The quick search repeats one of so many runs without look-ups, which costs little. */
  auditEvery: 50,
  /** Far more than `maxMoves` need, but it ends a loop of timers that never write. */
  maxQuickInputs: 20_000,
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
  /** A node that has not written for this long has processed all that it was given. */
  quietMs: 30,
  /** A restart takes this long, within which the new process polls its inbox. */
  restartMs: 1_200,
  /** A move that races with a deadline happens this long before it. */
  raceMs: 500,
  /** Pruning compares times at this precision. A restart, the shortest fault, takes longer. */
  timeGrainMs: 1_000,
} as const;

/** The virtual time of `testEntities`. */
export const TEST_ENTITIES = {
  /** Within this time, a node has started the work that was due. */
  awakeMs: 5_000,
  /** A jump ends this long before a deadline, so that the node has its lease back in time. */
  wakeMs: 1_000,
  /** The real time that a fake gets to settle, before virtual time moves towards its timeout. */
  fakeMs: 1_000,
  /** About ten virtual seconds. A call must resolve even if some machine never pauses. */
  maxBusyRounds: 300,
  /** `result()` gives up once each entity with work ahead has had this many deadlines. */
  maxDeadlines: 2_000,
  /** `result()` needs about two rounds for each deadline, so this covers 20,000 of all entities. */
  maxResultRounds: 40_000,
} as const;
