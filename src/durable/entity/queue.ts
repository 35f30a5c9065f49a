/**
 * The step "order": all that is asked of one entity, in the order in which it came. An entry leaves
 * the queue only when the store has its result, so no failure can change the order.
 */
import type { EventObject } from 'xstate';
import type { Delivered } from '../../errors/actors.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Work } from '../../ports.ts';
import { BriefMap } from '../containers/brief-map.ts';
import type { Reply } from '../executor/asks.ts';
import type { Execution, Refusal } from '../executor/execution.ts';
import type { InboxRow } from '../store/entity-store.ts';
import type { Expectation } from './expectation.ts';
import { failed, type Outcome } from './outcome.ts';

/** An ask or a send of a program. */
export interface EventRequest {
  readonly type: 'event';
  readonly event: EventObject;
  /** The same when the request is repeated. */
  readonly id: string;
  /**
   * Equal to `id`, unless that is a `once`: a refusal holds for this call, and not for the next.
   */
  readonly callId: string;
  /** A hash of an event with `once`: another event with its id is refused. */
  readonly print: string | null;
  /** The sender only waits until the event is stored: the event gets no `replyTo`. */
  readonly isSent: boolean;
  /** The event never reaches the machine: its `input` is that of a new entity. */
  readonly isCreation: boolean;
  readonly from: NodeId;
  /** Who has caused the event, for the history. */
  readonly by?: string | undefined;
  /** Of an ask from the web, whose machine gets `by`, too. A finished entity refuses it. */
  readonly expect?: Expectation | undefined;
  readonly timeoutMs: number;
  /** Milliseconds since 1970. The asker does not repeat the request after this time. */
  readonly until: number;
  /** Questions whose answers the asker has got. */
  readonly acknowledged: readonly string[];
}

/** See `repair.ts`. */
export interface Repair {
  /** Objects are merged into those of the context. Any other value replaces the present one. */
  readonly changes: Readonly<Record<string, unknown>>;
  /** The same for the inputs of unfinished invocations, by their names in the plan. */
  readonly inputs: Readonly<Record<string, unknown>>;
  /** The names of the invocations that get a new key. */
  readonly newKeys: readonly string[];
  /** Of the plan that the person has seen. Null asks for that plan, and changes nothing. */
  readonly stamp: string | null;
  /** The plan shows the values of secret fields, too. */
  readonly reveals?: boolean;
  readonly by: string | null;
}

/** What a program or a person tells an entity beside its events. */
export type Order =
  | { readonly type: 'forget' }
  /** The answer says whether the retry had an effect. */
  | {
      readonly type: 'retry';
      /** Running invocations are aborted and started again. */
      readonly restarts?: boolean;
      /** Steps get all their retries again, under the same idempotency key. */
      readonly resetsAttempts?: boolean;
      readonly repair?: Repair;
    };

export type Request =
  | EventRequest
  /** `id`: null from a release that gives none. */
  | (Order & { readonly id: string | null })
  /** A message of another entity. */
  | { readonly type: 'row'; readonly row: InboxRow }
  /** Stands for the rows of the inbox, until they are read. */
  | { readonly type: 'inbox' }
  /** An actor outside has answered a question that the entity had passed on. */
  | { readonly type: 'answer'; readonly id: string; readonly reply: Reply };

/** The program that waits for the outcome of a request. */
export interface Caller {
  /** By `clock.now`: the caller waits no longer. */
  readonly givenUpAt: number;
  /** The caller has sent the request before, so it may have run. */
  readonly isRepeated: boolean;
  /** Of a request that belongs to a trace. */
  readonly work: Work | undefined;
  settle(outcome: Outcome): void;
  /** Says what the request waits for, in case that the caller gives up. */
  notify(delivered: Delivered, cause: unknown): void;
}

export class Entry {
  readonly request: Request;
  /** Null for the entity's own entries, and once the caller has its outcome. */
  caller: Caller | null;
  /** See `Caller`. */
  readonly isRepeated: boolean;
  /** Counts the entries of the queue. */
  readonly order: number;
  /** Whether the store has the event. */
  delivered: Delivered = 'no';
  /** The entry has spoiled an execution, and does not run again on the same record. */
  refusal: Refusal | null = null;
  /** The entry or the entity's own work has made a write fail, so each gets a write of its own. */
  isSuspect = false;
  /** The entity's own work was stored first, for an entry that runs alone. */
  hasWaited = false;
  /** Of a `retry`: the entity is trying. */
  hasBegun = false;
  /** Of a `retry` with `resetsAttempts`: the execution whose steps have their retries again. */
  resetIn: Execution | null = null;
  isNotified = false;

  constructor(request: Request, caller: Caller | null, order: number) {
    this.request = request;
    this.caller = caller;
    this.isRepeated = caller?.isRepeated ?? false;
    this.order = order;
  }

  settle(outcome: Outcome): void {
    const { caller, delivered } = this;
    this.caller = null;
    if (delivered === 'no' || outcome.type === 'answer') caller?.settle(outcome);
    else if (outcome.type === 'moved') caller?.settle({ type: 'moved', mayHaveRun: true });
    else caller?.settle(outcome.delivered === 'no' ? { ...outcome, delivered } : outcome);
  }
}

const INBOX: Request = { type: 'inbox' };

export class Queue {
  /** So many of the first entries are in the write under way. */
  inFlight = 0;
  /** An entity begins with a look at its inbox. */
  #entries: Entry[] = [new Entry(INBOX, null, 0)];
  /** Requests whose events are stored, until the machine answers. By the id of the question. */
  #open = new BriefMap<string, Entry[]>();
  /** An entry stands for the inbox, and its read has not begun. */
  #expectsRows = true;
  #last = 0;

  /** The first entry is at 0. */
  at(place: number): Entry | undefined {
    return this.#entries[place];
  }

  /** The `order` of the newest entry. */
  get last(): number {
    return this.#last;
  }

  get hasCallers(): boolean {
    return this.#open.size > 0 || this.#entries.some(({ caller }) => caller !== null);
  }

  /** Whether messages wait behind the write under way. */
  get hasRows(): boolean {
    return this.#entries.some((entry, place) => place >= this.inFlight && isMail(entry));
  }

  /** A `retry` has begun, and hears itself if the work fails again. */
  get isRetrying(): boolean {
    return this.#entries.find((entry) => !isMail(entry))?.hasBegun ?? false;
  }

  /** Of the `retry` that has begun. */
  get repair(): Repair | undefined {
    const first = this.#entries.find((entry) => !isMail(entry));
    return first?.hasBegun ? repairOf(first) : undefined;
  }

  add(request: Request, caller: Caller | null): void {
    this.#last += 1;
    this.#entries.push(new Entry(request, caller, this.#last));
  }

  /** Removes the first entries, and returns them. */
  take(count: number): readonly Entry[] {
    this.inFlight = 0;
    return this.#entries.splice(0, count);
  }

  /** The write under way has failed. `isInDoubt`: the store may have it all the same. */
  abort(isInDoubt: boolean): void {
    for (const entry of isInDoubt ? this.#entries.slice(0, this.inFlight) : []) {
      if (entry.delivered === 'no') entry.delivered = 'maybe';
    }
    this.inFlight = 0;
  }

  // ---- the inbox --------------------------------------------------------------------------------

  /** Rows have come. They take their place behind all that is here by now. */
  expectRows(): void {
    if (!this.#expectsRows) this.add(INBOX, null);
    this.#expectsRows = true;
  }

  /** Whether the next read is for the inbox. Rows that come from now on need another one. */
  beginsWithInbox(): boolean {
    const isNext = this.#entries[0]?.request.type === 'inbox';
    if (isNext) this.#expectsRows = false;
    return isNext;
  }

  /** Puts the rows in the place of the first entry, which has stood for them. */
  putRows(rows: readonly InboxRow[], hasMore: boolean): void {
    const entries = rows.map((row) => new Entry({ type: 'row', row }, null, 0));
    this.#entries.splice(0, 1, ...entries);
    if (hasMore) this.expectRows();
  }

  /** The rows stay in the inbox. With `isFirst` they are read again before all else. */
  dropRows(isFirst: boolean): void {
    this.#entries = this.#entries.filter((entry) => !isMail(entry));
    if (isFirst) this.#entries.unshift(new Entry(INBOX, null, 0));
    this.#expectsRows = isFirst;
  }

  // ---- questions that wait for the machine ------------------------------------------------------

  /** The event of the entry is stored. */
  wait(id: string, entry: Entry): void {
    entry.delivered = 'yes';
    entry.isNotified = false;
    const others = this.#open.get(id);
    if (others) others.push(entry);
    else this.#open.set(id, [entry]);
  }

  answer(id: string, outcome: Outcome): void {
    const entries = this.#open.get(id);
    if (entries === undefined) return;
    this.#open.delete(id);
    for (const entry of entries) entry.settle(outcome);
  }

  settleOpen(outcome: Outcome): void {
    for (const entry of this.#takeOpen()) entry.settle(outcome);
  }

  /** The store has another record. Its rows, answers and refusals may be other ones, too. */
  outdate(): void {
    for (const entry of this.#entries) {
      entry.refusal = null;
      // A repair is meant for one record.
      if (repairOf(entry)) entry.hasBegun = false;
    }
    this.#entries = [...this.#takeOpen(), ...this.#entries];
    this.dropRows(true);
  }

  #takeOpen(): readonly Entry[] {
    const entries = this.#open.values().flat();
    this.#open = new BriefMap();
    return entries;
  }

  // ---- ends without a write ---------------------------------------------------------------------

  /** Ends the requests of programs that wait, and returns them. The entity's own entries stay. */
  refuse(outcome: Outcome): readonly Entry[] {
    const refused = this.#entries.filter(({ caller }) => caller !== null);
    this.#entries = this.#entries.filter(({ caller }) => caller === null);
    for (const entry of refused) entry.settle(outcome);
    return refused;
  }

  /** Ends the requests at the head whose callers have given up, so that they do not run. */
  dropAbandoned(now: number, cause: unknown): void {
    for (let first = this.at(0); first && isGivenUp(first, now); first = this.at(0)) {
      this.take(1);
      first.settle(failed('timeout', 'no', cause));
    }
  }

  /** Ends all requests. */
  close(outcome: Outcome): void {
    this.abort(true);
    this.settleOpen(outcome);
    this.refuse(outcome);
  }

  /** Ends the requests whose callers have given up. `cause`: what the others wait for, if known. */
  expire(now: number, cause: unknown): void {
    const isKept = (entry: Entry) => {
      if (!isGivenUp(entry, now)) return true;
      entry.settle(failed('timeout', 'no', typeof cause === 'string' ? new Error(cause) : cause));
      return false;
    };
    this.#entries = this.#entries.filter((entry, place) => place < this.inFlight || isKept(entry));
    for (const entries of this.#open.values()) {
      const request = entries[0]?.request;
      const kept = entries.filter(isKept);
      if (kept.length === entries.length || request?.type !== 'event') continue;
      if (kept.length > 0) this.#open.set(request.id, kept);
      else this.#open.delete(request.id);
    }
    if (cause === undefined) return;
    for (const entry of this.#entries) {
      if (!entry.isNotified) entry.caller?.notify('maybe', cause);
      entry.isNotified = true;
    }
  }
}

export function repairOf({ request }: Entry): Repair | undefined {
  return request.type === 'retry' ? request.repair : undefined;
}

/**
 * The date of a message, which runs before the delays that were due only later: a payment that came
 * in time wins against its deadline, although no node ran then. Other entries wait for all of them.
 */
export function storedAt(entry: Entry | undefined): number | undefined {
  return entry?.request.type === 'row' ? entry.request.row.at : undefined;
}

function isMail({ request: { type } }: Entry): boolean {
  return type === 'row' || type === 'inbox';
}

/** Its request would change the entity behind the back of its caller. */
export function isGivenUp({ caller }: Entry, now: number): boolean {
  return caller !== null && caller.givenUpAt <= now;
}
