/** The wording of the problems of services and groups in `doctor` and `ls`. */
import { type CallFailure, RECENT_MINUTES } from '../../inspect/service-reports.ts';
import {
  isConsequence,
  remedyOf,
  type ServiceFinding,
  someNames,
} from '../../operations/diagnosis/service-findings.ts';
import type { ServiceSurvey } from '../../operations/inventory/service-survey.ts';
import { elapsedText } from '../../support/durations.ts';

export function serviceHeadline(found: ServiceFinding): string {
  if (found.trouble === 'empty_group') return `group ${found.group}: asks find no member`;
  const { service, methods } = found;
  if (found.trouble === 'overloaded_replica') {
    return `service ${service}: overloaded on ${found.node}, in ${someNames(methods)}`;
  }
  if (found.trouble !== 'failing_replica') {
    return `service ${service}: calls of ${someNames(methods)} find no replica`;
  }
  const calls = methods.length === 1 ? `calls of ${methods[0]}` : 'calls';
  const outcome = isConsequence(found) ? 'time out' : 'keep failing';
  return `service ${service}: ${calls} ${outcome} on ${found.node}`;
}

export function serviceLines(found: ServiceFinding): readonly string[] {
  if (isConsequence(found)) return [];
  const details = [...evidenceOf(found), `${remedyOf(found)}.`];
  return [serviceHeadline(found), ...details.map((line) => `  ${line}`)];
}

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

function evidenceOf(found: ServiceFinding): readonly string[] {
  if (found.trouble === 'overloaded_replica') {
    const { agoMs, waiting, recentRefusals, recentFailures } = found;
    const recent = `${recentRefusals} refused and ${recentFailures} failed in the last ${RECENT_MINUTES} min`;
    return [`last seen ${elapsedText(agoMs)} ago; ${waiting} waiting, ${recent}`];
  }
  if (found.trouble !== 'failing_replica') {
    const { count, agoMs, callers } = found;
    return [`${count} failed, the last ${elapsedText(agoMs)} ago, from ${someNames(callers)}`];
  }
  const { recentFailures, lastBug, lastFailure } = found;
  return [
    `${recentFailures} failed in the last ${RECENT_MINUTES} min`,
    ...(lastFailure?.error === lastBug?.error ? [] : failureLines('failure', lastFailure)),
    ...failureLines('bug', lastBug),
  ];
}

function failureLines(label: string, failure: CallFailure | null): readonly string[] {
  if (!failure) return [];
  const { method, agoMs, error, location } = failure;
  const line = `last ${label}, in ${method}, ${elapsedText(agoMs)} ago: ${error}`;
  return location === null ? [line] : [line, `  at ${location}`];
}
