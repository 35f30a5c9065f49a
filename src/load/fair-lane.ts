/**
 * The order of the work in one lane of the line. Its senders take turns of equal time, so that the
 * burst of one does not starve the others. All delays together count as one sender.
 *
 * - The tasks of one sender keep their order.
 * - A delay and the messages for its machine keep their order. Otherwise a deadline could beat a
 *   punctual payment, or a late payment its deadline.
 * - A delay also waits for the earlier messages that may be for any machine. While it waits only
 *   for those, it holds back no message, because one burst would otherwise stop all senders.
 * - A task without a sender or a subject waits for the earlier tasks of all senders.
 *
 * The oldest task never has to wait for another one, so some task can always run.
 */
import { LINE } from '../limits/line.ts';
import { Fifo } from '../support/fifo.ts';

/** Identifies a machine: an actor by its number, and a room or an entity by its key. */
export type Subject = string | number | typeof ANY_MACHINE;

/** The subject of a reply or a topic's message, which any machine may be waiting for. */
export const ANY_MACHINE = Symbol('any machine');

export interface Origin {
  /** The node of a message, the name of a kind, or a server. A delay has none. */
  readonly sender?: object | string | undefined;
  readonly subject?: Subject | undefined;
}

interface Entry<T> extends Origin {
  readonly task: T;
  readonly serial: number;
  /** For a delay: whether an older entry is left for its machine. */
  isBehindOwn?: boolean;
  /** For a delay: whether an older entry is left that may be for any machine. */
  isBehindAny?: boolean;
}

interface Sender<T> {
  readonly key: unknown;
  readonly entries: Fifo<Entry<T>>;
  /** What is left of its turn. A long task makes it negative, so that further turns are skipped. */
  creditMs: number;
}

/** What waits for one machine. */
interface Machine<T> {
  readonly entries: Set<Entry<T>>;
  readonly delays: Fifo<Entry<T>>;
}

const DELAYS = Symbol('delays');
const LAST = Symbol('tasks that wait for all others');

export class FairLane<T> {
  length = 0;
  /** Whether a delay has waited for the last task, whose promises must settle before it runs. */
  needsPause = false;
  readonly #first = new Fifo<T>();
  readonly #senders = new Map<unknown, Sender<T>>();
  /** The senders that have entries. The first one has the turn. */
  readonly #turns = new Fifo<Sender<T>>();
  readonly #machines = new Map<Subject, Machine<T>>();
  readonly #forAny = new Set<Entry<T>>();
  /** The delays that are younger than one of `#forAny`. */
  readonly #behindAny = new Fifo<Entry<T>>();
  #running: Sender<T> | undefined;
  #serial = 0;

  push(task: T, { sender, subject }: Origin = {}): void {
    this.length += 1;
    this.#serial += 1;
    const entry: Entry<T> = { task, serial: this.#serial, sender, subject };
    if (sender || subject === undefined) this.#enter(sender ?? LAST, entry);
    if (subject === undefined) return;
    if (subject === ANY_MACHINE) return void this.#forAny.add(entry);
    const machine = this.#machines.getOrInsertComputed(subject, newMachine<T>);
    machine.entries.add(entry);
    if (sender) return;
    machine.delays.push(entry);
    entry.isBehindOwn = machine.entries.size > 1;
    entry.isBehindAny = this.#forAny.size > 0;
    if (entry.isBehindAny) this.#behindAny.push(entry);
    this.#enterIfReady(entry);
  }

  /** Adds a task that runs before all those that `push` has added. */
  pushFirst(task: T): void {
    this.length += 1;
    this.#first.push(task);
  }

  shift(): T | undefined {
    this.#running = undefined;
    this.needsPause = false;
    if (this.length === 0) return undefined;
    this.length -= 1;
    if (this.#first.length > 0) return this.#first.shift();
    for (let sender = this.#turns.first; sender; sender = this.#turns.first) {
      const entry = sender.entries.first;
      if (entry && sender.creditMs > 0 && !this.#mustWait(entry)) return this.#take(sender, entry);
      if (sender.creditMs <= 0) sender.creditMs += LINE.turnMs;
      this.#turns.shift();
      this.#turns.push(sender);
    }
    return undefined;
  }

  hasOthersThan(sender: Origin['sender']): boolean {
    return this.#senders.size > Number(this.#senders.has(sender));
  }

  /** Charges the sender of the last task with the time that it has taken. */
  charge(tookMs: number): void {
    if (this.#running) this.#running.creditMs -= tookMs;
  }

  #enter(key: unknown, entry: Entry<T>): void {
    const add = () => {
      const sender = { key, entries: new Fifo<Entry<T>>(), creditMs: LINE.turnMs };
      this.#turns.push(sender);
      return sender;
    };
    this.#senders.getOrInsertComputed(key, add).entries.push(entry);
  }

  #mustWait({ sender, subject, serial }: Entry<T>): boolean {
    const isOlder = (other?: Entry<T>) => other !== undefined && other.serial < serial;
    if (subject === undefined)
      return !sender && this.#senders.values().some(({ entries }) => isOlder(entries.first));
    const delay = this.#machines.get(subject)?.delays.first;
    return (
      delay !== undefined && isOlder(delay) && (!delay.isBehindAny || delay.isBehindOwn === true)
    );
  }

  #take(sender: Sender<T>, entry: Entry<T>): T {
    this.#running = sender;
    sender.entries.shift();
    if (sender.entries.length === 0) {
      this.#turns.shift();
      this.#senders.delete(sender.key);
    }
    if (entry.subject === ANY_MACHINE) this.#leaveAny(entry);
    else if (entry.subject !== undefined) this.#leaveMachine(entry.subject, entry);
    return entry.task;
  }

  #leaveMachine(subject: Subject, entry: Entry<T>): void {
    const { entries, delays } = this.#machines.get(subject) ?? newMachine<T>();
    entries.delete(entry);
    if (delays.first === entry) delays.shift();
    if (entries.size === 0) return void this.#machines.delete(subject);
    const delay = delays.first;
    if (!delay?.isBehindOwn || entries.values().next().value !== delay) return;
    delay.isBehindOwn = false;
    this.#enterIfReady(delay);
  }

  #leaveAny(entry: Entry<T>): void {
    this.#forAny.delete(entry);
    const oldest = this.#forAny.values().next().value?.serial ?? Infinity;
    const waiting = this.#behindAny;
    for (let delay = waiting.first; delay && delay.serial < oldest; delay = waiting.first) {
      waiting.shift();
      this.needsPause = true;
      delay.isBehindAny = false;
      this.#enterIfReady(delay);
    }
  }

  /** A delay joins the turns only when it can run, because it would otherwise block older ones. */
  #enterIfReady(delay: Entry<T>): void {
    if (!delay.isBehindOwn && !delay.isBehindAny) this.#enter(DELAYS, delay);
  }
}

function newMachine<T>(): Machine<T> {
  return { entries: new Set(), delays: new Fifo() };
}
