/** The machine of an entity on this node, which is loaded again after each failure. */
import type { Execution } from '../executor/execution.ts';
import { MachineThrewError } from '../executor/failures.ts';
import { pause } from '../ownership/waits.ts';
import type { Envelope } from '../record/envelope.ts';
import type { EntityHost, EntityPlace } from './entity-host.ts';
import {
  AsleepError,
  ForgottenError,
  isLasting,
  judge,
  MovedError,
  OutdatedError,
} from './failures.ts';
import { launch } from './launch.ts';
import { StoredEntity } from './stored-entity.ts';

/** Before an entity loads again after a failure; doubles with each further failure. */
const RETRY_MS = 25;
const MAX_RETRY_MS = 800;

export interface ActivationHost {
  /** Nothing may run here any more. */
  isOver(): boolean;
  /** No request could be to blame for a failure. */
  isUnasked(): boolean;
  /** Loads the machine again, for what it has to do by itself. */
  wake(): void;
  /** A record of the finished machine is stored. */
  finished(): void;
}

export class Activation {
  readonly record: StoredEntity;
  /** The entity goes on although it has halted. */
  isRetrying = false;
  readonly #place: EntityPlace;
  readonly #node: EntityHost;
  readonly #host: ActivationHost;
  #execution: Execution | null = null;
  #loading: Promise<Envelope | null> | null = null;
  /** The end of one execution, which the next one must not overlap. */
  #ending: Promise<unknown> = Promise.resolve();
  /** Failures since the last stored record. */
  #failures = 0;

  constructor(place: EntityPlace, node: EntityHost, host: ActivationHost) {
    this.record = new StoredEntity(place, node);
    this.#place = place;
    this.#node = node;
    this.#host = host;
  }

  /** Null while the machine is not loaded. */
  get execution(): Execution | null {
    return this.#execution;
  }

  get isLoading(): boolean {
    return this.#loading !== null;
  }

  get hasRunningCode(): boolean {
    return this.#execution?.hasRunningCode ?? false;
  }

  get hasRunningPromise(): boolean {
    return this.#execution?.hasRunningPromise ?? false;
  }

  /** The store has a record of the entity. */
  get exists(): boolean {
    return this.record.envelope !== null;
  }

  get isKeptAwake(): boolean {
    return this.#place.kind.keepAwake.has(this.#place.key);
  }

  /**
   * Null for an entity that does not exist, unless `isWanted` says after the load that it shall
   * begin. `once`: ids whose answers are looked up next.
   */
  async awake(isWanted: () => boolean, once: readonly string[] = []): Promise<Execution | null> {
    while (this.#execution === null) {
      this.#loading ??= this.#load(once).finally(() => {
        this.#loading = null;
      });
      const envelope = await this.#loading;
      if (this.#host.isOver()) throw new MovedError();
      if (this.#execution) break;
      if (envelope === null && !isWanted()) return null;
      this.#execution = this.#launch(envelope);
    }
    return this.#execution;
  }

  async #load(once: readonly string[]): Promise<Envelope | null> {
    await this.#ending;
    if (this.#failures > 0) await this.#pause();
    try {
      const envelope = await this.record.load(once);
      if (!this.#isForgotten(envelope)) return envelope;
      await this.record.remove();
      return null;
    } catch (error) {
      this.#failures += 1;
      this.#tellHalted(error);
      throw error;
    }
  }

  readonly #stored = () => {
    this.#failures = 0;
    // An event may have begun a singleton that could not begin before.
    if (this.isKeptAwake) this.#node.resumed(this.#place);
    if (this.record.envelope?.isOver) this.#host.finished();
  };

  #launch(envelope: Envelope | null): Execution {
    // A failure ends the execution, and so the deliveries: the next execution goes on with them.
    const confirm = async () => {
      if (this.#execution === null) throw new OutdatedError();
      await this.#execution.read();
    };
    const deliveries = this.#node.deliveries(confirm);
    try {
      return launch(this.#place, this.#node, envelope, {
        ...{ deliveries, isRetrying: this.isRetrying },
        store: (written) => this.record.save(written, this.#stored),
        confirm: () => this.record.confirm(),
        ended: (reason) => {
          deliveries.stop();
          this.#ended(reason);
        },
      });
    } catch (error) {
      deliveries.stop();
      this.#tellHalted(error);
      throw error;
    }
  }

  /** Work at its due time is done by then: what is left is to forget the finished entity. */
  #isForgotten(envelope: Envelope | null): boolean {
    if (!envelope?.isOver || envelope.due === null || this.isKeptAwake) return false;
    return envelope.due >= envelope.since && envelope.due <= this.#node.clock.wallNow();
  }

  /** Closes the execution, and does something before the next one loads. */
  end(reason: Error, then: () => Promise<void> = async () => {}): Promise<void> {
    const before = Promise.allSettled([this.#ending, this.#loading]);
    const ended = before.then(async () => {
      await this.#execution?.close(reason);
      await then();
    });
    this.#ending = ended.catch(() => {});
    return ended;
  }

  /** The execution is over; the entity goes on from its record. */
  #ended(reason: unknown): void {
    this.#execution = null;
    const isPlanned = reason instanceof ForgottenError || reason instanceof AsleepError;
    if (this.#host.isOver() || isPlanned || reason instanceof MovedError) return;
    const isOwnWork = reason instanceof MachineThrewError && reason.question === null;
    const isUnasked = this.#host.isUnasked() && isLasting(reason);
    const isStuck = (isOwnWork || isUnasked) && (this.exists || this.isKeptAwake);
    if (isStuck) this.#halt(isOwnWork ? reason.cause : reason);
    else {
      if (!(reason instanceof MachineThrewError)) this.#failures += 1;
      // A delay, a promise or a message has no next event that would load the entity.
      if (this.exists || this.isKeptAwake) void this.#host.wake();
    }
  }

  /**
   * What has failed would fail again: the last good record stays, and says why. A singleton that
   * cannot begin has none, and tries again with `retry`, an event, or on its next node.
   */
  #halt(error: unknown): void {
    this.#node.halted(this.#place, error);
    const text = error instanceof Error ? error.message : String(error);
    // Without a reply, the next load tries the work again, and halts the entity if it fails again.
    this.#ending = this.record.halt(text).catch(() => void this.#host.wake());
  }

  #tellHalted(error: unknown): void {
    const outcome = judge(error, { question: null, isAlone: true, exists: this.exists });
    const isUnreadable =
      typeof outcome === 'object' && Reflect.get(outcome, 'reason') === 'unreadable';
    if (isUnreadable) this.#node.halted(this.#place, error);
    // The `input` of a singleton has thrown, and no asker hears of that.
    else if (error instanceof MachineThrewError && this.isKeptAwake) {
      this.#node.halted(this.#place, error.cause);
    }
  }

  #pause(): Promise<void> {
    const ms = Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** (this.#failures - 1));
    return pause(this.#node.clock, ms);
  }
}
