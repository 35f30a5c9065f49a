/** Gives the outputs that a halt has kept to the steps of one restored machine. */
import { OutputDiscardedError } from '../../../errors/outputs.ts';
import { isSameCall, type KeptOutput, type StepCall } from '../../record/kept-outputs.ts';

const CAUSES = {
  version: 'it is from another version of the machine',
  repaired: 'a repair has changed the input of the step',
  rejected: 'the machine has failed on it, so the step is called again',
  discarded: 'the retry has asked for another call',
  unwanted: 'the machine no longer waits for that call',
} as const;

export interface OfferedOutput {
  readonly kept: KeptOutput;
  /** Why the step must not take it; null if it may. */
  readonly obstacle: 'version' | 'repaired' | 'rejected' | 'discarded' | null;
}

export class OutputReplay {
  /** The output of a repeatable step that the machine is taking, or has failed on. */
  taking: KeptOutput | null = null;
  /** The latest such output since the last write, which may make the record unstorable. */
  lastTaken: KeptOutput | null = null;
  readonly hasUnusable: boolean;
  #offered: readonly OfferedOutput[];
  #discarded: readonly OfferedOutput[] = [];

  constructor(offered: readonly OfferedOutput[]) {
    this.#offered = offered;
    this.hasUnusable = offered.some(({ obstacle }) => obstacle !== null);
  }

  outputFor(call: StepCall): KeptOutput | undefined {
    return this.#offered.find(({ kept, obstacle }) => !obstacle && isSameCall(kept, call))?.kept;
  }

  take(kept: KeptOutput, isRepeatable: boolean): void {
    this.ended(kept);
    if (!isRepeatable) return;
    this.taking = kept;
    this.lastTaken = kept;
  }

  /** The call has ended with an output, which is the kept one or that of an operator. */
  ended(call: StepCall): void {
    this.#offered = this.#offered.filter(({ kept }) => !isSameCall(kept, call));
  }

  /**
   * The outputs for the next envelope, given the restored calls that are still open. An output of
   * another version stays for `resolve`, even if a migration has renamed its step.
   */
  store(open: readonly StepCall[]): readonly KeptOutput[] | undefined {
    const stays = ({ kept, obstacle }: OfferedOutput) =>
      obstacle !== 'repaired' &&
      obstacle !== 'discarded' &&
      open.some(({ key, attempt }) => key === kept.key && attempt === kept.attempt);
    this.#discarded = this.#offered.filter((each) => !stays(each));
    this.#offered = this.#offered.filter(stays);
    return this.#offered.length > 0 ? this.#offered.map(({ kept }) => kept) : undefined;
  }

  /** Called after a write. Returns a warning for each output that it has dropped unused. */
  stored(): readonly Error[] {
    this.lastTaken = null;
    return this.#discarded.map(
      ({ kept, obstacle }) => new OutputDiscardedError(kept, CAUSES[obstacle ?? 'unwanted']),
    );
  }
}
