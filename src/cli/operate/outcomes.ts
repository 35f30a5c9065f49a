/** Reports what has become of the entities that a command has resumed, as the console does. */
import { type Observer, settledFateOf, settledFatesOf } from '../../operations/aftermath.ts';
import { handleOf } from '../../operations/handles.ts';
import { countFates, type FateCounts, fateSentence } from '../../support/fates.ts';
import { systemClock } from '../../system/clock.ts';
import type { Call } from '../call/call.ts';
import { entityIn } from '../call/targets.ts';
import { viewOf } from './interventions.ts';

function observerOf({ guest }: Call): Observer {
  return { clock: systemClock, handleOf: (kind) => handleOf(guest, kind) };
}

/** `keys` are by kind. */
export async function fatesAfter(
  call: Call,
  keys: ReadonlyMap<string, readonly string[]>,
): Promise<FateCounts> {
  const all = [...keys].map(([kind, some]) => settledFatesOf(observerOf(call), kind, some));
  return countFates((await Promise.all(all)).flatMap((fates) => [...fates.values()]));
}

/** Prints `done`, which says what the command has done to its ENTITY, and then the outcome. */
export async function sayOutcome(call: Call, done: string, facts: object): Promise<void> {
  const { kind, key } = entityIn(call.target);
  const outcome = await settledFateOf(observerOf(call), kind, key);
  const halted = (outcome === 'haltedAgain' && (await viewOf(call))?.halted) || undefined;
  const sentence = halted ? `It has halted again: ${halted}` : fateSentence(outcome);
  call.printer.say([done, sentence], { ...facts, outcome, ...(halted && { halted }) });
}
