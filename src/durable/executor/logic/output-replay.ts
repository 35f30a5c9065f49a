/**
 * When an entity halts, the outputs of its successful steps are kept. This module gives them to the
 * steps of the restored machine, so that those steps need not be called again.
 */
import { OutputDiscardedError } from '../../../errors/outputs.ts';
import { isLost, isSameCall, type KeptOutput, type StepCall } from '../../record/kept-outputs.ts';

const CAUSES = {
  version: 'it is from another version of the machine',
  repaired: 'a repair has changed the input of the step',
  discarded: 'the retry has asked for another call',
  unwanted: 'the machine no longer waits for that call',
} as const;

export interface OfferedOutput {
  readonly kept: KeptOutput;
  /** Why the step must not use this output. Null if it may. */
  readonly obstacle: 'version' | 'repaired' | 'discarded' | null;
}

export class OutputReplay {
  #offered: readonly OfferedOutput[];
  #discarded: readonly OfferedOutput[] = [];

  constructor(offered: readonly OfferedOutput[]) {
    this.#offered = offered;
  }

  outputFor(call: StepCall): KeptOutput | undefined {
    return this.#offered.find(({ kept, obstacle }) => !obstacle && isSameCall(kept, call))?.kept;
  }

  /** The outputs of the calls in `open`, which are the restored step calls that have not ended. */
  outputsOf(open: readonly StepCall[]): readonly KeptOutput[] {
    return this.#offered.flatMap(({ kept }) => (isAmong(kept, open) ? kept : []));
  }

  /**
   * Called when a step's call has ended with its kept output, or with one that an operator has
   * supplied. The kept output is then no longer offered.
   */
  ended(call: StepCall): void {
    const isOfCall = (kept: KeptOutput) =>
      isSameCall(kept, isLost(kept) ? { ...call, name: kept.name } : call);
    this.#offered = this.#offered.filter(({ kept }) => !isOfCall(kept));
  }

  /**
   * Returns the outputs that must still be kept in the next write. `open` lists the restored step
   * calls that have not ended. An output from another machine version is kept too, even if a
   * migration has renamed its step, so that an operator can pass it to `resolve`.
   */
  store(open: readonly StepCall[]): readonly KeptOutput[] | undefined {
    const stays = ({ kept, obstacle }: OfferedOutput) =>
      obstacle !== 'repaired' && obstacle !== 'discarded' && isAmong(kept, open);
    this.#discarded = this.#offered.filter((each) => !stays(each));
    this.#offered = this.#offered.filter(stays);
    return this.#offered.length > 0 ? this.#offered.map(({ kept }) => kept) : undefined;
  }

  /**
   * Called after a write. Returns a warning for each kept output that the write has discarded
   * without using it.
   */
  stored(): readonly Error[] {
    // The loss of an output was reported when its marker was kept.
    return this.#discarded
      .filter(({ kept }) => !isLost(kept))
      .map(({ kept, obstacle }) => new OutputDiscardedError(kept, CAUSES[obstacle ?? 'unwanted']));
  }
}

/** It ignores the step's path and name, which a migration may have changed. */
function isAmong(kept: KeptOutput, calls: readonly StepCall[]): boolean {
  return calls.some(({ key, attempt }) => key === kept.key && attempt === kept.attempt);
}
