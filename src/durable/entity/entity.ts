/**
 * One entity at the node that owns its shard. Its machine comes and goes, with sleep, failures of
 * the store and errors; the requests stay until each has its outcome.
 */
import type { AnyActorRef } from 'xstate';
import type { Timer } from '../../ports.ts';
import type { Execution } from '../executor/execution.ts';
import { MachineThrewError } from '../executor/failures.ts';
import type { Answer } from '../record/entity-record.ts';
import { Activation } from './activation.ts';
import type { EntityHost, EntityPlace } from './entity-host.ts';
import { AsleepError, ForgottenError, judge, MovedError, OutdatedError } from './failures.ts';
import { answered, failed, type Outcome } from './outcome.ts';
import { type AskRequest, type OpenRequest, RequestList } from './request-list.ts';

const DONE: Outcome = { type: 'answer', value: undefined };
const MOVED: Outcome = { type: 'moved' };

/** An earlier answer may be stored. */
function isOnce({ question }: OpenRequest): boolean {
  return question.print !== null;
}

export class Entity {
  readonly place: EntityPlace;
  readonly #host: EntityHost;
  readonly #machine: Activation;
  readonly #requests: RequestList;
  #isPumping = false;
  /** Nothing runs here any more: the entity sleeps, or another node serves it. */
  #isOver = false;
  #restsSince = 0;
  #sleepsAt = Number.POSITIVE_INFINITY;
  #timer: Timer = null;

  constructor(place: EntityPlace, host: EntityHost) {
    this.place = place;
    this.#host = host;
    this.#requests = new RequestList(host.waiting);
    this.#machine = new Activation(place, host, {
      isOver: () => this.#isOver,
      isUnasked: () => this.#requests.areStored,
      wake: () => void this.wake(),
      // It may have to be forgotten before it would sleep.
      finished: () => this.#planSleep(),
    });
  }

  /** Null while the machine is not loaded. */
  get root(): AnyActorRef | null {
    return this.#machine.execution?.root ?? null;
  }

  /** No promise runs, and no event is about to start one. */
  get isQuiet(): boolean {
    return !this.#isPumping && !this.#machine.isLoading && !this.#machine.hasRunningPromise;
  }

  /** Resolves once the new state is stored, or when it is sure that nothing came of the event. */
  ask(request: AskRequest): Promise<Outcome> {
    if (this.#isOver) return Promise.resolve(MOVED);
    const outcome = this.#requests.add(request);
    this.#pump();
    return outcome;
  }

  /** Runs what is due, and what a crash has left over. */
  async wake(): Promise<void> {
    if (this.#isOver) return;
    try {
      await this.#machine.awake(() => this.#machine.isKeptAwake);
    } catch (error) {
      const attempt = { question: null, isAlone: true, exists: this.#machine.exists };
      if (judge(error, attempt) === 'again') return this.wake();
    }
    this.#rest();
  }

  /** After a fix of the machine: the entity goes on from its last good record. */
  async retry(): Promise<Outcome> {
    if (this.#machine.execution) return DONE;
    this.#machine.isRetrying = true;
    try {
      const execution = await this.#machine.awake(() => this.#machine.isKeptAwake);
      // Without an envelope, a singleton begins.
      if (execution && this.#machine.record.envelope?.halted !== null) {
        execution.touch();
        await execution.read();
        // What is left to do has run by now, and may have thrown again.
        await execution.read();
      }
      this.#host.resumed(this.place);
      return DONE;
    } catch (error) {
      return this.#outcomeOf(error);
    } finally {
      this.#machine.isRetrying = false;
      this.#rest();
    }
  }

  /** Removes the entity, whatever its state. */
  async forget(): Promise<Outcome> {
    const removed = this.#machine.end(new ForgottenError(), () => this.#machine.record.remove());
    try {
      await removed;
      this.#host.resumed(this.place);
      return DONE;
    } catch (error) {
      return this.#outcomeOf(error);
    } finally {
      this.#pump();
      if (this.#machine.isKeptAwake) void this.wake();
    }
  }

  /**
   * Stops running code, which may run elsewhere by now. The entity goes on when the store is back.
   */
  suspend(): void {
    if (this.#machine.hasRunningCode) this.#machine.execution?.halt(new OutdatedError());
  }

  /** Before another node takes over: ends the running write. What waits is asked there. */
  async leave(): Promise<void> {
    this.#isOver = true;
    await this.#machine.end(new MovedError());
    this.drop();
  }

  /** At once: the shard has another owner. */
  drop(): void {
    this.#isOver = true;
    this.#host.clock.clearTimeout(this.#timer);
    this.#machine.execution?.halt(new MovedError());
    this.#requests.settleAll(MOVED);
  }

  // ---- requests ---------------------------------------------------------------------------------

  #pump(): void {
    if (this.#isPumping) return;
    const { execution } = this.#machine;
    const requests = this.#requests.next();
    const isReady = execution !== null && !this.#isOver && !requests.some(isOnce);
    if (!isReady || this.#deferred(execution, requests)) return void this.#pumpAll();
    // The machine is awake, so the events need no other turn.
    this.#runAll(execution, requests);
    this.#rest();
  }

  async #pumpAll(): Promise<void> {
    this.#isPumping = true;
    for (let next = this.#requests.next(); next.length > 0; next = this.#requests.next()) {
      // `drop` sends the rest back.
      if (this.#isOver) break;
      await this.#start(next);
    }
    this.#isPumping = false;
    this.#rest();
  }

  async #start(requests: readonly OpenRequest[]): Promise<void> {
    const asked = requests.filter(isOnce);
    const ids = asked.map(({ question }) => question.id);
    let execution: Execution | null;
    try {
      execution = await this.#machine.awake(() => this.#isNeeded(requests), ids);
    } catch (error) {
      // Also what has come meanwhile: it must not overtake the others, which may be repeated.
      return this.#fail(error, (outcome) => this.#requests.settleAll(outcome));
    }
    try {
      for (const [request, outcome] of await this.#knownAnswers(asked)) {
        this.#requests.settle(request, outcome);
      }
      this.#requests.expire(this.#host.clock.now());
      if (!execution || this.#isOver) return;
      // Another event may have ended the execution meanwhile. Then the requests wait for the next.
      if (execution !== this.#machine.execution) return;
      const deferred = this.#deferred(execution, requests);
      if (deferred === null) return this.#runAll(execution, requests);
      this.#requests.defer(deferred);
      await execution.afterStatement();
    } catch (error) {
      this.#fail(error, (outcome) => {
        for (const request of asked) this.#requests.settle(request, outcome);
      });
    }
  }

  /**
   * A new entity begins with an event that will run. Some askers have given up meanwhile, and some
   * events ran before the entity was forgotten.
   */
  #isNeeded(requests: readonly OpenRequest[]): boolean {
    this.#requests.expire(this.#host.clock.now());
    const { record } = this.#machine;
    return requests.some(
      (request) =>
        this.#requests.has(request) &&
        (!isOnce(request) || record.isUnanswered(request.question.id)),
    );
  }

  /**
   * A suspect that has to wait: the own work of the entity is stored first, so that the store can
   * refuse it without the event.
   */
  #deferred(execution: Execution, [first]: readonly OpenRequest[]): OpenRequest | null {
    if (first === undefined || !execution.isBusy || !this.#machine.exists) return null;
    return this.#requests.mayDefer(first) ? first : null;
  }

  #runAll(execution: Execution, requests: readonly OpenRequest[]): void {
    for (const request of requests) this.#run(execution, request);
  }

  #fail(error: unknown, settle: (outcome: Outcome) => void): void {
    const outcome = judge(error, { question: null, isAlone: true, exists: this.#machine.exists });
    if (outcome !== 'again' && outcome !== 'alone') return settle(outcome);
    this.#requests.expire(this.#host.clock.now(), error);
    // The machine loads again, which waits longer after each failure.
    this.#machine.execution?.halt(error);
  }

  #run(execution: Execution, request: OpenRequest): void {
    const { event, question, acknowledged, work } = request;
    if (!this.#requests.run(request)) return;
    execution.acknowledge(acknowledged);
    const { isAlone } = request;
    // A new entity has no record at which it could halt.
    const isOnTrial = isAlone && this.#machine.exists;
    if (isOnTrial && execution.hasRecorded(question.id)) this.#requests.stored(request);
    execution.ask(event, question, work, isOnTrial).then(
      (value) => {
        this.#requests.settle(request, { type: 'answer', value });
        if (request.isAlone) this.#goOn();
      },
      (error) => this.#failed(request, error),
    );
    if (!isAlone) return;
    // The others wait until the event is stored, and not for its answer.
    const stored = () => {
      this.#requests.stored(request);
      this.#goOn();
    };
    execution.read().then(stored, () => {});
    if (isOnTrial) execution.writeNow();
  }

  #failed(request: OpenRequest, error: unknown): void {
    const { question, isAlone } = request;
    const attempt = { question: question.id, isAlone, exists: this.#machine.exists };
    const outcome = judge(error, attempt);
    if (outcome === 'alone') this.#requests.suspect();
    if (outcome === 'alone' || outcome === 'again') this.#requests.repeat(request);
    else this.#requests.settle(request, outcome);
    this.#goOn();
  }

  /** Others have waited for the end of an attempt, some for longer than their askers. */
  #goOn(): void {
    if (this.#isPumping) return;
    this.#requests.expire(this.#host.clock.now());
    this.#pump();
  }

  /** Of events with `once` that have run before. */
  async #knownAnswers(asked: readonly OpenRequest[]): Promise<ReadonlyMap<OpenRequest, Outcome>> {
    const known = new Map<OpenRequest, Outcome>();
    if (asked.length === 0) return known;
    const answers = await this.#machine.record.answersTo(asked.map(({ question }) => question.id));
    for (const request of asked) {
      const { id, print } = request.question;
      const stored = answers.get(id);
      if (stored === undefined) continue;
      const isSame = stored.print === print;
      const answer = isSame ? (this.#host.answers.read(stored.answer) as Answer) : null;
      known.set(request, answer ? answered(answer) : failed('once_conflict', 'no', undefined));
    }
    return known;
  }

  /** Of a call that the asker repeats when nothing has come of it. */
  #outcomeOf(error: unknown): Outcome {
    const isOwnWork = error instanceof MachineThrewError && this.#machine.exists;
    if (isOwnWork) return failed('halted', 'no', error.cause);
    const outcome = judge(error, { question: null, isAlone: true, exists: this.#machine.exists });
    return outcome === 'again' || outcome === 'alone' ? MOVED : outcome;
  }

  // ---- sleep ------------------------------------------------------------------------------------

  /** Sleeps after a while without work. */
  #rest(): void {
    this.#restsSince = this.#host.clock.now();
    this.#planSleep();
  }

  /** A later rest does not move the timer, which looks again when it fires. */
  #planSleep(): void {
    const { clock } = this.#host;
    const at = this.#restsSince + this.#idleMs;
    if (this.#isOver || at >= this.#sleepsAt) return;
    clock.clearTimeout(this.#timer);
    this.#sleepsAt = at;
    const look = () => {
      this.#sleepsAt = Number.POSITIVE_INFINITY;
      if (this.#restsSince + this.#idleMs > clock.now()) this.#planSleep();
      else void this.#sleep();
    };
    this.#timer = clock.setTimeout(look, Math.ceil(at - clock.now()));
  }

  get #idleMs(): number {
    const { idleMs, forgetAfterMs } = this.place.kind;
    if (this.#machine.isKeptAwake && this.#machine.execution) return Number.POSITIVE_INFINITY;
    const isDone = this.#machine.record.envelope?.isOver === true && forgetAfterMs !== null;
    return isDone ? Math.min(idleMs, forgetAfterMs) : idleMs;
  }

  async #sleep(): Promise<void> {
    const isBusy = () => !this.#requests.isEmpty || this.#machine.isLoading;
    if (isBusy() || this.#machine.execution?.isIdle === false) return this.#rest();
    this.#machine.execution?.tidy();
    await this.#machine.end(new AsleepError()).catch(() => {});
    if (this.#isOver || isBusy() || this.#machine.execution) return;
    this.#isOver = true;
    this.#host.asleep(this.place, this.#machine.record.envelope?.due ?? null);
  }
}
