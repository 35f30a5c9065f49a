/** Reports what has become of the entities that a command has resumed, as the console does. */
import { ClusterError } from '../../errors.ts';
import { type Observer, settledFateOf, settledFatesOf } from '../../operations/aftermath.ts';
import { FailureTally } from '../../operations/failure-tally.ts';
import { handleOf } from '../../operations/handles.ts';
import {
  countFates,
  type FailureGroup,
  type Fate,
  type FateCounts,
  fateSentence,
} from '../../support/fates.ts';
import { systemClock } from '../../system/clock.ts';
import type { Call } from '../call/call.ts';
import type { Hide } from '../call/secrets.ts';
import { entityIn } from '../call/targets.ts';
import { viewOf } from './interventions.ts';

export interface Outcomes {
  readonly counts: FateCounts;
  /** The causes of those that have halted again. */
  readonly halts: readonly FailureGroup[];
}

export class SomeFailedError extends ClusterError {
  readonly code = 'SOME_FAILED';
  readonly hint: string;

  /** `which` is an entity, or a number of entities. */
  constructor(which: string, hint: string) {
    super(`it has failed for ${which}`);
    this.hint = hint;
  }
}

function observerOf({ guest }: Call): Observer {
  return { clock: systemClock, handleOf: (kind) => handleOf(guest, kind) };
}

/** `keys` are by kind. */
export async function outcomesOf(
  call: Call,
  hide: Hide,
  keys: ReadonlyMap<string, readonly string[]>,
): Promise<Outcomes> {
  const halts = new FailureTally();
  const observer: Observer = {
    ...observerOf(call),
    onHalt: (kind, key, error) => halts.add(kind, key, hide.text(error)),
  };
  const all = await Promise.all(
    [...keys].map(([kind, some]) => settledFatesOf(observer, kind, some)),
  );
  return { counts: countFates(all.flatMap((fates) => [...fates.values()])), halts: halts.groups() };
}

/**
 * Prints `done`, which says what the command has done to its ENTITY, and then the outcome.
 * `ifFailed` is the outcome of a job that has ended as failed.
 */
export async function sayOutcome(
  call: Call,
  done: string,
  facts: object,
  ifFailed: Fate = 'failedAgain',
): Promise<Fate> {
  const { kind, key } = entityIn(call.target);
  const fate = await settledFateOf(observerOf(call), kind, key);
  const outcome = fate === 'failedAgain' ? ifFailed : fate;
  const halted = (outcome === 'haltedAgain' && (await viewOf(call))?.halted) || undefined;
  const sentence = halted ? `It has halted again: ${halted}` : fateSentence(outcome);
  call.printer.say([done, sentence], { ...facts, outcome, ...(halted && { halted }) });
  return outcome;
}
