/**
 * The events of one entity, in the order in which they came, until each has its outcome. What runs
 * again after a lost reply of the store must not be overtaken.
 */
import type { EventObject } from 'xstate';
import type { Work } from '../../ports.ts';
import { BriefMap } from '../containers/brief-map.ts';
import { Deferred } from '../containers/deferred.ts';
import type { Question } from '../executor/asks.ts';
import { failed, isRepairable, type Outcome } from './outcome.ts';
import type { WaitingRoom } from './waiting-room.ts';

/** Statements that a suspect waits for. The own work of some entities never rests. */
const MAX_DEFERRALS = 4;

export interface AskRequest {
  readonly event: EventObject;
  readonly question: Question;
  /** By `clock.now`: the asker waits no longer. Infinite for what a record holds. */
  readonly givenUpAt: number;
  /** Questions whose answers the asker has got. */
  readonly acknowledged: readonly string[];
  /** Of an event that belongs to a trace. */
  readonly work?: Work | undefined;
}

export interface OpenRequest extends AskRequest {
  /** It runs, or ran last, without neighbours that could be to blame for a failure. */
  readonly isAlone: boolean;
}

class Entry implements OpenRequest {
  readonly event: EventObject;
  readonly question: Question;
  readonly givenUpAt: number;
  readonly acknowledged: readonly string[];
  readonly work: Work | undefined;
  readonly outcome = new Deferred<Outcome>();
  isRunning = false;
  isAlone = false;
  /** It may cost its neighbours their write, so its next attempt is alone. */
  isSuspect = false;
  /** Statements that it has waited for since its last attempt. */
  deferrals = 0;
  /** The store may have a record with the event. */
  mayHaveRun = false;
  /** The store has one. What runs now only waits for its answer, and holds up nobody. */
  isStored = false;

  constructor({ event, question, givenUpAt, acknowledged, work }: AskRequest) {
    this.event = event;
    this.question = question;
    this.givenUpAt = givenUpAt;
    this.acknowledged = acknowledged;
    this.work = work;
  }
}

/** From the record of another entity. */
function isMessage({ givenUpAt }: AskRequest): boolean {
  return givenUpAt === Number.POSITIVE_INFINITY;
}

export class RequestList {
  readonly #room: WaitingRoom;
  readonly #entries = new BriefMap<OpenRequest, Entry>();

  constructor(room: WaitingRoom) {
    this.#room = room;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** No request could be to blame for a failure. */
  get areStored(): boolean {
    return this.#entries.values().every(({ isRunning, isStored }) => isStored || !isRunning);
  }

  add(request: AskRequest): Promise<Outcome> {
    const refusal = this.#room.enter();
    if (refusal !== null) return Promise.resolve(failed('store', 'no', refusal));
    const entry = new Entry(request);
    this.#entries.set(entry, entry);
    return entry.outcome.promise;
  }

  /** Those that can run now, together. */
  next(): readonly OpenRequest[] {
    const all = this.#entries.values();
    if (all.length <= 1) return all[0]?.isRunning ? [] : all;
    const entries = all.filter(({ isStored }) => !isStored);
    if (entries.some((each) => each.isRunning && each.isSuspect)) return [];
    const waiting = entries.filter((each) => !each.isRunning);
    if (!waiting[0]?.isSuspect) return waiting;
    return waiting.length < entries.length ? [] : waiting.slice(0, 1);
  }

  /** False once the request has its outcome. */
  has(request: OpenRequest): boolean {
    return this.#entries.get(request) !== undefined;
  }

  /** Whether the request is a suspect that can wait for one more statement. */
  mayDefer(request: OpenRequest): boolean {
    const entry = this.#entries.get(request);
    return entry?.isSuspect === true && entry.deferrals < MAX_DEFERRALS;
  }

  defer(request: OpenRequest): void {
    const entry = this.#entries.get(request);
    if (entry) entry.deferrals += 1;
  }

  /** False when the request is not in the list any more. */
  run(request: OpenRequest): boolean {
    const entry = this.#entries.get(request);
    if (entry === undefined) return false;
    if (!entry.isRunning) this.#room.leave();
    entry.isRunning = true;
    entry.mayHaveRun = true;
    entry.isAlone = entry.isSuspect;
    entry.deferrals = 0;
    return true;
  }

  /** The event of a running request is in the record, and its answer may take long. */
  stored(request: OpenRequest): void {
    const entry = this.#entries.get(request);
    if (!entry?.isRunning) return;
    entry.isStored = true;
    entry.isAlone = false;
  }

  /** Nothing has come of the request, so it waits for its next turn. */
  repeat(request: OpenRequest): void {
    const entry = this.#entries.get(request);
    if (!entry?.isRunning) return;
    entry.isRunning = false;
    entry.isStored = false;
    this.#room.return();
  }

  /**
   * Drops the waiting requests whose askers have given up: they would change the entity behind
   * their backs. `cause`: what the requests have waited for.
   */
  expire(now: number, cause?: unknown): void {
    for (const entry of this.#entries.values()) {
      if (entry.isRunning || entry.givenUpAt > now) continue;
      this.#end(entry, failed('timeout', entry.mayHaveRun ? 'maybe' : 'no', cause));
    }
  }

  /**
   * One of the present requests is to blame for a failure, and only its own attempt can show it.
   */
  suspect(): void {
    for (const entry of this.#entries.values()) entry.isSuspect = true;
  }

  settle(request: OpenRequest, outcome: Outcome): void {
    const entry = this.#entries.get(request);
    if (entry === undefined) return;
    this.#end(entry, outcome);
    if (!isMessage(entry) || outcome.type !== 'failed' || !isRepairable(outcome.reason)) return;
    // The sender repeats the message, so those that wait behind it go back, too.
    for (const each of this.#entries.values()) {
      if (isMessage(each) && !each.isRunning) this.#end(each, { ...outcome, delivered: 'maybe' });
    }
  }

  /** Nobody has seen whether the record holds an event that ran before. */
  settleAll(outcome: Outcome): void {
    const isUnrun = outcome.type === 'failed' && outcome.delivered === 'no';
    const doubted: Outcome = isUnrun ? { ...outcome, delivered: 'maybe' } : outcome;
    for (const each of this.#entries.values()) this.#end(each, each.mayHaveRun ? doubted : outcome);
  }

  #end(entry: Entry, outcome: Outcome): void {
    this.#entries.delete(entry);
    if (!entry.isRunning) this.#room.leave();
    const isInDoubt = outcome.type === 'moved' && entry.mayHaveRun;
    entry.outcome.resolve(isInDoubt ? { ...outcome, mayHaveRun: true } : outcome);
  }
}
