/** The console's wording of the findings in limits. */
import type { LimitFinding } from '../../operations/diagnosis/limit-findings.ts';
import type { LimitRow, Problem } from '../protocol/views.ts';
import { several } from './sentences.ts';

export function limitProblem(finding: LimitFinding<LimitRow>): Problem {
  const rest = { since: null, place: { view: 'limits' } } as const;
  switch (finding.type) {
    case 'unknown_limits': {
      const detail = 'A kind does not answer, so paused limits may be hidden';
      return { kind: 'mute', title: 'The limits cannot be read', detail, ...rest };
    }
    case 'paused': {
      const { name, kinds, queued, paused } = finding.limit;
      const title = `The limit ${name} is paused${paused?.by ? ` by ${paused.by}` : ''}`;
      const waiting = `${several(queued, 'step')} ${queued === 1 ? 'waits' : 'wait'}`;
      const end = paused?.until ? 'the pause ends' : 'it is resumed';
      const detail = `${waiting} until ${end}. It applies to ${kinds.join(', ')}`;
      return { kind: 'paused', title, detail, ...rest };
    }
  }
}
