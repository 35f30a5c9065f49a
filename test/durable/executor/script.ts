/** Random scripts for the machines of the tests. */
import { type EffectRecorder, type Entry, tick } from './effect-recorder.ts';

export type Step =
  | { readonly type: 'send'; readonly event: string }
  | { readonly type: 'wait'; readonly ms: number }
  | { readonly type: 'job'; readonly isGood: boolean }
  | { readonly type: 'speak' };

/** Repeatable random numbers from 0 to below `limit`. */
export function dice(seed: number): (limit: number) => number {
  let state = seed;
  return (limit) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
}

export function script(entry: Entry, seed: number, length: number): readonly Step[] {
  const roll = dice(seed);
  const kinds: readonly Step['type'][] = [
    ...(['send', 'send', 'send', 'wait', 'wait'] as const),
    ...(entry.hasJobs ? (['job', 'job'] as const) : []),
    ...(entry.sources ? (['speak', 'speak'] as const) : []),
  ];
  return Array.from({ length }, (): Step => {
    const type = kinds[roll(kinds.length)] ?? 'send';
    if (type === 'send') return { type, event: entry.events[roll(entry.events.length)] ?? '' };
    if (type === 'wait') return { type, ms: 1 + roll(130) };
    return type === 'job' ? { type, isGood: roll(3) > 0 } : { type };
  });
}

/** Performs a step of a script, unless it is a `send`, which the caller performs. */
export async function play(step: Step, entry: Entry, world: EffectRecorder): Promise<void> {
  if (step.type === 'wait') await world.clock.advance(step.ms);
  if (step.type === 'job') world.settleJob(step.isGood);
  if (step.type === 'speak') world.speak(entry.sources === 'values' ? undefined : entry.sources);
  await tick();
}
