/** What `doctor` says about services that have no finding. */
import { RECENT_MINUTES } from '../../inspect/service-reports.ts';
import { someNames } from '../../operations/diagnosis/wording.ts';
import type { ServiceSurvey } from '../../operations/inventory/service-survey.ts';

/** Points to the failures of replicas that are not reported, because other calls succeed. */
export function occasionalFailureLines({ services }: ServiceSurvey): readonly string[] {
  const names = services
    .filter(({ replicas }) =>
      replicas.some(({ report }) => report && !report.isFailing && report.recentFailures > 0),
    )
    .map(({ name }) => name);
  if (names.length === 0) return [];
  return [
    `some calls of ${someNames(names)} have failed in the last ${RECENT_MINUTES} min`,
    '  To see where, run: chartmesh ls services',
  ];
}
