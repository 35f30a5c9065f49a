/** Decides what is a problem in services and groups. */
import { MAX_BUSY_MEMBERS } from '../../actors/group-route.ts';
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

/** How long an overload counts as present, and explains failures, after it was last observed. */
const LASTS_MS = 60_000;

/** Failing replicas come first, then overloaded ones, then whatever has missed the most calls. */
export function serviceFindingsIn({ services, groups }: ServiceSurvey): readonly ServiceFinding[] {
  const empty = groups.flatMap(({ name, missed }): readonly EmptyGroup[] =>
    missed ? [{ trouble: 'empty_group', group: name, ...missed }] : [],
  );
  const missing = [...services.flatMap(missingIn), ...empty].sort((a, b) => b.count - a.count);
  return [...services.flatMap(failingIn), ...services.flatMap(overloadedIn), ...missing];
}

/** Whether the finding is only a consequence of an overload, which has its own finding. */
export function isConsequence(found: ServiceFinding): boolean {
  return found.trouble === 'failing_replica' && found.isOverloaded === true;
}

/** The state of a replica as people are shown it. */
export function conditionOf(report: ReplicaReport): 'failing' | 'overloaded' | 'ok' {
  if (report.isFailing && !failsFromLoad(report)) return 'failing';
  if (report.isFailing && !isOld(report.lastFailure)) return 'overloaded';
  const { overloads = [], waiting = 0 } = report;
  return overloads.some(({ agoMs }) => !hasPassed({ agoMs, waiting })) ? 'overloaded' : 'ok';
}

/** Whether the finding belongs to an overload that has ended, and so is no longer a fault. */
export function isPast(found: ServiceFinding): boolean {
  if (found.trouble === 'overloaded_replica') return hasPassed(found);
  return found.trouble === 'failing_replica' && isConsequence(found) && isOld(found.lastFailure);
}

function isOld(failure: CallFailure | null): boolean {
  return failure === null || failure.agoMs >= LASTS_MS;
}

function hasPassed({ agoMs, waiting }: Pick<OverloadedReplica, 'agoMs' | 'waiting'>): boolean {
  return waiting === 0 && agoMs >= LASTS_MS;
}

/**
 * The fewest calls that explain the refusals of these replicas. A refused call tries another
 * replica, so the sum of the refusals would count it several times.
 */
export function refusedCallsOf(reports: readonly ReplicaReport[]): number {
  const counts = reports.map(({ recentRefusals = 0 }) => recentRefusals);
  const sum = counts.reduce((total, count) => total + count, 0);
  return Math.max(Math.ceil(sum / MAX_BUSY_MEMBERS), ...counts);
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
  const causes = overloads.filter(({ agoMs }) => agoMs <= lastFailure.agoMs + LASTS_MS);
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
