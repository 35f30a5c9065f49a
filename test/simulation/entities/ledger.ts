/**
 * Checks rules E1 to E5, by comparing the events sent to entities with the log (`Diary`) that each
 * entity keeps in its context. Each event has a number that is unique in the whole run.
 */
import { EntityError, type EntityErrorReason } from '../../../src/errors/durable.ts';
import type { Diary, Take } from './post.ts';

/** What the replies of an entity have guaranteed so far. */
interface Promised {
  /** Numbers of the acknowledged events. */
  readonly numbers: ReadonlySet<number>;
  /** A lower bound on the events processed. A reply may count unacknowledged ones. */
  readonly count: number;
}

export interface Asked {
  readonly number: number;
  readonly key: string;
  readonly wish: Take['wish'];
  readonly atMs: number;
  /** The sending process. Its events for one entity are ordered. */
  readonly asker: object;
  /** What was guaranteed before this event was sent. */
  readonly promised: Promised;
}

/** The failures to expect when nodes, links or the store are unavailable. */
const EXCUSABLE: readonly EntityErrorReason[] = ['timeout', 'cancelled', 'stopped', 'not_served'];

/** How late a delay may fire when there are no faults. */
const LATE_MS = 500;

/** The longest time from a request to the end of its delay. */
const LONGEST_MS = 45_000;

export interface LedgerHost {
  now(): number;
  broken(rule: string, what: string): void;
  /** The largest wall clock skew between the nodes so far. */
  datesApartMs(): number;
  /** Whether there was no fault at all in this interval. */
  wasCalm(fromMs: number, toMs: number): boolean;
}

export class Ledger {
  readonly #host: LedgerHost;
  readonly #asked: Asked[] = [];
  readonly #acknowledged = new Map<string, Set<number>>();
  /** The highest count in an answer of each entity. */
  readonly #counts = new Map<string, number>();
  /** For each event whose ask has failed: whether every attempt was reported as not delivered. */
  readonly #refused = new Map<number, boolean>();
  /** Idempotency keys of effects, by the numbers of their events. */
  readonly #effects = new Map<number, unknown>();
  readonly #jobs = new Map<number, unknown>();
  /** A description of the work that each idempotency key belongs to. */
  readonly #works = new Map<unknown, string>();

  constructor(host: LedgerHost) {
    this.#host = host;
  }

  get count(): number {
    return this.#asked.length;
  }

  acknowledged(key: string): Promised {
    const numbers = new Set(this.#acknowledged.get(key));
    return { numbers, count: Math.max(numbers.size, this.#counts.get(key) ?? 0) };
  }

  ask(key: string, wish: Take['wish'], asker: object): Asked {
    const number = this.#asked.length + 1;
    const atMs = this.#host.now();
    const asked = { number, key, wish, atMs, asker, promised: this.acknowledged(key) };
    this.#asked.push(asked);
    return asked;
  }

  /** `count`: how many events the entity has processed. A retried event may get an old reply. */
  answered({ number, key, promised }: Asked, count: number, isNew: boolean): void {
    const known = this.#acknowledged.get(key) ?? new Set();
    this.#acknowledged.set(key, known.add(number));
    this.#counts.set(key, Math.max(count, this.#counts.get(key) ?? 0));
    if (count > promised.count || !isNew) return;
    this.#host.broken('E2', `${key} has answered ${number} as event ${count} of ${promised.count}`);
  }

  failed({ number, key }: Asked, error: unknown): void {
    if (!this.#isExcusable(error)) {
      return this.#host.broken('E1', `${key} refuses ${number}: ${String(error)}`);
    }
    this.#refused.set(number, error.delivered === 'no' && this.#refused.get(number) !== false);
  }

  creationFailed(key: string, error: unknown): void {
    if (!this.#isExcusable(error))
      this.#host.broken('E1', `${key} is not created: ${String(error)}`);
  }

  /**
   * Whether faults can explain the error. That includes `crashed`, because a caller cannot
   * distinguish the loss of three owner nodes in a row from an event that crashes them.
   */
  #isExcusable(error: unknown): error is EntityError {
    if (!(error instanceof EntityError)) return false;
    const nowMs = this.#host.now();
    if (error.reason === 'crashed') return !this.#host.wasCalm(nowMs, nowMs);
    return EXCUSABLE.includes(error.reason);
  }

  acted(entity: string, number: number, key: unknown): void {
    this.#begun(this.#effects, `${entity} acts on`, number, key);
  }

  worked(number: number, key: unknown): void {
    this.#begun(this.#jobs, 'a promise works on', number, key);
  }

  /**
   * E4: an action or invocation has the same idempotency key in each attempt, and no other work has
   * that key.
   */
  #begun(all: Map<number, unknown>, what: string, number: number, key: unknown): void {
    const work = `${what} ${number}`;
    const known = all.get(number) ?? key;
    const other = this.#works.get(key) ?? work;
    all.set(number, key);
    this.#works.set(key, work);
    if (typeof key !== 'string' || key !== known) {
      this.#host.broken('E4', `${work} as ${known}, and then as ${key}`);
    }
    if (other !== work) this.#host.broken('E4', `${work} with the key of: ${other}`);
  }

  /** E2: a read is not older than what was acknowledged before it began. */
  read(key: string, promised: Promised, diary: Diary | undefined): void {
    const took = new Set(diary?.took);
    const missing = [...promised.numbers].filter((number) => !took.has(number));
    if (missing.length > 0) this.#host.broken('E2', `${key} shows a state without ${missing}`);
    else if (took.size < promised.count) {
      this.#host.broken(
        'E2',
        `${key} shows ${took.size} events, and has told of ${promised.count}`,
      );
    }
  }

  /** Call this when all faults have ended and all work has finished. */
  audit(diaries: ReadonlyMap<string, Diary>, nextOf: (key: string) => string): void {
    for (const [key, diary] of diaries) {
      this.#events(key, diary);
      this.#delays(key, diary);
      this.#work(key, diary);
      const arrived = diaries.get(nextOf(key))?.parcels[key] ?? [];
      this.#same('E5', `messages of ${key}`, arrived, upTo(diary.sent));
      this.#same('E5', `messages inside of ${key}`, diary.heard, [0, ...diary.took]);
    }
  }

  /**
   * E1: no event runs twice. Acknowledged events have run, in the order of their sender, and events
   * reported as not delivered have not.
   */
  #events(key: string, { took }: Diary): void {
    const places = new Map(took.map((number, place) => [number, place]));
    if (places.size < took.length) this.#host.broken('E1', `${key} runs an event twice: ${took}`);
    const last = new Map<object, number>();
    for (const { number, key: to, asker } of this.#asked) {
      if (to !== key) continue;
      const place = places.get(number);
      const isPromised = this.#acknowledged.get(key)?.has(number) === true;
      if (place === undefined) {
        if (isPromised) this.#host.broken('E1', `${key} has lost ${number}`);
        continue;
      }
      if (this.#refused.get(number) && !isPromised) {
        this.#host.broken('E1', `${key} has run ${number}, which was said not to have been`);
      }
      if (!isPromised) continue;
      const before = last.get(asker) ?? -1;
      if (place < before) this.#host.broken('E1', `${key} has changed the order of ${number}`);
      last.set(asker, place);
    }
  }

  /** E3: each delay fires exactly once and never early. It fires late only if there was a fault. */
  #delays(key: string, { took, rang }: Diary): void {
    const datesApartMs = this.#host.datesApartMs();
    // A delay fires by the wall clock of the node that owns the entity at that time.
    const overMs = this.#host.now() - LONGEST_MS - datesApartMs;
    const numbers = rang.map(([number]) => number);
    const wanted = this.#asked
      .filter(({ number, wish }) => wish === 'ring' && took.includes(number))
      .filter(({ number, atMs }) => atMs < overMs || numbers.includes(number))
      .map(({ number }) => number);
    this.#same('E3', `delays of ${key}`, sorted(numbers), sorted(wanted));
    for (const [number, dueMs, atMs] of rang) {
      const lateMs = atMs - dueMs;
      const isEarly = lateMs < -1 - datesApartMs;
      const isLate = lateMs > LATE_MS + datesApartMs && this.#host.wasCalm(dueMs, atMs);
      if (isEarly || isLate) this.#host.broken('E3', `${key} rings ${number} ${lateMs} ms late`);
    }
  }

  /**
   * E4: actions have run for exactly the stored events. No invocation ends twice or with another's
   * result, and the last one has ended.
   */
  #work(key: string, { took, job, done }: Diary): void {
    const idle = took.filter((number) => !this.#effects.has(number));
    if (idle.length > 0) this.#host.broken('E4', `${key} has never acted on ${idle}`);
    const known = new Set(took);
    for (const { number, key: to } of this.#asked) {
      if (to !== key || known.has(number) || !this.#effects.has(number)) continue;
      this.#host.broken('E4', `${key} has acted on ${number}, and knows nothing of it`);
    }
    for (const [number, result] of done) {
      if (number !== result) this.#host.broken('E4', `${key} takes ${result} for ${number}`);
    }
    const ended = done.map(([number]) => number);
    if (new Set(ended).size < ended.length) this.#host.broken('E4', `${key} ends ${ended}`);
    const isOpen = job.number > 0 && !ended.includes(job.number);
    if (isOpen) this.#host.broken('E4', `${key} has never ended the work of ${job.number}`);
  }

  #same(rule: string, what: string, are: readonly number[], wanted: readonly number[]): void {
    if (are.join() !== wanted.join()) this.#host.broken(rule, `${what}: ${are}; not ${wanted}`);
  }
}

function sorted(numbers: readonly number[]): readonly number[] {
  return [...numbers].sort((a, b) => a - b);
}

function upTo(last: number): readonly number[] {
  return Array.from({ length: last }, (_, at) => at + 1);
}
