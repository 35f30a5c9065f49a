/**
 * The defaults and limits of `explore`, which tests a machine by running it many times with
 * different orders of events and injected faults. A move is one outside event within a run, such as
 * the response to a step's call.
 */
export const EXPLORE = {
  /**
   * The default for the most faults in one run. One fault finds most bugs, and each further one
   * multiplies the runs by ten or more.
   */
  faults: 1,
  /**
   * The default maximum number of runs in the full simulation, which takes a few minutes of CPU
   * time.
   */
  maxRuns: 10_000,
  /**
   * The default maximum number of runs in the quick search, which also takes a few minutes of CPU
   * time.
   */
  maxQuickRuns: 500_000,
  /**
   * As a self-check, the quick search repeats one in this many runs without its cached results,
   * which costs little time.
   */
  auditEvery: 50,
  /**
   * The most timers and writes in one run of the quick search. That is far more than `maxMoves`
   * moves need, but it ends a loop of timers that never write.
   */
  maxQuickInputs: 20_000,
  /** The most moves in one run. A longer run most likely belongs to a machine that never stops. */
  maxMoves: 300,
  /**
   * The most writes that one move may cause before the entities are idle. More writes mean that
   * entities keep sending messages to each other.
   */
  maxWritesPerMove: 1_000,
  /** The number of trace lines shown for an endless run. Its start is enough to show its loop. */
  endlessTraceLines: 30,
  /** The most characters of an input, an event or a context in a trace. */
  maxValueLength: 300,
  /**
   * The most retries that a simulated outage makes fail. An outage must end, even for a step with
   * infinite retries.
   */
  maxOutageRetries: 30,
  /**
   * The most retries of one entity by a simulated operator in one run. An entity that still halts
   * after that many needs a fix of its machine.
   */
  maxOperatorRetries: 4,
  /**
   * The longest simulated wait for a permit. Virtual time cannot jump over such a wait, so it has
   * to be bounded.
   */
  maxQueueMs: 3_600_000,
  /**
   * The deepest supported nesting of child machines. It needs a bound, because a getter in
   * `setup({ actors })` may return a new machine at each level.
   */
  maxMachineDepth: 20,
  /**
   * The longest simulated wait for an async action. It exceeds the default timeout of an `ask`,
   * after which an action may still continue.
   */
  maxActionMs: 60_000,
  /** A node that has not written for this long has processed all that it was given. */
  quietMs: 30,
  /** The simulated duration of a restart. The new process polls its inbox within this time. */
  restartMs: 1_200,
  /** A move that races with a deadline happens this long before it. */
  raceMs: 500,
  /**
   * When the search compares states to skip those it has already visited, it rounds times to this
   * precision. A restart, the shortest fault, takes longer.
   */
  timeGrainMs: 1_000,
} as const;

/** The limits with which `testEntities` advances its virtual time. */
export const TEST_ENTITIES = {
  /** The virtual time within which a node has certainly started all work that was due. */
  awakeMs: 5_000,
  /**
   * A jump of the virtual clock ends this long before a deadline, so that the node has renewed its
   * lease in time.
   */
  wakeMs: 1_000,
  /**
   * The real time that the fake of a step gets to settle, before virtual time moves towards the
   * step's timeout.
   */
  fakeMs: 1_000,
  /**
   * The most rounds of `EXPLORE.quietMs` that a call waits for the entities to become idle, about
   * ten virtual seconds. A call must resolve even if some machine is never idle.
   */
  maxBusyRounds: 300,
  /**
   * `result()` gives up once each entity with pending work has passed this many deadlines, which
   * suggests that all of them loop.
   */
  maxDeadlines: 2_000,
  /**
   * The most rounds that `result()` waits in any case. It needs about two rounds for each deadline,
   * so this covers 20,000 deadlines of all entities together.
   */
  maxResultRounds: 40_000,
} as const;
