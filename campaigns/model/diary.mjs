// All that a user of the cluster could observe during one run. Times are virtual milliseconds.

/**
 * How often one event may be computed before that counts as an endless loop. An event is computed
 * again after each failed write, and after another event of its batch throws.
 */
const MAX_TRIES = 200;

/** The observations of the act in composition.mjs. */
class Composed {
  /** The planned calls that were made, with `effect`, and the `reason` of a failure. */
  calls = [];
  /** The dead letters at the end, each with its `kind`. */
  letters = [];
  /** `{ key, name, parent, child }` with the last snapshots, for each child of a parent. */
  children = [];
  /** `{ key, history }` for each payment at the end. */
  payments = [];
  /** `{ key, round, at }` for each attempt of a payment's step. `at` is a wall-clock time. */
  charges = [];
  /** `{ id, key }` for each start of a job: the id of its call, and its step's idempotency key. */
  runs = [];
  /** The ids of the calls whose jobs have run to their end. */
  endedRuns = new Set();
  /** `{ subject, key, at, wallAt }` for each call that has had an effect at provider.mjs. */
  provided = [];
  /**
   * What an operator has seen of a payout's step: `{ idempotencyKey, round }`, by the id of that
   * observation.
   */
  sights = new Map();
  /** `{ key, snapshot, notes }` for each payout at the end. */
  payouts = [];
  /** The keys of the checkouts, and of the baskets with parcels, whose bugs are fixed. */
  fixed = new Set();
  /** `{ key, basket, parcel, hadLetter }` for each basket at the end. */
  baskets = [];
  /** `{ key, state }` for each mail at the end. */
  mails = [];
  /** `{ key, output }` for each slow job at the end. */
  slowJobs = [];
  /** `{ key, attempt, node, at }` for each call of a slow job's step. */
  slowCalls = [];
  /** The creation of each job of workers.mjs, with its `state` at the end. */
  workerJobs = [];
  /**
   * `{ key, node, at, endedAt }` for each call of those jobs. `running` counts the running steps of
   * the process.
   */
  workerCalls = [];
  /** The jobs and calls of shares.mjs, in the same form. */
  shareJobs = [];
  shareCalls = [];
  /**
   * `{ subject, key, attempt, receipt, node, at, answeredAt, abortedAt }` for a checkout's calls.
   */
  requests = [];
  /**
   * `{ key, receipt, node, at }` for each time a checkout has thrown on a step's output. `receipt`
   * is null if it threw in a delay.
   */
  throws = [];
  /** The context of each checkout at the end. */
  checkouts = [];
  /** `{ key, history }` for each claim at the end. */
  claims = [];
  /** `{ entity, text }` for each event `entity.troubled`. */
  troubles = [];
  #number = 0;

  nextNumber() {
    this.#number += 1;
    return this.#number;
  }
}

export class Diary {
  /**
   * Each transition (here called a step) that a machine has computed, stored or not. Its number is
   * its index.
   */
  steps = [];
  /**
   * `{ step, at }` for each reply, snapshot, message or effect that carries the number of a step,
   * and so proves that the step was stored.
   */
  sightings = [];
  /** The calls that were made, with `process`, `endedAt`, and `value` or `error`. */
  calls = [];
  /** `{ id, step, key, at }` for each run of an action or a promise. */
  effects = [];
  /** `{ id, step, ms, node, process, hasLimit, at, abortedAt }` for each attempt of a `step`. */
  attempts = [];
  /** `{ process, life, sentAt, at }` for each renewal of a lease that the store has confirmed. */
  renewals = [];
  /** `{ process, life, at }`: a node has given its lease up. */
  releases = [];
  /** `{ entity, id, error, at }` for each dead letter. */
  letters = [];
  /** `{ entity, at }`: a delayed event has thrown. */
  fuses = [];
  /** `{ entity, error, at }` for each halt that a node has reported. */
  halts = [];
  /** `{ type, node, process, kind, from, to }` for each fault. */
  faults = [];
  /** `{ process, at, isKilled }` for each process that has ended. */
  exits = [];
  /** The final call of `snapshot()` for each entity, after all work has ended. */
  last = new Map();
  /** `{ feed, entity, seq, step, stored, at }` for each step that a feed has committed. */
  fed = [];
  /** By entity of a kind: `{ value }` with its whole history at the end, or `{ error }`. */
  histories = new Map();
  /** `{ kind, filter }` with `value` or `error`, for each list at the end. */
  lists = [];
  /** The calls to desks. `storedBy` is the time at which the caller knew its event to be stored. */
  deskCalls = [];
  /** `{ key, state, log, deadline, letters }` for each desk at the end. */
  desks = [];
  /** `{ key, number, isDone, seen, reason }` for each racing `create`. */
  creations = [];
  /** By key: the number of the creation whose input is stored at the end. */
  creators = new Map();
  composed = new Composed();
  /** `{ isStuck, text }` if the simulation could not be played to its end. */
  breakdown = null;
  clockEvents = 0;
  /** When the nodes were told to stop. */
  endedAt;
  traceHash;
  /** The first step whose event has been computed more often than any fault explains. */
  endless = null;
  now;
  #tries = new Map();

  constructor(now) {
    this.now = now;
  }

  step(step) {
    const number = this.steps.length;
    this.steps.push({ ...step, number, at: this.now() });
    this.saw(step.cause);
    const tries = (this.#tries.get(step.id) ?? 0) + 1;
    if (step.id !== undefined) this.#tries.set(step.id, tries);
    if (tries > MAX_TRIES) this.endless ??= step;
    return number;
  }

  effect(effect) {
    this.effects.push({ ...effect, at: this.now() });
    this.saw(effect.step);
  }

  saw(step) {
    if (step !== undefined) this.sightings.push({ step, at: this.now() });
  }
}
