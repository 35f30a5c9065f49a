/** Turns the findings about limits into the problems that the console shows. */
import { type LimitFinding, limitWording } from '../../operations/diagnosis/limit-findings.ts';
import type { LimitRow, Problem } from '../protocol/views.ts';
import { audienceOf, shown } from './sentences.ts';

export function limitProblem(finding: LimitFinding<LimitRow>, now: number): Problem {
  const kind = finding.type === 'unknown_limits' ? 'mute' : 'paused';
  const words = shown(limitWording(finding, now, audienceOf()));
  return { kind, ...words, since: null, place: { view: 'limits' } };
}
