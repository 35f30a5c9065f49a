/**
 * Decides what is a problem in services and groups. `doctor` words these findings in
 * `cli/inspect/service-lines.ts`, and the console in `console/problems/services.ts`.
 */
import {
  type CallFailure,
  type LoadCause,
  RECENT_MINUTES,
  type ReplicaReport,
} from '../../inspect/service-reports.ts';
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
  /** Set if an overload explains the failures. People are then shown only that overload. */
  readonly isOverloaded?: true;
}

/** A replica has one of these findings for each cause. */
interface OverloadedReplica {
  readonly trouble: 'overloaded_replica';
  readonly service: string;
  readonly node: string;
  readonly cause: LoadCause;
  readonly methods: readonly string[];
  /** The time since the cause was last observed. */
  readonly agoMs: number;
  /** These three count the calls of all methods of the replica. */
  readonly waiting: number;
  readonly recentRefusals: number;
  readonly recentFailures: number;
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
export type ServiceFinding = FailingReplica | OverloadedReplica | MissingReplica | EmptyGroup;

const REMEDIES = {
  failing_replica:
    'Check that node and the systems that its methods call, then fix the cause or roll back',
  no_replica: 'Start a node that serves the service, or correct the name in the caller',
  no_method: 'Deploy a replica with that method, or correct the name in the caller',
  empty_group: 'Start a node with an actor that joins the group, or correct the name in the caller',
} as const;

const LOAD_REMEDIES: Record<LoadCause, string> = {
  overloaded:
    'Calls wait for too long. Add replicas, or make the method faster. If no call ends at all, check what the method waits for',
  full: 'The waiting calls have reached their limit of memory. Add replicas, make the method faster, or raise `limits.maxDataQueueBytes`',
  overruns:
    'Calls keep running after their callers have timed out. If the method waits for a pool, pass the size of that pool as `concurrency` to `serve`. Otherwise check what it waits for, or raise `timeoutMs`',
  self_calls:
    'All slots of `concurrency` seem to be held by calls that wait for their own service. Give each method its own number, as in `concurrency: { page: 10, part: 10 }`',
};

/** An overload explains only the failures that follow it within this time. */
const EXPLAINS_MS = 60_000;

/** How many names a sentence lists. A service may have hundreds of methods. */
const MAX_NAMED = 3;

/** Failing replicas come first, then overloaded ones, then whatever has missed the most calls. */
export function serviceFindingsIn({ services, groups }: ServiceSurvey): readonly ServiceFinding[] {
  const empty = groups.flatMap(({ name, missed }): readonly EmptyGroup[] =>
    missed ? [{ trouble: 'empty_group', group: name, ...missed }] : [],
  );
  const missing = [...services.flatMap(missingIn), ...empty].sort((a, b) => b.count - a.count);
  return [...services.flatMap(failingIn), ...services.flatMap(overloadedIn), ...missing];
}

export function remedyOf(found: ServiceFinding): string {
  return found.trouble === 'overloaded_replica'
    ? LOAD_REMEDIES[found.cause]
    : REMEDIES[found.trouble];
}

/** Whether the finding is only a consequence of an overload, which has its own finding. */
export function isConsequence(found: ServiceFinding): boolean {
  return found.trouble === 'failing_replica' && found.isOverloaded === true;
}

/** The state of a replica as people are shown it. */
export function conditionOf(report: ReplicaReport): 'failing' | 'overloaded' | 'ok' {
  if (report.isFailing && !failsFromLoad(report)) return 'failing';
  return report.overloads?.length ? 'overloaded' : 'ok';
}

/** Formats names as `a, b, c and 7 more`. */
export function someNames(names: readonly string[]): string {
  const first = names.slice(0, MAX_NAMED).join(', ');
  return names.length > MAX_NAMED ? `${first} and ${names.length - MAX_NAMED} more` : first;
}

function failingIn({ name: service, replicas }: SurveyedService): readonly FailingReplica[] {
  return replicas.flatMap(({ node, report }) => {
    if (!report?.isFailing) return [];
    const { failingMethods: methods, recentFailures, lastFailure } = report;
    const failures = { recentFailures, lastFailure, lastBug: recentBugOf(report) };
    const load = failsFromLoad(report) && ({ isOverloaded: true } as const);
    return { trouble: 'failing_replica', service, node, methods, ...failures, ...load };
  });
}

function recentBugOf({ lastBug }: ReplicaReport): CallFailure | null {
  return lastBug && lastBug.agoMs <= RECENT_MINUTES * 60_000 ? lastBug : null;
}

/**
 * With `overruns` and `self_calls`, calls start and then time out, so the replica counts them as
 * failures. The other causes lead to refusals, and so explain no failure.
 */
function failsFromLoad(report: ReplicaReport): boolean {
  const { overloads = [], failingMethods, lastFailure } = report;
  if (lastFailure === null || recentBugOf(report) !== null) return false;
  const causes = overloads.filter(({ agoMs }) => agoMs <= lastFailure.agoMs + EXPLAINS_MS);
  return [lastFailure.method, ...failingMethods].every((failing) =>
    causes.some(
      ({ cause, method }) => cause === 'self_calls' || (cause === 'overruns' && method === failing),
    ),
  );
}

function overloadedIn({ name: service, replicas }: SurveyedService): readonly OverloadedReplica[] {
  return replicas.flatMap(({ node, report }) => {
    if (!report?.overloads) return [];
    const { overloads, waiting = 0, recentRefusals = 0, recentFailures } = report;
    return [...new Set(overloads.map(({ cause }) => cause))].map((cause) => {
      const own = overloads.filter((each) => each.cause === cause);
      return {
        trouble: 'overloaded_replica',
        service,
        node,
        cause,
        methods: own.map(({ method }) => method),
        agoMs: Math.min(...own.map(({ agoMs }) => agoMs)),
        waiting,
        recentRefusals,
        recentFailures,
      };
    });
  });
}

function missingIn({ name, methods }: SurveyedService): readonly MissingReplica[] {
  const called = methods.filter(({ missed }) => missed);
  if (called.length === 0) return [];
  return [
    {
      // A replica that waits for `waitUntil` is listed, but has no methods.
      trouble: methods.some(({ nodes }) => nodes.length > 0) ? 'no_method' : 'no_replica',
      service: name,
      methods: called.map((method) => method.name),
      ...sumOfMissed(called.flatMap(({ missed }) => missed ?? [])),
    },
  ];
}
