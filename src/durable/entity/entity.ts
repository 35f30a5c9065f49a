/**
 * One entity on the node that owns its shard. It does one thing at a time: `lifecycle.ts` lists the
 * states, and this class has a handler for each. The machine may be discarded and restored at any
 * time, while the queue lives as long as this object.
 */

import type { AnyActorRef } from 'xstate';
import { PoisonError, ProbationError } from '../../errors/durable.ts';
import { explainedText, thrownText } from '../../errors/short-text.ts';
import type { AbortCause } from '../../errors/steps.ts';
import { StoreError, UnstorableTextError } from '../../errors/stores.ts';
import { withoutUrlPasswords } from '../../inventory/redacted-text.ts';
import { DURABLE, FIXED } from '../../limits.ts';
import type { Execution, Refusal, Written } from '../executor/execution.ts';
import { hasOnlyQueuedSteps, type QueuedSteps } from '../executor/queued-work.ts';
import type { AttemptGate } from '../machine/attempt-gate.ts';
import type { Ticket } from '../machine/permits.ts';
import { AT_ONCE, isQueuedDue } from '../record/due-times.ts';
import { isPersistent } from '../record/request-id.ts';
import { Deferred } from '../support/deferred.ts';
import { Alarm, backoffMs, pause } from '../support/timers.ts';
import { Batch } from './batch.ts';
import { CrashCounter, MAX_ATTEMPTS } from './crash-isolation.ts';
import { DelegatedRequests } from './delegated-requests.ts';
import type { EntityAssignment, EntityHost } from './entity-host.ts';
import { requestIdOf } from './incoming.ts';
import { launch } from './launch.ts';
import { after, type Result, type State } from './lifecycle.ts';
import { nextAction, type RunAction, type RunFacts } from './next-action.ts';
import { answered, DONE, failed, MOVED, type Outcome } from './outcome.ts';
import { purge } from './purge.ts';
import { type Caller, type Entry, isGivenUp, Queue, type Request, repairOf } from './queue.ts';
import { refusedCalls } from './refusals.ts';
import { removalOf } from './removal.ts';
import { answerTo } from './repair.ts';
import { type ShownState, shownState } from './shown-state.ts';
import { MovedError, NO_PARTS, OutdatedError, StoredEntity } from './stored-entity.ts';

/**
 * After effects have run, another write must record that they are done. The entity waits this long
 * in case another event causes a write anyway. Otherwise it makes an extra write.
 */
const RECORD_EFFECTS_MS = 50;
/**
 * If a write takes longer than this, another node may have taken the entity over meanwhile, and run
 * the effects that the new record lists. So after such a slow write, this node asks the store
 * whether it still owns the entity before it runs those effects.
 */
const CONFIRM_AFTER_MS = 1_500;
/**
 * How long a deleted entity's last requests are still deduplicated. Retries of those requests may
 * arrive after the deletion, and must not run again.
 */
const DUPLICATE_WINDOW_MS = 60_000;
/**
 * How often an idle entity checks whether it can be unloaded, while unanswered requests keep it in
 * memory.
 */
const PENDING_POLL_MS = 1_000;

/**
 * Maximum number of events that may make the machine throw in one batch. Each throw discards the
 * machine, and all earlier events of the batch then have to run again.
 */
const MAX_FAILED_EVENTS = 8;

const NO_IDS: readonly string[] = [];

/** What an entity needs of the `EntityTable` that holds it. */
export interface EntityOwner {
  gateOf(assignment: EntityAssignment): AttemptGate;
  /** Resolves when `maxAwake` has a slot for the entity. Null if it need not wait. */
  admit(entity: Entity): Promise<void> | null;
  /**
   * Called when the entity becomes idle. Returns true if other entities are waiting to be loaded,
   * so that this one should be unloaded as soon as possible.
   */
  rested(entity: Entity): boolean;
  /**
   * Called when the entity is unloaded. `due` is when it next has work, in ms since 1970. `queued`
   * is set if the entity has steps that still wait for permits.
   */
  gone(entity: Entity, due: number | null, queued: QueuedSteps | null): void;
  /**
   * Removes and returns the ticket (the place in the queue for permits) that a step kept while the
   * entity was unloaded. `path` identifies the step among the entity's actors.
   */
  claim(assignment: EntityAssignment, path: string): Ticket | undefined;
  changed(assignment: EntityAssignment, record: StoredEntity): void;
}

/** Why an entity cannot run. */
interface HaltCause {
  readonly reason: 'halted' | 'unreadable';
  readonly cause: unknown;
}

export class Entity {
  readonly assignment: EntityAssignment;
  /**
   * True if the application has called the entity since it was loaded. Such an entity is likely to
   * get more calls, so it is not unloaded early to make room for entities with overdue stored work.
   */
  wasAsked = false;
  readonly #host: EntityHost;
  readonly #owner: EntityOwner;
  readonly #gate: AttemptGate;
  readonly #queue = new Queue();
  readonly #record: StoredEntity;
  readonly #delegated = new DelegatedRequests();
  readonly #failedReleases = new Map<string, Refusal>();
  readonly #crashes: CrashCounter;
  /**
   * This timer has two jobs. After effects have run, it triggers the extra write that marks them as
   * done (see `RECORD_EFFECTS_MS`). It also checks whether the idle entity can be unloaded.
   */
  readonly #alarm: Alarm;
  #state: State = 'asleep';
  /**
   * The running machine. It is null until the entity first needs it, and is reset to null after
   * each failure.
   */
  #execution: Execution | null = null;
  /**
   * The batch and the record to write next. `#compute` sets this field, and `#store` consumes it.
   */
  #computed: { readonly batch: Batch; readonly written: Written | null } | null = null;
  /**
   * Why the entity cannot run; null if it can. It is cleared by a `retry`, by a `forget`, or when a
   * read finds that the stored record has changed.
   */
  #haltCause: HaltCause | null = null;
  /**
   * The sequence number (`order`) of the last queue entry that arrived before the latest successful
   * read began; -1 before the first read. That read has confirmed the state in memory for these
   * entries, so they can be answered without asking the store again.
   */
  #readUpTo = -1;
  /**
   * The maximum number of entries in the next write. It is halved after a refused write, to find
   * the event that cannot be stored.
   */
  #batchSize: number = DURABLE.maxEventsInWrite;
  /** The number of consecutive failures, which determines the backoff. */
  #failures = 0;
  /** True if the store may have work for the entity, such as inbox rows, that it has to read. */
  #mustRead = false;
  /**
   * The error that the machine threw while it started without any event, as entities in `keepAwake`
   * do. While this is set, the entity does not try to start again until it gets an event or a
   * `retry` command.
   */
  #startFailure: { readonly cause: unknown } | null = null;
  #usedAt: number;
  #leaving: Deferred<void> | null = null;

  constructor(assignment: EntityAssignment, host: EntityHost, owner: EntityOwner) {
    this.assignment = assignment;
    this.#host = host;
    this.#owner = owner;
    this.#gate = owner.gateOf(assignment);
    this.#record = new StoredEntity(assignment, host, (record) =>
      owner.changed(assignment, record),
    );
    this.#alarm = new Alarm(host.clock, () => this.#onAlarm());
    this.#crashes = new CrashCounter(host.crashIsolation, host.clock, this.#wake);
    this.#usedAt = host.clock.now();
  }

  /**
   * True while the entity waits for a `maxAwake` slot, or for the store to recover from a failure.
   */
  get isHeldUp(): boolean {
    const { isInDoubt, isRetrying } = this.#record;
    return this.#state === 'waiting' || this.#failures > 0 || isInDoubt || isRetrying;
  }

  get isLeaving(): boolean {
    return this.#leaving !== null;
  }

  /** The generation id, if the machine is in memory and its stored record is active; else null. */
  get activeGeneration(): string | null {
    const isActive = this.#record.row?.columns.status === 'active' && !this.isHeldUp;
    return isActive ? (this.#execution?.generation ?? null) : null;
  }

  /** The entity's root actor. Null while the machine is not in memory. */
  get root(): AnyActorRef | null {
    return this.#execution?.root ?? null;
  }

  /**
   * True if none of the entity's promise actors, such as steps, is running or about to start. The
   * hand-over of a shard waits a while for this, so that it need not abort them.
   */
  get isQuiet(): boolean {
    const isLoading = this.#state === 'reading' && this.#execution === null;
    return !isLoading && !this.#execution?.hasRunningPromise;
  }

  get #isKeptAwake(): boolean {
    return this.assignment.kind.keepAwake.has(this.assignment.key);
  }

  /**
   * Whether the entity has running code that keeps it in memory. A step that only waits for a
   * permit counts only if the kind has `maxAwake`. With `maxAwake`, unloading the entity could
   * cause a deadlock: it gets the permit and waits for a slot, while the entities in all slots wait
   * for that permit.
   */
  get #isBusy(): boolean {
    const execution = this.#execution;
    if (execution === null) return false;
    const isBounded = Number.isFinite(this.assignment.kind.maxAwake);
    return isBounded ? execution.hasRunningCode : execution.needsMemory;
  }

  get #isIdle(): boolean {
    return this.#state === 'idle' || this.#state === 'haltedIdle';
  }

  // ---- called by `EntityTable` ------------------------------------------------------------------

  /**
   * Queues a request. The caller gets its outcome once the new state is stored, or once it is
   * certain that the request had no effect.
   */
  add(request: Request, caller: Caller): void {
    this.wasAsked = true;
    this.#usedAt = this.#host.clock.now();
    this.#queue.add(request, caller);
    this.#wake();
  }

  /** The last state that this node has stored or read, or a failure if it cannot be decoded. */
  shown(): ShownState | Outcome {
    return shownState(this.#record, this.assignment.kind, this.#host);
  }

  /** Wakes the entity because the store has work for it: inbox rows, or a record that is due. */
  wakeForStoredWork(hasRows: boolean): void {
    this.#mustRead = true;
    if (hasRows) {
      this.#usedAt = this.#host.clock.now();
      this.#queue.expectRows();
    }
    this.#wake();
  }

  /**
   * Expires the requests whose callers have given up, and tells the other callers what their
   * requests are waiting for.
   */
  sweep(now: number): void {
    if (this.#queue.hasCallers) this.#queue.expire(now, this.#delayCause());
  }

  #delayCause(): unknown {
    if (this.#state === 'waiting') return 'all slots of `maxAwake` are taken';
    if (this.#state !== 'isolating') return this.#record.failure;
    return 'processes have died or lost their lease during its work, so the entity waits in crash-loop isolation';
  }

  /**
   * Aborts the entity's running invocations, such as steps. It is called when this node cannot
   * reach the store, because another node may have taken over and be running them too. They start
   * again when the store is back.
   */
  suspend(): void {
    if (!this.#execution?.hasRunningCode) return;
    this.#discard();
    this.#wake();
  }

  /**
   * Called when the shard is handed over to another node. Stores the entity's progress, and unloads
   * it. The callers of queued requests then retry on the new owner.
   */
  leave(): Promise<void> {
    this.#leaving ??= new Deferred();
    const isWriting = ['storing', 'halting', 'forgetting'].includes(this.#state);
    if (isWriting || this.#execution) this.#wake();
    else this.drop();
    return this.#leaving.promise;
  }

  /** Unloads the entity at once, without a write, as when its shard has another owner. */
  drop(): void {
    this.#end(null);
  }

  // ---- the loop that runs the states of `lifecycle.ts` ------------------------------------------

  readonly #wake = (): void => {
    if (!this.#isIdle && this.#state !== 'asleep') return;
    this.#state = after(this.#state, 'woken');
    // Start at the end of the tick, so that further events of this tick share the write.
    this.#host.clock.endOfTurn(() => void this.#work());
  };

  async #work(): Promise<void> {
    while (!this.#isIdle && !this.#record.isClosed) {
      let result: string;
      this.#record.retriesFailures = this.#execution?.hasOpenAttempts === true;
      try {
        const pending = this.#runState();
        // Do not await a synchronous result. An `await` would let a new request arrive after the
        // handler has found the queue empty but before the state is `idle`. Nothing would then wake
        // the entity for that request.
        result = typeof pending === 'string' ? pending : await pending;
      } catch (error) {
        result = this.#fail(error);
      }
      if (this.#record.isClosed) return;
      this.#state = after(this.#state, result);
    }
    if (this.#record.isClosed) return;
    this.#failures = 0;
    this.#scheduleSleep();
  }

  #runState(): string | Promise<string> {
    switch (this.#state) {
      case 'waiting':
        return this.#owner.admit(this)?.then(() => 'admitted') ?? 'admitted';
      case 'reading':
        return this.#read();
      case 'isolating':
        return this.#beginIsolation();
      case 'running':
        return this.#run();
      case 'storing':
        return this.#store();
      case 'forgetting':
        return this.#forget();
      case 'halting':
        return this.#halt();
      case 'halted':
        return this.#refuse();
      default:
        return this.#backOff();
    }
  }

  /** Handles every error that a state's handler throws. */
  #fail(error: unknown): 'failed' {
    const queue = this.#queue;
    const isClosed = error instanceof StoreError && error.reason === 'closed';
    if (error instanceof MovedError || isClosed || this.#leaving) this.drop();
    if (this.#record.isClosed) return 'failed';
    queue.abort(this.#record.isInDoubt);
    this.#discard();
    // Drop the queued inbox rows and read them again, because `OutdatedError` can mean that one of
    // them is gone from the inbox. The next read would not drop them by itself, unless the record
    // has changed too.
    if (error instanceof OutdatedError && queue.hasRows) queue.dropRows(true);
    if (error instanceof StoreError) {
      this.#record.failure = error;
      const refused = error.retryable ? [] : queue.refuse(failed('store', 'no', error));
      this.#rememberRefusals(refused, { reason: 'store', cause: error });
    } else if (!(error instanceof OutdatedError) && this.#failures === 0) {
      this.#record.failure = error;
      this.#host.troubled(this.#record.id, error);
    }
    return 'failed';
  }

  async #backOff(): Promise<Result<'backingOff'>> {
    const { clock } = this.#host;
    this.#failures += 1;
    await pause(clock, backoffMs(this.#failures - 1));
    this.#queue.expire(clock.now(), this.#record.failure);
    // Unload the entity instead of retrying, if it has never been read, no caller waits, and the
    // store is not known to have work for it. If such work turns up, the node loads the entity
    // again.
    const isNeedless = this.#readUpTo < 0 && !this.#mustRead && !this.#queue.hasCallers;
    if (isNeedless) this.drop();
    return 'elapsed';
  }

  // ---- reading the record and the inbox ---------------------------------------------------------

  async #read(): Promise<Result<'reading'>> {
    const [queue, record] = [this.#queue, this.#record];
    const isInbox = queue.beginsWithInbox();
    const [was, upTo, isFirst] = [record.tag, queue.last, this.#readUpTo < 0];
    // `at` is the time at which this read begins. A delay may fire only after an inbox read that
    // began at or after its deadline, so that messages which arrived in time run first.
    //
    // If a delay is already due, `at` is at least its deadline. Timers follow the monotonic clock,
    // so the wall clock may still be before that deadline, and the delay would then need another
    // read.
    const at = Math.max(this.#host.clock.wallNow(), this.#execution?.overdueSince ?? 0);
    const found = await record.read(this.#idsToRead(), isInbox ? DURABLE.maxEventsInWrite : 0);
    this.#readUpTo = upTo;
    if (record.tag !== was && !isFirst) {
      this.#discard();
      this.#haltCause = null;
      queue.outdate();
    } else if (isInbox) queue.putRows(found.inbox, found.hasMore, { at, order: upTo });
    if (this.#haltCause) return 'mustHalt';
    if (record.halted !== null && !queue.isRetrying) return 'alreadyHalted';
    if (!this.#crashes.isUntried) return 'read';
    this.#crashes.found(record.attempts);
    if (this.#hasRecoveredWork()) return 'recovered';
    this.#crashes.isUntried = false;
    return 'read';
  }

  #idsToRead(): readonly string[] {
    const ids: string[] = [];
    for (let index = 0; index <= DURABLE.maxEventsInWrite; index += 1) {
      const entry = this.#queue.at(index);
      if (entry === undefined) break;
      ids.push(...this.#receiptIds(entry));
    }
    return ids;
  }

  /**
   * The ids under which the store may have a receipt for this entry, and which must be looked up. A
   * receipt is the stored reply to an earlier run of the request.
   */
  #receiptIds({ request, isRepeated, delivered }: Entry): readonly string[] {
    const id = requestIdOf(request);
    if (id === null) return NO_IDS;
    if (request.type !== 'event') return [id];
    if (isRepeated || delivered !== 'no') return [id, request.callId];
    if (isPersistent(id)) return [id];
    const { removedAt } = this.#record;
    const spilledUntil = this.#execution?.asks.spilledUntil ?? 0;
    const until = Math.max(spilledUntil, removedAt === null ? 0 : removedAt + DUPLICATE_WINDOW_MS);
    return until > 0 && this.#host.clock.wallNow() < until ? [id] : NO_IDS;
  }

  #needsRead(entry: Entry): boolean {
    if (entry.request.type === 'inbox') return true;
    return this.#receiptIds(entry).some((id) => this.#record.answerTo(id) === undefined);
  }

  /**
   * Remembers that these calls were refused, because the store failed or the entity is halted. If
   * the reply gets lost, the caller repeats the call. The repeated call must be refused too, or it
   * could run after later calls have changed the state.
   */
  #rememberRefusals(entries: readonly Entry[], refusal: Refusal): void {
    for (const call of refusedCalls(entries, refusal, false))
      this.#host.refusals.add(this.#record.id, call);
  }

  // ---- crash-loop isolation ---------------------------------------------------------------------

  /**
   * Whether the entity has work from before this node got its shard. An earlier process may have
   * died while it ran that work.
   */
  #hasRecoveredWork(): boolean {
    const { row, attempts, isStopped } = this.#record;
    const { since } = this.assignment;
    const first = this.#queue.at(0)?.request;
    const hasOldRow = first?.type === 'row' && first.row.at < since;
    if (isStopped) return false;
    return hasOldRow || attempts > 0 || ((row?.due ?? since) < since && !this.#wasOnlyQueued());
  }

  /**
   * Whether the record's only unfinished work is steps that were still waiting for a permit. Those
   * ran no code, so they cannot have crashed the previous process.
   */
  #wasOnlyQueued(): boolean {
    const due = this.#record.row?.due;
    if (due !== AT_ONCE && !isQueuedDue(due)) return false;
    try {
      const record = this.#record.envelope?.record;
      return (
        record !== undefined &&
        hasOnlyQueuedSteps(this.#host.form.read(record), this.assignment.since)
      );
    } catch {
      // Ignore an unreadable record here. Restoring it reports the error.
      return false;
    }
  }

  async #beginIsolation(): Promise<Result<'isolating'>> {
    const record = this.#record;
    const { deaths } = this.#crashes;
    if (deaths >= MAX_ATTEMPTS) return this.#quarantine(new PoisonError(deaths));
    await this.#crashes.begin(
      (attempts) => record.mark({ attempts }),
      () => this.#host.troubled(record.id, new ProbationError()),
    );
    return 'admitted';
  }

  /**
   * Gives up on work that keeps killing its process. If the record has a due delay or an unfinished
   * invocation, that work is blamed, and the entity halts. Otherwise the first inbox message is
   * blamed and refused, and the entity continues.
   */
  #quarantine(cause: PoisonError): Result<'isolating'> {
    const first = this.#queue.at(0);
    const { due = null } = this.#record.row ?? {};
    this.#crashes.isUntried = false;
    this.#crashes.found(0);
    if (due !== null && due <= this.#host.clock.wallNow())
      return this.#requestHalt('halted', cause);
    if (first?.request.type === 'row') first.refusal = { reason: 'halted', cause };
    return 'admitted';
  }

  /**
   * The number to store in the column `attempts` with the next write. It counts how often the
   * entity has tried to run work that a dead process left unfinished (see `crash-isolation.ts`). It
   * returns to 0 once this process has survived that work.
   */
  #attempts(): number {
    if (this.#crashes.deaths === 0 || this.#leaving) return 0;
    return this.#crashes.count(this.#execution, this.#queue.hasRows);
  }

  #startsNewAttempt(execution: Execution): boolean {
    const crashes = this.#crashes;
    if (crashes.deaths === 0 || !crashes.retries(execution, execution.startingCode)) return false;
    execution.treatStartsAsRecovered();
    return true;
  }

  // ---- running the machine on the queued entries ------------------------------------------------

  #run(): Result<'running'> {
    if (!this.#leaving) this.#queue.dropAbandoned(this.#host.clock.now(), this.#record.failure);
    const first = this.#queue.at(0);
    // `nextAction` decides what the entity does next, and `#perform` does it. Actions that only
    // prepare the machine return null, and the loop continues. It has at most three rounds:
    // `restore` or `start`, then `runDelays`, then an action with a result.
    for (let hasRunDelays = false; ; ) {
      const action = nextAction(this.#factsOf(first, hasRunDelays));
      const result = this.#perform(action, first);
      if (result !== null) return result;
      hasRunDelays ||= action === 'runDelays';
    }
  }

  #factsOf(first: Entry | undefined, hasRunDelays: boolean): RunFacts {
    const execution = this.#execution;
    const stored = this.#record.exists ? 'present' : 'missing';
    return {
      isLeaving: this.#leaving !== null,
      isHalted: this.#record.halted !== null && !this.#queue.isRetrying,
      record: this.#isExpired() ? 'expired' : stored,
      startsByItself: this.#isKeptAwake && this.#startFailure === null,
      hasRunDelays,
      isIsolated: this.#crashes.isAlone,
      machine: execution && {
        isInvalid: execution.invalidation !== null,
        isRestarting: execution.isInputStopped,
        hasUnstoredWork: execution.isDirty || execution.hasUnrecordedEffects,
        hasActed: execution.hasActed,
        hasRecoveredActions: execution.hasRecoveredActions,
        hasDueDelays: execution.hasDueDelays(this.#queue.delaysPrecede(first)),
      },
      first: first
        ? {
            type: first.request.type,
            needsRead: this.#needsRead(first),
            needsOwnWrite: first.needsOwnWrite,
            hasWaited: first.hasWaited,
          }
        : null,
    };
  }

  /**
   * Does what `nextAction` has chosen; `action` is not an XState action. Returns the event, such as
   * `computed`, on which the entity leaves its lifecycle state `running` (see `lifecycle.ts`).
   * Returns null if it has only prepared the machine, so that `nextAction` must choose again.
   */
  #perform(action: RunAction, first: Entry | undefined): Result<'running'> | null {
    const execution = this.#execution;
    switch (action) {
      case 'restore':
        return this.#restore();
      case 'start': {
        const started = this.#start();
        return 'reason' in started ? this.#failOwnWork(started.cause) : null;
      }
      case 'runDelays':
        return this.#runDelays(execution ?? unreachable(), first);
      case 'leave':
        return this.#runLast();
      case 'reload':
        this.#discard();
        return 'mustRead';
      case 'read':
        return 'mustRead';
      case 'forget':
        return 'forget';
      case 'halt':
        return this.#failOwnWork(execution?.invalidation?.cause);
      case 'restart':
        return this.#runToRestart(execution ?? unreachable());
      case 'storeOwnWork':
        return this.#compute(0);
      case 'flush':
        (first ?? unreachable()).hasWaited = true;
        execution?.markDirty();
        return this.#compute(0);
      case 'finishRetry':
        return this.#endRetry(first ?? unreachable());
      case 'runOne':
        return this.#compute(1);
      case 'runBatch':
        return this.#compute(this.#batchSize);
    }
  }

  #restore(): 'mustHalt' | null {
    try {
      this.#execution = this.#launch();
    } catch (error) {
      return this.#requestHalt('unreadable', error);
    }
    const { row, isStopped } = this.#record;
    const isDue = (row?.due ?? Number.POSITIVE_INFINITY) <= this.#host.clock.wallNow();
    // If the row is due, or is marked as halted or unreadable, force a write even if the machine
    // has nothing to do. Only writing a new record clears the due time or the mark.
    //
    // Steps that still wait for permits need no write. Their row only seems due, because `due`
    // marks that wait with a negative number (see `due-times.ts`).
    const isStillQueued = isQueuedDue(row?.due) && this.#execution.hasRunningCode;
    if ((isDue && !isStillQueued) || isStopped) this.#execution.markDirty();
    return null;
  }

  /**
   * Fires the delays that are due. Returns `recovered` if the machine is then about to restart an
   * invocation that a dead process left unfinished. That invocation may crash this process too, so
   * the attempt must be counted in the store before it starts.
   */
  #runDelays(execution: Execution, first: Entry | undefined): 'recovered' | 'mustRead' | null {
    const queue = this.#queue;
    if (execution.hasDueDelays(queue.delaysPrecede(first))) {
      if (!execution.hasDueDelays(queue.delaysMayFireBy)) {
        queue.dropRows(true);
        return 'mustRead';
      }
      execution.endDelays(DURABLE.maxEventsInWrite, queue.delaysMayFireBy);
    }
    if (execution.invalidation) return null;
    const command = queue.isRetrying ? queue.firstCall : first;
    if (command) resetAttempts(command, execution);
    return this.#startsNewAttempt(execution) ? 'recovered' : null;
  }

  /**
   * Computes the last record before the shard moves to another node. That record says which effects
   * have already run, so that the new owner does not repeat them.
   */
  #runLast(): Result<'running'> {
    const execution = this.#execution;
    if (execution?.invalidation && this.#record.exists)
      return this.#failOwnWork(execution.invalidation.cause);
    execution?.stopInput();
    execution?.handOverAttempts();
    if (execution?.hasUnrecordedEffects) execution.markDirty();
    const result = this.#compute(0);
    if (result !== 'computed') this.drop();
    return result;
  }

  /**
   * Handles a `retry` command with the option `restarts`. To restart the running invocations, it
   * discards the machine, which is then restored from its record. It first stores which actions
   * have run, or the restored machine would repeat them.
   *
   * Actions that run after a write can change the state again and need another write, without end.
   * So changes of state are stored only while the caller of `retry` is still waiting.
   */
  #runToRestart(execution: Execution): Result<'running'> {
    const mustStore = execution.isDirty ? this.#queue.isRetrying : execution.hasUnrecordedEffects;
    // Once nothing is left to store, discard the machine, which aborts its invocations. The record
    // still lists them as running, so the restored machine starts them again.
    if (!mustStore) return this.#discardBatch();
    execution.markDirty();
    return this.#compute(0);
  }

  /** Whether a finished entity has reached the end of its `forgetAfterMs`, and must be removed. */
  #isExpired(): boolean {
    const envelope = this.#record.readableEnvelope;
    if (!envelope?.isOver || envelope.due === null || this.#isKeptAwake) return false;
    // A deploy may have increased or removed `forgetAfterMs` since the due time was written.
    const keptUntil =
      envelope.since + (this.assignment.kind.forgetAfterMs ?? Number.POSITIVE_INFINITY);
    const now = this.#host.clock.wallNow();
    return envelope.due >= envelope.since && envelope.due <= now && keptUntil <= now;
  }

  /**
   * Runs up to `limit` queued entries, and builds the record to write. The record also includes
   * what the machine has done without an entry, such as fired delays.
   */
  #compute(limit: number): Result<'running'> {
    const [queue, record] = [this.#queue, this.#record];
    const batch = new Batch(this.assignment, this.#host, record, this.#execution, this.#start);
    const { dispatcher } = batch;
    const now = this.#host.clock.now();
    for (
      let index = 0, failedEvents = 0;
      index < limit && failedEvents < MAX_FAILED_EVENTS;
      index += 1
    ) {
      const entry = queue.at(index);
      if (entry === undefined || (index > 0 && !this.#mayFollow(entry))) break;
      if (entry.refusal !== null) failedEvents += 1;
      if (isGivenUp(entry, now)) batch.skip(failed('timeout', 'no', undefined));
      else batch.add(entry);
      this.#execution?.deferred.release();
      const invalidation = this.#execution?.invalidation;
      // The machine has thrown, so it must be discarded with all that this batch has done. The
      // batch then runs again, and refuses the event that threw. A reply to an `askEntity` cannot
      // be refused, so if the machine threw on such a reply, the entity halts instead.
      if (invalidation)
        return dispatcher.hasFailedAnswer
          ? this.#failOwnWork(invalidation.cause)
          : this.#discardBatch();
    }
    if (!dispatcher.mustGoOn && this.#execution && this.#startsNewAttempt(this.#execution)) {
      // The batch is about to restart code that may have crashed an earlier process. That attempt
      // must be counted in the store first, so discard the batch. Its events run again afterwards.
      this.#discardBatch();
      return 'recovered';
    }
    // Store a new entity only if its machine has accepted an event or has work of its own to store.
    // Otherwise discard the machine.
    const isWanted = record.exists || dispatcher.taken.length > 0 || dispatcher.hasOwnWork;
    if (!isWanted) this.#discard();
    const execution = this.#execution;
    queue.inFlight = batch.verdicts.length;
    const isMarked = this.#attempts() === record.attempts;
    if (queue.inFlight === 0 && !execution?.isDirty && isMarked) return 'idle';
    try {
      this.#computed = { batch, written: execution?.isDirty ? execution.record() : null };
      return 'computed';
    } catch (error) {
      return this.#bisect(batch, error);
    }
  }

  #mayFollow(entry: Entry): boolean {
    const { type } = entry.request;
    if (type === 'forget' || type === 'retry' || entry.needsOwnWrite) return false;
    if (this.#execution?.hasDueDelays(this.#queue.delaysPrecede(entry))) return false;
    return !this.#execution?.isFull && !this.#needsRead(entry);
  }

  /**
   * Called when the batch's record cannot be stored. It halves the batch for the next try, until
   * the one event that causes the failure is found and refused.
   */
  #bisect({ dispatcher, verdicts }: Batch, cause: unknown): 'again' | 'mustHalt' {
    const { taken, hasOwnWork } = dispatcher;
    const [only] = taken;
    if (only === undefined) return this.#failOwnWork(cause);
    if (taken.length > 1) this.#batchSize = Math.ceil(verdicts.length / 2);
    else if (hasOwnWork && !only.needsOwnWrite) only.needsOwnWrite = true;
    else only.refusal = { reason: 'not_storable', cause };
    return this.#discardBatch();
  }

  #discardBatch(): 'again' {
    this.#queue.abort(false);
    this.#discard();
    return 'again';
  }

  /**
   * Halts the entity after a failure of work that no queued event caused, such as a fired delay.
   * There is no event to refuse, and the work would fail again.
   *
   * If the entity has no row to mark as halted, the failure is only kept in memory. That happens
   * when an entity in `keepAwake` fails as it starts, before its first write.
   */
  #failOwnWork(cause: unknown): 'again' | 'mustHalt' {
    if (this.#execution?.deferred.hasFailed) return this.#discardBatch();
    if (this.#record.exists) return this.#requestHalt('halted', cause);
    this.#startFailure = { cause };
    if (!this.#queue.isRetrying) this.#host.halted(this.#record.id, cause);
    return this.#discardBatch();
  }

  #requestHalt(reason: HaltCause['reason'], cause: unknown): 'mustHalt' {
    this.#haltCause = { reason, cause };
    this.#discardBatch();
    return 'mustHalt';
  }

  /**
   * Handles a `retry` command for an entity that is not halted. The first call begins any work that
   * the command needs, and leaves the command queued: it repeats a failed start, or restarts the
   * running invocations. Once no such work is left, the reply says whether the command had an
   * effect.
   */
  #endRetry(entry: Entry): 'again' {
    const failure = this.#startFailure;
    const { request, hasBegun } = entry;
    const restarts =
      request.type === 'retry' && request.restarts && this.#execution?.hasRunningCode;
    if ((failure || restarts) && !hasBegun && !repairOf(entry)) {
      entry.hasBegun = true;
      this.#startFailure = null;
      if (restarts) this.#execution?.stopInput();
      return 'again';
    }
    this.#queue.take(1);
    const value = hasBegun || entry.resetIn !== null;
    entry.settle(failure ? failed('threw', 'no', failure.cause) : answered({ value }));
    return 'again';
  }

  /** Starts the machine of a new entity, or returns why it cannot start. */
  readonly #start = (input?: () => unknown): Execution | Refusal => {
    this.#discard();
    try {
      this.#execution = this.#launch(input);
    } catch (cause) {
      return { reason: 'threw', cause };
    }
    const { invalidation } = this.#execution;
    if (invalidation) this.#discard();
    return invalidation ?? this.#execution;
  };

  #launch(input = () => this.assignment.kind.input?.(this.assignment.key)): Execution {
    return launch(this.assignment, this.#host, this.#record, input, {
      wasHalted: this.#record.isStopped || this.#queue.isRetrying,
      repair: this.#queue.repair,
      gate: this.#gate,
      claim: (path) => this.#owner.claim(this.assignment, path),
      failedReleases: this.#failedReleases,
      wake: this.#wake,
      delegated: (replyTo, until) =>
        this.#delegated.add(replyTo, until, this.#host.clock.wallNow()),
      answered: (id, reply) => {
        this.#queue.add({ type: 'answer', id, reply }, null);
        this.#wake();
      },
    });
  }

  /** Stops the machine, and so drops everything that has happened since the last write. */
  #discard(cause: AbortCause = 'interrupted'): void {
    const execution = this.#execution;
    this.#execution = null;
    execution?.stop(cause);
  }

  // ---- writing a batch to the store -------------------------------------------------------------

  async #store(): Promise<Result<'storing'>> {
    const [queue, record, { clock }] = [this.#queue, this.#record, this.#host];
    const { batch, written } = this.#computed ?? unreachable();
    const [sentAt, wallSentAt] = [clock.now(), clock.wallNow()];
    const [wasStopped, was] = [record.isStopped, record.tag];
    if (batch.parts.ran.length > 0 && !batch.execution?.hasRecoveredEffects)
      this.#crashes.progressed();
    const attempts = this.#attempts();
    this.#computed = null;
    try {
      await this.#write(batch, written, attempts);
    } catch (error) {
      // Report the dead letters if the write was stored (`record.tag` has changed) although the
      // entity now has a new owner. The write has removed the refused messages from the inbox, so
      // the new owner cannot report them.
      if (error instanceof MovedError && record.tag !== was) batch.reportDeadLetters('no');
      // The write's outcome is unknown. If it was stored, the refused messages have left the inbox
      // and no node would ever report them, so report them now.
      else if (record.isInDoubt && batch.parts.refused.length > 0) batch.reportDeadLetters('maybe');
      const isRefused =
        error instanceof UnstorableTextError ||
        (error instanceof StoreError && error.reason === 'refused');
      if (!isRefused || written === null) throw error;
      return this.#bisect(batch, error);
    }
    this.#failures = 0;
    this.#batchSize = Math.min(2 * this.#batchSize, DURABLE.maxEventsInWrite);
    this.#crashes.stored(attempts);
    const opened = batch.commit(queue, written);
    if (written === null) return 'stored';
    this.#startFailure = null;
    if (wasStopped) queue.dropRows(true);
    // After a slow write, confirm that this node still owns the entity before its effects run:
    // another node may have taken over while this process was paused. Measure with the wall clock
    // too, because the monotonic clock stops while the host is suspended.
    const tookMs = Math.max(clock.now() - sentAt, clock.wallNow() - wallSentAt);
    if (tookMs > CONFIRM_AFTER_MS) await record.confirm();
    if (batch.execution === this.#execution) batch.act(queue, opened);
    if (this.#execution?.hasUnrecordedEffects) this.#alarm.setWithin(RECORD_EFFECTS_MS);
    return 'stored';
  }

  #write(batch: Batch, written: Written | null, attempts: number): Promise<void> | null {
    const record = this.#record;
    if (written && batch.execution) {
      return record.save(written, batch.execution.generation, attempts, batch.partsWith(written));
    }
    if (batch.hasParts || attempts !== record.attempts)
      return record.mark({ attempts }, batch.parts);
    // There is nothing to write, but another node may have taken over and changed the entity. So
    // confirm with the store that the replies come from the current state. Skip that if the last
    // read started after these requests arrived, because that read has confirmed it.
    const newest = this.#queue.at(this.#queue.inFlight - 1)?.order ?? 0;
    return newest > this.#readUpTo ? record.confirm() : null;
  }

  // ---- deleting the entity (`forget`) -----------------------------------------------------------

  async #forget(): Promise<Result<'forgetting'>> {
    const [queue, record] = [this.#queue, this.#record];
    const first = queue.at(0);
    const isRequested = first?.request.type === 'forget' && !this.#needsRead(first);
    const id = isRequested ? requestIdOf(first.request) : null;
    if (id === null || !record.answerTo(id)) {
      // Give the machine no more input, but discard it only after the deletion is stored.
      // Discarding aborts its steps with the reason `cancelled`, which tells them that they will
      // never run again. That would be untrue if the deletion then failed.
      this.#execution?.stopInput();
      const { form, clock } = this.#host;
      const parts = removalOf(this.assignment, record, this.#host, isRequested);
      const receipt = {
        print: null,
        until: clock.wallNow() + DUPLICATE_WINDOW_MS,
        answer: form.nothing.bytes,
      };
      const receipts = id === null ? [] : [{ id, ...receipt }];
      queue.inFlight = isRequested ? 1 : 0;
      if (isRequested && first.request.type === 'forget' && first.request.purges) {
        const isWanted = () => !isGivenUp(first, clock.now());
        const isDone = await purge(record, form, { removal: parts, receipts, isWanted });
        if (!isDone) first.settle(failed('timeout', 'maybe', undefined));
      } else await record.remove({ ...parts, receipts: [...parts.receipts, ...receipts] });
      this.#discard('cancelled');
      this.#haltCause = null;
      this.#startFailure = null;
      this.#crashes.stored(0);
      queue.settleOpen(failed('forgotten', 'yes', undefined));
    }
    if (isRequested) queue.take(1)[0]?.settle(DONE);
    // Drop the inbox rows that were queued for the deleted entity, and read the inbox again.
    // Messages that are still in the inbox go to a new entity with this key.
    queue.dropRows(true);
    return 'forgotten';
  }

  // ---- halting, and refusing requests while halted ----------------------------------------------

  async #halt(): Promise<Result<'halting'>> {
    const record = this.#record;
    const { reason: status, cause } = this.#haltCause ?? unreachable();
    // Build the reason to store. For `halted`, it includes the messages of the error's causes. For
    // `unreadable`, the error's own message already explains the cause.
    const text = status === 'halted' ? explainedText(cause) : thrownText(cause);
    const halted = withoutUrlPasswords(text).replaceAll('\0', '\uFFFD');
    const { columns } = record.row ?? unreachable();
    const isMarked = columns.status === status && columns.halted === halted;
    // Never change the status from `halted` to `unreadable`. An unreadable entity continues by
    // itself once some version of the machine can read it, but a halted one must wait for a
    // `retry`.
    if (!isMarked && (status === 'halted' || record.halted === null)) {
      // The last argument clears the row's due time, but only for `halted`. An unreadable record
      // stays due, because the next version of the application may be able to read it.
      await record.mark({ status, halted, attempts: 0 }, NO_PARTS, status === 'halted');
      if (!this.#queue.isRetrying) this.#host.halted(this.#record.id, cause);
    }
    this.#crashes.stored(0);
    return 'marked';
  }

  #refuse(): Result<'halted'> {
    const queue = this.#queue;
    const { reason, cause } = this.#haltCause ?? {
      reason: 'halted',
      cause: new Error(this.#record.halted ?? ''),
    };
    const outcome = failed(reason, 'no', cause);
    queue.settleOpen(outcome);
    queue.dropRows(false);
    if (this.#leaving) this.drop();
    for (let first = queue.at(0); first && !this.#leaving; first = queue.at(0)) {
      const { type } = first.request;
      const isWanted = !isGivenUp(first, this.#host.clock.now());
      if (isWanted && type === 'forget') return this.#needsRead(first) ? 'mustRead' : 'forget';
      if (isWanted && type === 'retry' && !first.hasBegun) {
        const repair = repairOf(first);
        const answer = repair && answerTo(repair, this.#record, this.assignment.kind, this.#host);
        if (answer) {
          queue.take(1)[0]?.settle(answer);
          continue;
        }
        first.hasBegun = true;
        this.#haltCause = null;
        return 'retry';
      }
      this.#rememberRefusals(queue.take(1), { reason, cause });
      first.settle(outcome);
    }
    return 'idle';
  }

  // ---- unloading an idle entity (sleep) ---------------------------------------------------------

  /**
   * Unloads the idle entity now, or sets a timer for that. An entity with running code stays
   * loaded, and this method is called again when that code ends.
   */
  #scheduleSleep(): void {
    const isWanted = this.#owner.rested(this);
    if (this.#isKeptAwake || this.#isBusy) return this.#host.idle.delete(this);
    // A finished entity takes no more events, so keeping it loaded would save nothing.
    const idleMs = this.#execution?.isFinished ? 0 : this.assignment.kind.idleMs;
    const waitMs = this.#usedAt + idleMs - this.#host.clock.now();
    if ((isWanted || waitMs <= 0) && this.trySleep()) return;
    // Check again soon if pending requests keep the entity loaded. Once they have timed out, the
    // entity can be unloaded, and another entity may be waiting for its `maxAwake` slot.
    const isAwaiting = waitMs <= 0 || this.#queue.hasCallers || this.#delegated.size > 0;
    const limitMs = isAwaiting ? PENDING_POLL_MS : FIXED.maxTimerMs;
    this.#alarm.setWithin(waitMs > 0 ? Math.min(waitMs, limitMs) : limitMs);
    this.#host.idle.add(this, this.#record.row?.body?.length ?? 0);
  }

  #onAlarm(): void {
    if (this.#execution?.hasUnrecordedEffects) this.#execution.markDirty();
    else if (this.#isIdle) this.#scheduleSleep();
  }

  /**
   * Unloads the entity if it is idle. Returns false if it must stay loaded, or has to write first.
   */
  trySleep(): boolean {
    const execution = this.#execution;
    const now = this.#host.clock.wallNow();
    if (!this.#isIdle || this.#isKeptAwake || this.#queue.hasCallers) return false;
    if (this.#crashes.attempts > 0) return false;
    if (this.#isBusy || this.#delegated.areOpen(now)) return false;
    // Write once more before unloading, if the record is out of date. Finished effects that it
    // still lists would run again at the next load. Expired receipts (stored replies) would stay in
    // it until the next write, which may be years away.
    if (execution?.hasUnrecordedEffects || execution?.asks.areUntidy(now)) {
      execution.markDirty();
      return false;
    }
    const queued = execution?.takeQueuedSteps() ?? null;
    const isDue = this.#state !== 'haltedIdle' && queued === null;
    this.#end(isDue ? (this.#record.row?.due ?? null) : null, queued);
    return true;
  }

  #end(due: number | null, queued: QueuedSteps | null = null): void {
    if (this.#record.isClosed) return;
    this.#state = 'gone';
    this.#record.isClosed = true;
    this.#alarm.stop();
    this.#crashes.clear();
    this.#host.idle.delete(this);
    this.#discard(this.#gate.isClosed ? 'hand_over' : 'interrupted');
    this.#delegated.cancelAll();
    this.#queue.close(MOVED);
    this.#owner.gone(this, due, queued);
    this.#leaving?.resolve();
  }
}

/**
 * Resets the retry counts of the entity's steps, if the entry is a `retry` command with
 * `resetsAttempts`. Call it before the entity's next write. That write may start a step's next
 * attempt, and a failure under the old count could use up the step's last retry.
 */
function resetAttempts(entry: Entry, execution: Execution): void {
  const { request } = entry;
  if (request.type !== 'retry' || !request.resetsAttempts || entry.resetIn === execution) return;
  if (execution.resetAttempts()) entry.resetIn = execution;
}

function unreachable(): never {
  throw new Error('an entity is in a state for which it has nothing');
}
