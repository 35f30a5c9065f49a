/**
 * One statement of an entity at a time. Changes and reads that come meanwhile share the next one.
 */
import type { Clock, Timer } from '../../ports.ts';
import { Deferred } from '../containers/deferred.ts';

export interface StatementsHost {
  readonly clock: Clock;
  /** Writes a record. Rejects unless it is stored. */
  store(): Promise<void>;
  /** Rejects unless the last record is still the present one. */
  confirm(): Promise<void>;
  /** A statement was rejected, and `halt` has to follow. */
  failed(error: unknown): void;
}

export class Statements {
  readonly #host: StatementsHost;
  /** For the reads that the next statement serves, and the present one. */
  #next: Deferred<void> | null = null;
  #present: Deferred<void> | null = null;
  /** Something has changed since the last record. */
  #isDirty = false;
  /** A statement is under way, or planned. */
  #isBusy = false;
  /** It waits for the end of the turn. */
  #isPlanned = false;
  /** Resolves when no statement is left. */
  #resting: Deferred<void> | null = null;
  #isOver = false;
  /** For a record that may wait. */
  #later: Timer = null;

  constructor(host: StatementsHost) {
    this.#host = host;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Stores a record soon. */
  touch(): void {
    this.#isDirty = true;
    this.#plan();
  }

  /** Stores a record after that time, unless another one comes first. */
  touchWithin(ms: number): void {
    if (this.#isDirty || this.#isOver) return;
    this.#later ??= this.#host.clock.setTimeout(() => {
      this.#later = null;
      this.touch();
    }, ms);
  }

  /** Resolves when the store has confirmed or replaced the last record after this call. */
  read(): Promise<void> {
    this.#next ??= new Deferred();
    this.#plan();
    return this.#next.promise;
  }

  /** Resolves with the end of the statement that is under way or planned. Only while `isBusy`. */
  join(): Promise<void> {
    if (this.#isPlanned) return this.read();
    this.#present ??= new Deferred();
    return this.#present.promise;
  }

  /** The planned statement begins now. */
  begin(): void {
    if (!this.#isPlanned) return;
    this.#isPlanned = false;
    void this.#run();
  }

  /** Resolves when no statement is under way or planned. */
  rest(): Promise<void> {
    this.#resting ??= new Deferred();
    return this.#resting.promise;
  }

  /** No further statement begins. */
  halt(reason: unknown): void {
    this.#isOver = true;
    this.#clearLater();
    this.#present?.reject(reason);
    this.#next?.reject(reason);
  }

  #clearLater(): void {
    this.#host.clock.clearTimeout(this.#later);
    this.#later = null;
  }

  #plan(): void {
    if (this.#isBusy || this.#isOver) return;
    this.#isBusy = true;
    this.#isPlanned = true;
    // Further events of this turn share the write.
    this.#host.clock.endOfTurn(() => this.begin());
  }

  async #run(): Promise<void> {
    while (!this.#isOver && (this.#isDirty || this.#next !== null)) {
      this.#present = this.#next;
      this.#next = null;
      const isDirty = this.#isDirty;
      this.#isDirty = false;
      if (isDirty) this.#clearLater();
      try {
        if (isDirty) await this.#host.store();
        else await this.#host.confirm();
      } catch (error) {
        this.#host.failed(error);
      }
      this.#present?.resolve();
    }
    this.#isBusy = false;
    this.#resting?.resolve();
    this.#resting = null;
  }
}
