/**
 * One entity at the node that owns its shard. It does one thing at a time: `life.ts` has the
 * states, and this class a step for each. The machine comes and goes; the queue stays until the
 * entity does.
 */
import type { AnyActorRef } from 'xstate';
import { PoisonError, ProbationError } from '../../errors/durable.ts';
import { explainedText, thrownText } from '../../errors/short-text.ts';
import type { AbortCause } from '../../errors/steps.ts';
import { StoreError, UnstorableTextError } from '../../errors/stores.ts';
import { DURABLE, FIXED } from '../../limits.ts';
import { Deferred } from '../containers/deferred.ts';
import { AT_ONCE, type Execution, type Refusal, type Written } from '../executor/execution.ts';
import { hasOnlyQueuedSteps } from '../executor/queued-work.ts';
import type { AttemptGate } from '../machine/attempt-gate.ts';
import { Alarm, backoffMs, pause } from '../ownership/waits.ts';
import { isPersistent } from '../record/request-id.ts';
import { Batch } from './batch.ts';
import type { EntityHost, EntityPlace } from './entity-host.ts';
import { requestIdOf } from './incoming.ts';
import { launch } from './launch.ts';
import { LentQuestions } from './lent-questions.ts';
import { after, type Result, type State } from './life.ts';
import { nextAction, type RunAction, type RunFacts } from './next-action.ts';
import { answered, DONE, failed, MOVED, type Outcome } from './outcome.ts';
import { MAX_ATTEMPTS, Suspect } from './probation.ts';
import {
  type Caller,
  type Entry,
  isGivenUp,
  Queue,
  type Request,
  repairOf,
  storedAt,
} from './queue.ts';
import { refusedCalls } from './refusals.ts';
import { removalOf } from './removal.ts';
import { answerTo } from './repair.ts';
import { type ShownState, shownState } from './shown-state.ts';
import { MovedError, NO_PARTS, OutdatedError, StoredEntity } from './stored-entity.ts';

/** How long the store may not know that effects have run, so that the next record can say it. */
const SETTLE_MS = 50;
/** After a longer write, another node may have run its effects. The entity asks the store first. */
const SURE_FOR_MS = 1_500;
/** So long after its removal, copies of the last requests to an entity may still arrive. */
const COPIES_MS = 60_000;
/** Between two looks whether an entity that waits for an answer may sleep. */
const AWAITING_MS = 1_000;

/** Events in a batch that have thrown. For each of them, all before it are computed again. */
const MAX_SPOILERS = 8;

const NO_IDS: readonly string[] = [];

/** The table of a node's entities. */
export interface EntityOwner {
  gateOf(place: EntityPlace): AttemptGate;
  /** Resolves when the entity may be awake; null: at once. */
  admit(entity: Entity): Promise<void> | null;
  /** The entity has done what it can for now. True when it should sleep at once, if it may. */
  rested(entity: Entity): boolean;
  /** `due`: when a sleeping entity has work again, in milliseconds since 1970. */
  gone(entity: Entity, due: number | null): void;
  changed(place: EntityPlace, record: StoredEntity): void;
}

/** Why an entity stands still. */
interface Trouble {
  readonly reason: 'halted' | 'unreadable';
  readonly cause: unknown;
}

export class Entity {
  readonly place: EntityPlace;
  /** A program has asked the entity since it woke, and may do so again. */
  wasAsked = false;
  readonly #host: EntityHost;
  readonly #owner: EntityOwner;
  readonly #gate: AttemptGate;
  readonly #queue = new Queue();
  readonly #record: StoredEntity;
  readonly #lent = new LentQuestions();
  readonly #suspect: Suspect;
  /** For the record that says that effects have run, and for sleep. */
  readonly #alarm: Alarm;
  #state: State = 'asleep';
  /** Null until the entity needs its machine, and after each failure. */
  #execution: Execution | null = null;
  /** From `running` to `storing`. */
  #computed: { readonly batch: Batch; readonly written: Written | null } | null = null;
  /** From its discovery until the store has it, or the entity works again. */
  #trouble: Trouble | null = null;
  /** The entries up to this `order` were here before the last read began. */
  #readUpTo = -1;
  /** Entries in the next write. Fewer while the one that spoils it is looked for. */
  #batchSize: number = DURABLE.maxEventsInWrite;
  /** In a row. */
  #failures = 0;
  /** The store may have work that only a read can show. */
  #mustRead = false;
  /** A singleton has thrown at its start, and waits for an event or a `retry`. */
  #cannotBegin: { readonly cause: unknown } | null = null;
  #usedAt: number;
  #leaving: Deferred<void> | null = null;

  constructor(place: EntityPlace, host: EntityHost, owner: EntityOwner) {
    this.place = place;
    this.#host = host;
    this.#owner = owner;
    this.#gate = owner.gateOf(place);
    this.#record = new StoredEntity(place, host, (record) => owner.changed(place, record));
    this.#alarm = new Alarm(host.clock, () => this.#rang());
    this.#suspect = new Suspect(host.probation, host.clock, this.#wake);
    this.#usedAt = host.clock.now();
  }

  /** The entity waits for a place, or for a store that fails. */
  get isHeldUp(): boolean {
    const { isInDoubt, isRetrying } = this.#record;
    return this.#state === 'waiting' || this.#failures > 0 || isInDoubt || isRetrying;
  }

  get isLeaving(): boolean {
    return this.#leaving !== null;
  }

  /** Null while the machine is not in memory. */
  get root(): AnyActorRef | null {
    return this.#execution?.root ?? null;
  }

  /** No promise runs, and none is about to start. */
  get isQuiet(): boolean {
    const isLoading = this.#state === 'reading' && this.#execution === null;
    return !isLoading && !this.#execution?.hasRunningPromise;
  }

  get #isKeptAwake(): boolean {
    return this.place.kind.keepAwake.has(this.place.key);
  }

  get #isAtRest(): boolean {
    return this.#state === 'resting' || this.#state === 'standing';
  }

  // ---- called by the table ----------------------------------------------------------------------

  /** The caller hears once the new state is stored, or when it is sure that nothing came of it. */
  add(request: Request, caller: Caller): void {
    this.wasAsked = true;
    this.#usedAt = this.#host.clock.now();
    this.#queue.add(request, caller);
    this.#wake();
  }

  /** The last state that this node has stored or read. */
  shown(): ShownState | Outcome {
    return shownState(this.#record, this.place.kind, this.#host);
  }

  /** The store has work for the entity: rows in its inbox, or a record that is due. */
  look(hasRows: boolean): void {
    this.#mustRead = true;
    if (hasRows) {
      this.#usedAt = this.#host.clock.now();
      this.#queue.expectRows();
    }
    this.#wake();
  }

  /** Ends the requests whose callers have given up, and tells the others what they wait for. */
  sweep(now: number): void {
    if (this.#queue.hasCallers) this.#queue.expire(now, this.#obstacle());
  }

  #obstacle(): unknown {
    if (this.#state === 'waiting') return 'all places of `maxAwake` are taken';
    if (this.#state !== 'probation') return this.#record.failure;
    return 'processes have died or lost their lease during its work, so the entity waits to run on probation';
  }

  /** Stops running code, which may run elsewhere by now. It runs again when the store is back. */
  suspend(): void {
    if (!this.#execution?.hasRunningCode) return;
    this.#discard();
    this.#wake();
  }

  /** Before another node takes over: stores what has happened. What waits is asked there. */
  leave(): Promise<void> {
    this.#leaving ??= new Deferred();
    const isWriting = ['storing', 'halting', 'forgetting'].includes(this.#state);
    if (isWriting || this.#execution) this.#wake();
    else this.drop();
    return this.#leaving.promise;
  }

  /** At once: the shard has another owner. */
  drop(): void {
    this.#end(null);
  }

  // ---- from state to state ----------------------------------------------------------------------

  readonly #wake = (): void => {
    if (!this.#isAtRest && this.#state !== 'asleep') return;
    this.#state = after(this.#state, 'woken');
    // Further events of this turn share the write.
    this.#host.clock.endOfTurn(() => void this.#work());
  };

  async #work(): Promise<void> {
    while (!this.#isAtRest && !this.#record.isClosed) {
      let result: string;
      this.#record.retriesFailures = this.#execution?.hasOpenAttempts === true;
      try {
        const step = this.#step();
        // A step that decides to rest is never awaited: a request could come in between.
        result = typeof step === 'string' ? step : await step;
      } catch (error) {
        result = this.#fail(error);
      }
      if (this.#record.isClosed) return;
      this.#state = after(this.#state, result);
    }
    if (this.#record.isClosed) return;
    this.#failures = 0;
    this.#rest();
  }

  #step(): string | Promise<string> {
    switch (this.#state) {
      case 'waiting':
        return this.#owner.admit(this)?.then(() => 'admitted') ?? 'admitted';
      case 'reading':
        return this.#read();
      case 'probation':
        return this.#beginTrial();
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
        return this.#pause();
    }
  }

  /** The one way to fail. */
  #fail(error: unknown): 'failed' {
    const queue = this.#queue;
    const isClosed = error instanceof StoreError && error.reason === 'closed';
    if (error instanceof MovedError || isClosed || this.#leaving) this.drop();
    if (this.#record.isClosed) return 'failed';
    queue.abort(this.#record.isInDoubt);
    this.#discard();
    if (error instanceof StoreError) {
      this.#record.failure = error;
      const refused = error.retryable ? [] : queue.refuse(failed('store', 'no', error));
      this.#remember(refused, { reason: 'store', cause: error });
    } else if (!(error instanceof OutdatedError) && this.#failures === 0) {
      this.#record.failure = error;
      this.#host.troubled(this.#record.id, error);
    }
    return 'failed';
  }

  async #pause(): Promise<Result<'pausing'>> {
    const { clock } = this.#host;
    this.#failures += 1;
    await pause(clock, backoffMs(this.#failures - 1));
    this.#queue.expire(clock.now(), this.#record.failure);
    // The alarms know of the work of an entity that has never been read.
    const isNeedless = this.#readUpTo < 0 && !this.#mustRead && !this.#queue.hasCallers;
    if (isNeedless) this.drop();
    return 'paused';
  }

  // ---- reading ----------------------------------------------------------------------------------

  async #read(): Promise<Result<'reading'>> {
    const [queue, record] = [this.#queue, this.#record];
    const isInbox = queue.beginsWithInbox();
    const [was, upTo, isFirst] = [record.tag, queue.last, this.#readUpTo < 0];
    const found = await record.read(this.#idsToRead(), isInbox ? DURABLE.maxEventsInWrite : 0);
    this.#readUpTo = upTo;
    if (record.tag !== was && !isFirst) {
      this.#discard();
      this.#trouble = null;
      queue.outdate();
    } else if (isInbox) queue.putRows(found.inbox, found.hasMore);
    if (this.#trouble) return 'broken';
    if (record.halted !== null && !queue.isRetrying) return 'stopped';
    if (!this.#suspect.isUntried) return 'read';
    this.#suspect.found(record.attempts);
    if (this.#hasInherited()) return 'inherited';
    this.#suspect.isUntried = false;
    return 'read';
  }

  #idsToRead(): readonly string[] {
    const ids: string[] = [];
    for (let place = 0; place <= DURABLE.maxEventsInWrite; place += 1) {
      const entry = this.#queue.at(place);
      if (entry === undefined) break;
      ids.push(...this.#doubtedIds(entry));
    }
    return ids;
  }

  /** The ids under which the table of answers may have a receipt of the request. */
  #doubtedIds({ request, isRepeated, delivered }: Entry): readonly string[] {
    const id = requestIdOf(request);
    if (id === null) return NO_IDS;
    if (request.type !== 'event') return [id];
    if (isRepeated || delivered !== 'no') return [id, request.callId];
    if (isPersistent(id)) return [id];
    const { removedAt } = this.#record;
    const spilledUntil = this.#execution?.asks.spilledUntil ?? 0;
    const until = Math.max(spilledUntil, removedAt === null ? 0 : removedAt + COPIES_MS);
    return until > 0 && this.#host.clock.wallNow() < until ? [id] : NO_IDS;
  }

  #needsRead(entry: Entry): boolean {
    if (entry.request.type === 'inbox') return true;
    return this.#doubtedIds(entry).some((id) => this.#record.answerTo(id) === undefined);
  }

  /** For requests that end without a look at the machine. */
  #remember(entries: readonly Entry[], refusal: Refusal): void {
    for (const call of refusedCalls(entries, refusal, false))
      this.#host.refusals.add(this.#record.id, call);
  }

  // ---- probation --------------------------------------------------------------------------------

  /** Whether the entity had work before this node got its shard. */
  #hasInherited(): boolean {
    const { row, attempts, isStopped } = this.#record;
    const { since } = this.place;
    const first = this.#queue.at(0)?.request;
    const hasOldRow = first?.type === 'row' && first.row.at < since;
    if (isStopped) return false;
    return hasOldRow || attempts > 0 || ((row?.due ?? since) < since && !this.#wasOnlyQueued());
  }

  /** A step that had not started cannot have ended the last process. */
  #wasOnlyQueued(): boolean {
    if (this.#record.row?.due !== AT_ONCE) return false;
    try {
      const record = this.#record.envelope?.record;
      return (
        record !== undefined && hasOnlyQueuedSteps(this.#host.form.read(record), this.place.since)
      );
    } catch {
      // The restore reports that the record is unreadable.
      return false;
    }
  }

  async #beginTrial(): Promise<Result<'probation'>> {
    const record = this.#record;
    const { deaths } = this.#suspect;
    if (deaths >= MAX_ATTEMPTS) return this.#setAside(new PoisonError(deaths));
    await this.#suspect.begin(
      (attempts) => record.mark({ attempts }),
      () => this.#host.troubled(record.id, new ProbationError()),
    );
    return 'admitted';
  }

  /** The entity's own work halts it. Without such work, the first message is to blame. */
  #setAside(cause: PoisonError): Result<'probation'> {
    const first = this.#queue.at(0);
    const { due = null } = this.#record.row ?? {};
    this.#suspect.isUntried = false;
    this.#suspect.found(0);
    if (due !== null && due <= this.#host.clock.wallNow()) return this.#break('halted', cause);
    if (first?.request.type === 'row') first.refusal = { reason: 'halted', cause };
    return 'admitted';
  }

  /** For the next write: getting on with all inherited work clears the count. */
  #attempts(): number {
    if (this.#suspect.deaths === 0 || this.#leaving) return 0;
    return this.#suspect.count(this.#execution, this.#queue.hasRows);
  }

  #retries(execution: Execution): boolean {
    const suspect = this.#suspect;
    if (suspect.deaths === 0 || !suspect.retries(execution, execution.startingCode)) return false;
    execution.inheritStarts();
    return true;
  }

  // ---- running ----------------------------------------------------------------------------------

  #run(): Result<'running'> {
    if (!this.#leaving) this.#queue.dropAbandoned(this.#host.clock.now(), this.#record.failure);
    const first = this.#queue.at(0);
    // Each preparation changes the fact that asked for it, so the loop runs at most three times.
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
      startsByItself: this.#isKeptAwake && this.#cannotBegin === null,
      hasRunDelays,
      isIsolated: this.#suspect.isAlone,
      machine: execution && {
        isInvalid: execution.spoiled !== null,
        isRestarting: execution.isDeaf,
        hasUnstoredWork: execution.isDirty || execution.isUnsettled,
        hasActed: execution.hasActed,
        hasRecoveredActions: execution.hasInheritedActions,
        hasDueDelays: execution.hasDueDelays(storedAt(first)),
      },
      first: first
        ? {
            type: first.request.type,
            needsRead: this.#needsRead(first),
            isSuspect: first.isSuspect,
            hasWaited: first.hasWaited,
          }
        : null,
    };
  }

  /** Null after a preparation that has succeeded. */
  #perform(action: RunAction, first: Entry | undefined): Result<'running'> | null {
    const execution = this.#execution;
    switch (action) {
      case 'restore':
        return this.#restore();
      case 'start': {
        const started = this.#begin();
        return 'reason' in started ? this.#failOwnWork(started.cause) : null;
      }
      case 'runDelays':
        return this.#runDelays(execution ?? unreachable(), first);
      case 'leave':
        return this.#runLast();
      case 'reload':
        this.#discard();
        return 'unknown';
      case 'read':
        return 'unknown';
      case 'forget':
        return 'forget';
      case 'halt':
        return this.#failOwnWork(execution?.spoiled?.cause);
      case 'restart':
        return this.#runToRestart(execution ?? unreachable());
      case 'storeOwnWork':
        return this.#compute(0);
      case 'flush':
        (first ?? unreachable()).hasWaited = true;
        execution?.touch();
        return this.#compute(0);
      case 'finishRetry':
        return this.#endRetry(first ?? unreachable());
      case 'runOne':
        return this.#compute(1);
      case 'runBatch':
        return this.#compute(this.#batchSize);
    }
  }

  #restore(): 'broken' | null {
    try {
      this.#execution = this.#launch();
    } catch (error) {
      return this.#break('unreadable', error);
    }
    const { row, isStopped } = this.#record;
    const isDue = (row?.due ?? Number.POSITIVE_INFINITY) <= this.#host.clock.wallNow();
    // Only a new record clears the due time or the halted mark, even if no work comes of it.
    if (isDue || isStopped) this.#execution.touch();
    return null;
  }

  /** `inherited`: recovered code is about to start, and its attempt has to be counted first. */
  #runDelays(execution: Execution, first: Entry | undefined): 'inherited' | null {
    execution.endDelays(DURABLE.maxEventsInWrite, storedAt(first));
    if (execution.spoiled) return null;
    if (first) resetAttempts(first, execution);
    return this.#retries(execution) ? 'inherited' : null;
  }

  /** A last record says that the effects have run. */
  #runLast(): Result<'running'> {
    const execution = this.#execution;
    if (execution?.spoiled && this.#record.exists)
      return this.#break('halted', execution.spoiled.cause);
    execution?.deafen();
    execution?.handOverAttempts();
    if (execution?.isUnsettled) execution.touch();
    const result = this.#compute(0);
    if (result !== 'computed') this.drop();
    return result;
  }

  /**
   * Before a restart, too, a record says that the actions have run: the next machine would repeat
   * them. Actions may cause further ones without end, so new work is stored only while the caller
   * waits.
   */
  #runToRestart(execution: Execution): Result<'running'> {
    const mustStore = execution.isDirty ? this.#queue.isRetrying : execution.isUnsettled;
    // The record has the code as running, so the next machine starts it, after a write.
    if (!mustStore) return this.#again();
    execution.touch();
    return this.#compute(0);
  }

  /** The work of a finished entity is done by its due time: what is left is to forget it. */
  #isExpired(): boolean {
    const envelope = this.#record.readableEnvelope;
    if (!envelope?.isOver || envelope.due === null || this.#isKeptAwake) return false;
    // A deploy may have lengthened the time since that write, or removed it.
    const keptUntil = envelope.since + (this.place.kind.forgetAfterMs ?? Number.POSITIVE_INFINITY);
    const now = this.#host.clock.wallNow();
    return envelope.due >= envelope.since && envelope.due <= now && keptUntil <= now;
  }

  /** Computes at most so many entries, and the record that holds them and the own work. */
  #compute(most: number): Result<'running'> {
    const [queue, record] = [this.#queue, this.#record];
    const batch = new Batch(this.place, this.#host, record, this.#execution, this.#begin);
    const { dispatcher } = batch;
    const now = this.#host.clock.now();
    for (let place = 0, spoilers = 0; place < most && spoilers < MAX_SPOILERS; place += 1) {
      const entry = queue.at(place);
      if (entry === undefined || (place > 0 && !this.#mayFollow(entry))) break;
      if (entry.refusal !== null) spoilers += 1;
      if (isGivenUp(entry, now)) batch.skip(failed('timeout', 'no', undefined));
      else batch.add(entry);
      const spoiled = this.#execution?.spoiled;
      // An answer to an `askEntity` cannot be refused: what follows from it is own work.
      if (spoiled)
        return dispatcher.hasFailedAnswer ? this.#failOwnWork(spoiled.cause) : this.#again();
    }
    if (!dispatcher.mustGoOn && this.#execution && this.#retries(this.#execution)) {
      // The events run again when the store has counted the attempt.
      this.#again();
      return 'inherited';
    }
    // A new entity begins with an event that it takes.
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
      return this.#blame(batch, error);
    }
  }

  #mayFollow(entry: Entry): boolean {
    const { type } = entry.request;
    if (type === 'forget' || type === 'retry' || entry.isSuspect) return false;
    if (this.#execution?.hasDueDelays(storedAt(entry))) return false;
    return !this.#execution?.isFull && !this.#needsRead(entry);
  }

  /** No store can hold the record of the batch. Halves it until one event is to blame. */
  #blame({ dispatcher, verdicts }: Batch, cause: unknown): 'again' | 'broken' {
    const { taken, hasOwnWork } = dispatcher;
    const [only] = taken;
    if (only === undefined) return this.#failOwnWork(cause);
    if (taken.length > 1) this.#batchSize = Math.ceil(verdicts.length / 2);
    else if (hasOwnWork && !only.isSuspect) only.isSuspect = true;
    else only.refusal = { reason: 'not_storable', cause };
    return this.#again();
  }

  #again(): 'again' {
    this.#queue.abort(false);
    this.#discard();
    return 'again';
  }

  /** What has failed would fail again. A singleton without a record has none to halt at. */
  #failOwnWork(cause: unknown): 'again' | 'broken' {
    if (this.#record.exists) return this.#break('halted', cause);
    this.#cannotBegin = { cause };
    if (!this.#queue.isRetrying) this.#host.halted(this.#record.id, cause);
    return this.#again();
  }

  #break(reason: Trouble['reason'], cause: unknown): 'broken' {
    this.#trouble = { reason, cause };
    this.#again();
    return 'broken';
  }

  /** The entity is not halted, or no longer: its work has run since, and has not thrown again. */
  #endRetry(entry: Entry): 'again' {
    const failure = this.#cannotBegin;
    const { request, hasBegun } = entry;
    const restarts =
      request.type === 'retry' && request.restarts && this.#execution?.hasRunningCode;
    if ((failure || restarts) && !hasBegun && !repairOf(entry)) {
      entry.hasBegun = true;
      this.#cannotBegin = null;
      if (restarts) this.#execution?.deafen();
      return 'again';
    }
    this.#queue.take(1);
    const value = hasBegun || entry.resetIn !== null;
    entry.settle(failure ? failed('threw', 'no', failure.cause) : answered({ value }));
    return 'again';
  }

  /** The machine of a new entity, or why it cannot begin. */
  readonly #begin = (input?: () => unknown): Execution | Refusal => {
    this.#discard();
    try {
      this.#execution = this.#launch(input);
    } catch (cause) {
      return { reason: 'threw', cause };
    }
    const { spoiled } = this.#execution;
    if (spoiled) this.#discard();
    return spoiled ?? this.#execution;
  };

  #launch(input = () => this.place.kind.input?.(this.place.key)): Execution {
    return launch(this.place, this.#host, this.#record, input, {
      wasHalted: this.#record.isStopped || this.#queue.isRetrying,
      repair: this.#queue.repair,
      gate: this.#gate,
      wake: this.#wake,
      lent: (replyTo, until) => this.#lent.add(replyTo, until, this.#host.clock.wallNow()),
      answered: (id, reply) => {
        this.#queue.add({ type: 'answer', id, reply }, null);
        this.#wake();
      },
    });
  }

  /** What has happened since the last record is lost. */
  #discard(cause: AbortCause = 'interrupted'): void {
    const execution = this.#execution;
    this.#execution = null;
    execution?.stop(cause);
  }

  // ---- storing ----------------------------------------------------------------------------------

  async #store(): Promise<Result<'storing'>> {
    const [queue, record, { clock }] = [this.#queue, this.#record, this.#host];
    const { batch, written } = this.#computed ?? unreachable();
    const [sentAt, dateSent] = [clock.now(), clock.wallNow()];
    const [wasStopped, was] = [record.isStopped, record.tag];
    if (batch.parts.ran.length > 0 && !batch.execution?.hasInheritedEffects)
      this.#suspect.progressed();
    const attempts = this.#attempts();
    this.#computed = null;
    try {
      await this.#write(batch, written, attempts);
    } catch (error) {
      // The entity has left after its write, so the next node never sees the refused messages.
      if (error instanceof MovedError && record.tag !== was) batch.reportDeadLetters('no');
      // Nobody will find out whether the store has that write.
      else if (record.isInDoubt && batch.parts.refused.length > 0) batch.reportDeadLetters('maybe');
      const isRefused =
        error instanceof UnstorableTextError ||
        (error instanceof StoreError && error.reason === 'refused');
      if (!isRefused || written === null) throw error;
      return this.#blame(batch, error);
    }
    this.#failures = 0;
    this.#batchSize = Math.min(2 * this.#batchSize, DURABLE.maxEventsInWrite);
    this.#suspect.stored(attempts);
    const opened = batch.commit(queue, written);
    if (written === null) return 'stored';
    this.#cannotBegin = null;
    if (wasStopped) queue.dropRows(true);
    // This process may have stood still, while another node took the entity over. `now` does not
    // count the time of a suspended machine; the date does.
    const tookMs = Math.max(clock.now() - sentAt, clock.wallNow() - dateSent);
    if (tookMs > SURE_FOR_MS) await record.confirm();
    if (batch.execution === this.#execution) batch.act(queue, opened);
    if (this.#execution?.isUnsettled) this.#alarm.setWithin(SETTLE_MS);
    return 'stored';
  }

  #write(batch: Batch, written: Written | null, attempts: number): Promise<void> | null {
    const record = this.#record;
    if (written && batch.execution) {
      return record.save(written, batch.execution.life, attempts, batch.partsWith(written));
    }
    if (batch.hasParts || attempts !== record.attempts)
      return record.mark({ attempts }, batch.parts);
    // Another node may have taken over: the answers must come from the present state.
    const newest = this.#queue.at(this.#queue.inFlight - 1)?.order ?? 0;
    return newest > this.#readUpTo ? record.confirm() : null;
  }

  // ---- forgetting -------------------------------------------------------------------------------

  async #forget(): Promise<Result<'forgetting'>> {
    const [queue, record] = [this.#queue, this.#record];
    const first = queue.at(0);
    const isAsked = first?.request.type === 'forget' && !this.#needsRead(first);
    const id = isAsked ? requestIdOf(first.request) : null;
    if (id === null || !record.answerTo(id)) {
      // Steps get `cancelled` only once it is certain that they do not run again.
      this.#execution?.deafen();
      const { form, clock } = this.#host;
      const parts = removalOf(this.place, record, this.#host, isAsked);
      const receipt = {
        print: null,
        until: clock.wallNow() + COPIES_MS,
        answer: form.nothing.bytes,
      };
      const receipts = id === null ? parts.receipts : [...parts.receipts, { id, ...receipt }];
      queue.inFlight = isAsked ? 1 : 0;
      await record.remove({ ...parts, receipts });
      this.#discard('cancelled');
      this.#trouble = null;
      this.#cannotBegin = null;
      this.#suspect.stored(0);
      queue.settleOpen(failed('forgotten', 'yes', undefined));
    }
    if (isAsked) queue.take(1)[0]?.settle(DONE);
    // Messages that have waited begin the next life.
    queue.dropRows(true);
    return 'forgotten';
  }

  // ---- halted -----------------------------------------------------------------------------------

  async #halt(): Promise<Result<'halting'>> {
    const record = this.#record;
    const { reason: status, cause } = this.#trouble ?? unreachable();
    // The error of an unreadable record explains itself.
    const text = status === 'halted' ? explainedText(cause) : thrownText(cause);
    const halted = text.replaceAll('\0', '\uFFFD');
    const { columns } = record.row ?? unreachable();
    const isMarked = columns.status === status && columns.halted === halted;
    // An entity that has halted stays so, also when a new machine cannot read it.
    if (!isMarked && (status === 'halted' || record.halted === null)) {
      // An unreadable record stays due: the next release may be able to read it.
      await record.mark({ status, halted, attempts: 0 }, NO_PARTS, status === 'halted');
      if (!this.#queue.isRetrying) this.#host.halted(this.#record.id, cause);
    }
    this.#suspect.stored(0);
    return 'marked';
  }

  #refuse(): Result<'halted'> {
    const queue = this.#queue;
    const { reason, cause } = this.#trouble ?? {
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
      if (isWanted && type === 'forget') return this.#needsRead(first) ? 'unknown' : 'forget';
      if (isWanted && type === 'retry' && !first.hasBegun) {
        const repair = repairOf(first);
        const answer = repair && answerTo(repair, this.#record, this.place.kind, this.#host);
        if (answer) {
          queue.take(1)[0]?.settle(answer);
          continue;
        }
        first.hasBegun = true;
        this.#trouble = null;
        return 'retry';
      }
      this.#remember(queue.take(1), { reason, cause });
      first.settle(outcome);
    }
    return 'idle';
  }

  // ---- sleep ------------------------------------------------------------------------------------

  /** Sleeps now or later. The end of running code leads here again. */
  #rest(): void {
    const isWanted = this.#owner.rested(this);
    if (this.#isKeptAwake || this.#execution?.hasRunningCode) return this.#host.idle.delete(this);
    // A finished entity takes no more events, so keeping it loaded would save nothing.
    const restMs = this.#execution?.isFinished ? 0 : this.place.kind.idleMs;
    const waitMs = this.#usedAt + restMs - this.#host.clock.now();
    if ((isWanted || waitMs <= 0) && this.trySleep()) return;
    // Questions end by time, too, and then the entity may have to make room.
    const isAwaiting = waitMs <= 0 || this.#queue.hasCallers || this.#lent.size > 0;
    const limitMs = isAwaiting ? AWAITING_MS : FIXED.maxTimerMs;
    this.#alarm.setWithin(waitMs > 0 ? Math.min(waitMs, limitMs) : limitMs);
    this.#host.idle.add(this, this.#record.row?.body?.length ?? 0);
  }

  #rang(): void {
    if (this.#execution?.isUnsettled) this.#execution.touch();
    else if (this.#isAtRest) this.#rest();
  }

  /** Sleeps now, if it has nothing to do. False when it stays awake, or has to write first. */
  trySleep(): boolean {
    const execution = this.#execution;
    const now = this.#host.clock.wallNow();
    if (!this.#isAtRest || this.#isKeptAwake || this.#queue.hasCallers) return false;
    if (this.#suspect.attempts > 0) return false;
    if (execution?.hasRunningCode || this.#lent.areOpen(now)) return false;
    // A sleep may last for years: the last record leaves old receipts out.
    if (execution?.isUnsettled || execution?.asks.areUntidy(now)) {
      execution.touch();
      return false;
    }
    this.#end(this.#state === 'standing' ? null : (this.#record.row?.due ?? null));
    return true;
  }

  #end(due: number | null): void {
    if (this.#record.isClosed) return;
    this.#state = 'gone';
    this.#record.isClosed = true;
    this.#alarm.stop();
    this.#suspect.clear();
    this.#host.idle.delete(this);
    this.#discard(this.#gate.isClosed ? 'hand_over' : 'interrupted');
    this.#lent.cancelAll();
    this.#queue.close(MOVED);
    this.#owner.gone(this, due);
    this.#leaving?.resolve();
  }
}

/** Before the first write of a `retry`, since the attempt that follows it may fail at once. */
function resetAttempts(entry: Entry, execution: Execution): void {
  const { request } = entry;
  if (request.type !== 'retry' || !request.resetsAttempts || entry.resetIn === execution) return;
  if (execution.resetAttempts()) entry.resetIn = execution;
}

function unreachable(): never {
  throw new Error('an entity is in a state for which it has nothing');
}
