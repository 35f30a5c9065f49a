/**
 * Tracks the step attempts that were unfinished when their entity halted. They keep running, and
 * their outputs are stored with the halted entity, so that a `retry` need not call the steps again.
 */
import { OutputDiscardedError } from '../../errors/outputs.ts';
import type { AbortCause } from '../../errors/steps.ts';
import { STEPS } from '../../limits/steps.ts';
import type { DetachedAttempt, OpenAttempt } from '../executor/logic/halt-watch.ts';
import { NOTHING_FOREIGN } from '../record/envelope.ts';
import { isLost, type KeptOutput, lostOutput, type StepCall } from '../record/kept-outputs.ts';
import { RecordCodec } from '../record/record-codec.ts';
import type { EntityParts } from './state/entity-parts.ts';

export class LateAttempts {
  /** The outputs that the next write must add to the envelope. */
  unstored: readonly KeptOutput[] = [];
  readonly #parts: EntityParts;
  readonly #attempts: readonly DetachedAttempt[];
  readonly #running: Set<OpenAttempt>;
  #bytes: number;

  constructor(open: readonly OpenAttempt[], parts: EntityParts) {
    const { outputs = [] } = parts.record.readableEnvelope ?? {};
    this.#parts = parts;
    this.#bytes = outputs.reduce((sum, { output }) => sum + output.length, 0);
    this.#running = new Set(open);
    this.#attempts = open.map((attempt) =>
      attempt.detach((call, output) => {
        this.#running.delete(attempt);
        if (output === 'unstorable')
          this.#lose(call, 'a halted entity can keep only plain data of up to 1 MiB');
        else if (output !== 'none') this.#keep(call, output);
        parts.wake();
      }),
    );
  }

  get isOver(): boolean {
    return this.#running.size === 0 && this.unstored.length === 0;
  }

  /** Aborts the attempts that still run. The outputs of the others can still be stored. */
  abort(cause: AbortCause): void {
    for (const attempt of this.#attempts) attempt.abort(cause);
    this.#running.clear();
  }

  /**
   * Aborts all attempts and discards the outputs that are not stored yet, so that the entity's
   * shard can move to another node.
   */
  close(cause: AbortCause): void {
    this.abort(cause);
    for (const attempt of this.#attempts) attempt.close();
    if (cause === 'cancelled') return;
    for (const call of this.unstored)
      if (!isLost(call)) this.#discard(call, 'its node could not store it in time');
  }

  #keep(call: StepCall, output: Uint8Array): void {
    const { host, assignment } = this.#parts;
    if (this.#bytes + output.length > STEPS.maxKeptOutputBytes)
      return this.#lose(call, 'a halted entity can keep at most 4 MiB of outputs');
    this.#bytes += output.length;
    const kept = { ...call, version: assignment.kind.version, at: host.clock.wallNow(), output };
    this.unstored = [...this.unstored, kept];
  }

  /** Keeps a marker instead of the output, so that a plain `retry` does not repeat the call. */
  #lose(call: StepCall, cause: string): void {
    const nothing = new RecordCodec(NOTHING_FOREIGN).write(undefined);
    this.unstored = [...this.unstored, lostOutput(call, this.#parts.host.clock.wallNow(), nothing)];
    this.#discard(call, cause);
  }

  #discard(call: StepCall, cause: string): void {
    this.#parts.host.troubled(this.#parts.record.id, new OutputDiscardedError(call, cause));
  }
}
