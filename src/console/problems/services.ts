/** Turns the findings about services and groups into the problems that the console shows. */

import { shortened } from '../../errors/short-text.ts';
import {
  isConsequence,
  type ServiceFinding,
  serviceFindingsIn,
} from '../../operations/diagnosis/service-findings.ts';
import { serviceWording } from '../../operations/diagnosis/service-wording.ts';
import type { Audience } from '../../operations/diagnosis/wording.ts';
import type { ServiceSurvey } from '../../operations/inventory/service-survey.ts';
import { counted } from '../../support/plurals.ts';
import type { Problem } from '../protocol/views.ts';
import { audienceOf, shown } from './sentences.ts';

/** Callers may build names from requests, which must not push other problems out of view. */
const MAX_PROBLEMS = 10;
const MAX_NAME_LENGTH = 60;

export function serviceProblems(
  survey: ServiceSurvey,
  names: ReadonlyMap<string, string>,
): readonly Problem[] {
  const findings = serviceFindingsIn(survey).filter((found) => !isConsequence(found));
  const to = { ...audienceOf(names), quote: (name: string) => shortened(name, MAX_NAME_LENGTH) };
  const problems = findings.slice(0, MAX_PROBLEMS).map((found) => problemOf(found, to));
  if (findings.length === problems.length) return problems;
  const title = `${counted(findings.length - problems.length, 'more problem')} in services or groups`;
  const detail = 'The command chartmesh doctor lists all of them';
  return [...problems, { kind: 'note', title, detail, since: null, place: {} }];
}

function problemOf(found: ServiceFinding, to: Audience): Problem {
  const words = { ...shown(serviceWording(found, to)), since: null };
  if (found.trouble === 'empty_group')
    return { kind: 'group', ...words, place: { view: 'groups' } };
  const failure = found.trouble === 'failing_replica' && (found.lastBug ?? found.lastFailure);
  return {
    kind: found.trouble === 'overloaded_replica' ? 'overload' : 'service',
    ...words,
    ...(failure && failure.location !== null && { location: failure.location }),
    place: { view: 'services', name: found.service },
  };
}
