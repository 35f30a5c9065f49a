/** The console's wording of the findings in limits. */
import { type LimitFinding, LONG_PAUSE_ADVICE } from '../../operations/diagnosis/limit-findings.ts';
import { counted, plural } from '../../support/plurals.ts';
import type { LimitRow, Problem } from '../protocol/views.ts';

export function limitProblem(finding: LimitFinding<LimitRow>): Problem {
  const rest = { since: null, place: { view: 'limits' } } as const;
  switch (finding.type) {
    case 'unknown_limits': {
      const detail = 'The request for the limits has failed, so paused limits may be hidden';
      return { kind: 'mute', title: 'The limits cannot be read', detail, ...rest };
    }
    case 'long_pause':
    case 'paused': {
      const { name, kinds, queued, paused } = finding.limit;
      const title = `The limit ${name} is paused${paused?.by ? ` by ${paused.by}` : ''}`;
      const waiting = `${counted(queued, 'step')} ${plural(queued, 'waits', 'wait')}`;
      const end = paused?.until ? 'the pause ends' : 'it is resumed';
      const advice = finding.type === 'long_pause' ? `. ${LONG_PAUSE_ADVICE}` : '';
      const detail = `${waiting} until ${end}. It applies to ${kinds.join(', ')}${advice}`;
      return { kind: 'paused', title, detail, ...rest };
    }
  }
}
