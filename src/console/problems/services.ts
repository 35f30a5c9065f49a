/** The console's wording of the problems of services and groups. */
import { shortened } from '../../errors/short-text.ts';
import {
  isConsequence,
  remedyOf,
  type ServiceFinding,
  serviceFindingsIn,
  someNames,
} from '../../operations/diagnosis/service-findings.ts';
import type { ServiceSurvey } from '../../operations/inventory/service-survey.ts';
import { counted } from '../../support/plurals.ts';
import type { Problem } from '../protocol/views.ts';

/** Callers may build names from requests, which must not push other problems out of view. */
const MAX_PROBLEMS = 10;
const MAX_NAME_LENGTH = 60;

const short = (name: string) => shortened(name, MAX_NAME_LENGTH);

export function serviceProblems(
  survey: ServiceSurvey,
  names: ReadonlyMap<string, string>,
): readonly Problem[] {
  const findings = serviceFindingsIn(survey).filter((found) => !isConsequence(found));
  const nameOf = (id: string) => names.get(id) ?? id;
  const problems = findings.slice(0, MAX_PROBLEMS).map((found) => problemOf(found, nameOf));
  if (findings.length === problems.length) return problems;
  const title = `${counted(findings.length - problems.length, 'more problem')} in services or groups`;
  const detail = 'The command chartmesh doctor lists all of them';
  return [...problems, { kind: 'note', title, detail, since: null, place: {} }];
}

function problemOf(found: ServiceFinding, nameOf: (id: string) => string): Problem {
  const remedy = remedyOf(found).replaceAll('`', '');
  if (found.trouble === 'overloaded_replica') {
    return {
      kind: 'overload',
      title: `${short(found.service)} is overloaded on ${nameOf(found.node)}`,
      detail: `In ${someNames(found.methods.map(short))}: ${remedy}`,
      since: null,
      place: { view: 'services', name: found.service },
    };
  }
  if (found.trouble === 'failing_replica') {
    const failure = found.lastBug ?? found.lastFailure;
    return {
      kind: 'service',
      title: `Calls of ${short(found.service)} keep failing on ${nameOf(found.node)}`,
      detail: failure ? `In ${short(failure.method)}: ${failure.error}` : remedy,
      ...(failure?.location && { location: failure.location }),
      since: null,
      place: { view: 'services', name: found.service },
    };
  }
  const callers = someNames(found.callers.map(nameOf));
  const detail = `${counted(found.count, 'call')} from ${callers} failed. ${remedy}`;
  if (found.trouble === 'empty_group') {
    const title = `Calls of the group ${short(found.group)} find no member`;
    return { kind: 'group', title, detail, since: null, place: { view: 'groups' } };
  }
  const lacking =
    found.trouble === 'no_method' ? ` with ${someNames(found.methods.map(short))}` : '';
  const title = `Calls of ${short(found.service)} find no replica${lacking}`;
  const place = { view: 'services', name: found.service } as const;
  return { kind: 'service', title, detail, since: null, place };
}
