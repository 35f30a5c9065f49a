/** Paused limits. Their steps wait without an error, so nothing else would report them. */
import type { LimitRow, Problem } from '../protocol/views.ts';
import { several } from './sentences.ts';

export function pausesOf(limits: readonly LimitRow[]): readonly Problem[] {
  return limits.flatMap(({ name, kinds, queued, paused }): readonly Problem[] => {
    if (paused === null) return [];
    const title = `The limit ${name} is paused${paused.by === null ? '' : ` by ${paused.by}`}`;
    const waiting = `${several(queued, 'step')} ${queued === 1 ? 'waits' : 'wait'}`;
    const end = paused.until === null ? 'it is resumed' : 'the pause ends';
    const detail = `${waiting} until ${end}. It applies to ${kinds.join(', ')}`;
    return [{ kind: 'paused', title, detail, since: null, place: { view: 'limits' } }];
  });
}
