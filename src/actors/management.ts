/** Handles remote requests about the node as a whole, such as those of the command line. */
import type { Diagnosis } from '../inspect/diagnosis.ts';
import type { ReplicaReport } from '../inspect/service-reports.ts';
import { SERVICES } from '../limits/services.ts';
import type { OverloadReports } from './association/overload-reports.ts';
import type { ReplyTo } from './association/reply-to.ts';
import type { SystemPart } from './association/system.ts';
import type { Directory } from './names/directory.ts';
import type { EmptyAsks } from './names/empty-asks.ts';

/** The operations of the cluster object that a remote request can trigger. */
export interface NodeManager {
  diagnose(): Diagnosis;
  /** Hands what this node serves over to other nodes. */
  handOver(): Promise<void>;
  /** Leaves the cluster without a further hand-over. Never rejects. */
  leave(): Promise<void>;
}

interface LocalReplica {
  report(): ReplicaReport;
  /** Ends the streams without a timeout, and returns the calls that another replica can take. */
  beginStop(): void;
  /** Returns all waiting calls to their callers, and cuts off the running ones. */
  handBack(): void;
}

export interface ManagedNode {
  readonly directory: Directory;
  readonly emptyAsks: EmptyAsks;
  readonly overloadReports: Pick<OverloadReports, 'summary'>;
  /** The replicas that this node serves, by the names of their services. */
  readonly replicas: Map<string, LocalReplica>;
}

function urgencyOf({ isFailing, overloads }: ReplicaReport): number {
  return isFailing ? 2 : Number(overloads !== undefined);
}

function diagnoseServices(node: ManagedNode): Pick<Diagnosis, 'replicas' | 'emptyTargets'> {
  const replicas = [...node.replicas.values()]
    .map((replica) => replica.report())
    .sort((a, b) => urgencyOf(b) - urgencyOf(a))
    .slice(0, SERVICES.maxReportedReplicas);
  const emptyTargets = node.emptyAsks.report(node.directory.groups);
  return {
    ...(replicas.length > 0 && { replicas }),
    ...(emptyTargets.length > 0 && { emptyTargets }),
  };
}

/** `manager` is null for actors without a cluster object, as in some tests. */
export function createManagement(manager: NodeManager | null, node: ManagedNode): SystemPart {
  const drain = async (replyTo: ReplyTo<true>) => {
    replyTo.hold(null);
    try {
      await manager?.handOver();
    } catch (error) {
      return replyTo.fail('failed', 'yes', error);
    }
    // Reply first, so that the reply is sent before the goodbye.
    replyTo.send(true);
    await manager?.leave();
  };
  return {
    asks: {
      diagnose: (_, replyTo) => {
        const diagnosis = manager?.diagnose();
        const refusedAsks = node.overloadReports.summary;
        const load = { ...diagnoseServices(node), ...(refusedAsks && { refusedAsks }) };
        if (diagnosis) replyTo.send({ ...diagnosis, ...load });
        else replyTo.fail('failed', 'no');
      },
      drain: (_, replyTo) => void drain(replyTo),
    },
  };
}
