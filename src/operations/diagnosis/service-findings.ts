/**
 * Decides what is a problem in services and groups. `doctor` words these findings in
 * `cli/inspect/service-lines.ts`, and the console in `console/problems/services.ts`.
 */
import { type CallFailure, RECENT_MINUTES } from '../../inspect/service-reports.ts';
import type { MissedCalls, ServiceSurvey, SurveyedService } from '../inventory/service-survey.ts';
import { sumOfMissed } from '../inventory/services.ts';

interface FailingReplica {
  readonly trouble: 'failing_replica';
  readonly service: string;
  readonly node: string;
  readonly methods: readonly string[];
  readonly recentFailures: number;
  readonly lastFailure: CallFailure | null;
  /** Null unless it is recent, because an old bug does not explain the present failures. */
  readonly lastBug: CallFailure | null;
}

interface MissingReplica extends MissedCalls {
  readonly trouble: 'no_replica' | 'no_method';
  readonly service: string;
  readonly methods: readonly string[];
}

interface EmptyGroup extends MissedCalls {
  readonly trouble: 'empty_group';
  readonly group: string;
}

/** `doctor --json` prints these objects, so their fields must not change. */
export type ServiceFinding = FailingReplica | MissingReplica | EmptyGroup;

export const SERVICE_REMEDIES = {
  failing_replica:
    'Check that node and the systems that its methods call, then fix the cause or roll back',
  no_replica: 'Start a node that serves the service, or correct the name in the caller',
  no_method: 'Deploy a replica with that method, or correct the name in the caller',
  empty_group: 'Start a node with an actor that joins the group, or correct the name in the caller',
} as const;

/** How many names a sentence lists. A service may have hundreds of methods. */
const MAX_NAMED = 3;

/** Failing replicas come first, and then whatever has missed the most calls. */
export function serviceFindingsIn({ services, groups }: ServiceSurvey): readonly ServiceFinding[] {
  const empty = groups.flatMap(({ name, missed }): readonly EmptyGroup[] =>
    missed ? [{ trouble: 'empty_group', group: name, ...missed }] : [],
  );
  const missing = [...services.flatMap(missingIn), ...empty].sort((a, b) => b.count - a.count);
  return [...services.flatMap(failingIn), ...missing];
}

/** Formats names as `a, b, c and 7 more`. */
export function someNames(names: readonly string[]): string {
  const first = names.slice(0, MAX_NAMED).join(', ');
  return names.length > MAX_NAMED ? `${first} and ${names.length - MAX_NAMED} more` : first;
}

function failingIn({ name: service, replicas }: SurveyedService): readonly FailingReplica[] {
  return replicas.flatMap(({ node, report }) => {
    if (!report?.isFailing) return [];
    const { failingMethods: methods, recentFailures, lastFailure, lastBug: bug } = report;
    const lastBug = bug && bug.agoMs <= RECENT_MINUTES * 60_000 ? bug : null;
    const trouble = 'failing_replica';
    return { trouble, service, node, methods, recentFailures, lastFailure, lastBug };
  });
}

function missingIn({ name, replicas, methods }: SurveyedService): readonly MissingReplica[] {
  const called = methods.filter(({ missed }) => missed);
  if (called.length === 0) return [];
  return [
    {
      trouble: replicas.length === 0 ? 'no_replica' : 'no_method',
      service: name,
      methods: called.map((method) => method.name),
      ...sumOfMissed(called.flatMap(({ missed }) => missed ?? [])),
    },
  ];
}
