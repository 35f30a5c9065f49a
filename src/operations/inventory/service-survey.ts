/** The services and groups of a cluster, as tools show them. The browser uses these types too. */
import type { ReplicaReport } from '../../inspect/service-reports.ts';

export interface SurveyedReplica {
  readonly node: string;
  /** Null if the node has not answered. */
  readonly report: ReplicaReport | null;
}

/** The recent calls that have found no receiver, summed over all nodes. */
export interface MissedCalls {
  readonly count: number;
  /** The time since the latest one. */
  readonly agoMs: number;
  readonly callers: readonly string[];
}

export interface SurveyedMethod {
  readonly name: string;
  /** The nodes whose replica has this method. */
  readonly nodes: readonly string[];
  /** The nodes on which its latest calls have all failed. */
  readonly failingOn: readonly string[];
  readonly missed: MissedCalls | null;
}

/** A service that has a replica, or that has been called recently. */
export interface SurveyedService {
  readonly name: string;
  readonly replicas: readonly SurveyedReplica[];
  /** Includes the methods that are called although no replica has them. */
  readonly methods: readonly SurveyedMethod[];
}

/** A plain group that has a member, or that has been asked recently. */
export interface SurveyedGroup {
  readonly name: string;
  readonly members: number;
  readonly nodes: readonly string[];
  readonly missed: MissedCalls | null;
}

export interface ServiceSurvey {
  readonly services: readonly SurveyedService[];
  readonly groups: readonly SurveyedGroup[];
}
