/** The types that distribute promises. ../types.test.ts compiles this file, and nothing runs it. */
import {
  Cluster,
  ClusterStartError,
  type ClusterStartReason,
  ConnectError,
  type ConnectReason,
  type RetryPolicy,
  retryPolicy,
} from 'chartmesh';
import { expectTypeOf } from 'vitest';

// Nodes are named by plain strings.
const ferry: string = 'ferry@127.0.0.1:7200';
expectTypeOf(Cluster.connect(ferry)).resolves.toExtend<string>();
expectTypeOf(Cluster.ping(ferry)).toEqualTypeOf<Promise<boolean>>();
expectTypeOf(Cluster.getLocalNodeId()).toExtend<string>();

// The class of an error narrows its `reason` to a closed union, so the compiler finds a typo.
declare const error: unknown;
if (error instanceof ConnectError) expectTypeOf(error.reason).toEqualTypeOf<ConnectReason>();
if (error instanceof ClusterStartError) {
  expectTypeOf(error.reason).toEqualTypeOf<ClusterStartReason>();
}
expectTypeOf<
  'already_connected' | 'auth' | 'refused' | 'self' | 'timeout' | 'unreachable'
>().toExtend<ConnectReason>();
expectTypeOf<'timed_out'>().not.toExtend<ConnectReason>();
expectTypeOf<'internal' | 'permission' | 'port_in_use'>().toExtend<ClusterStartReason>();
expectTypeOf<'port_taken'>().not.toExtend<ClusterStartReason>();

const policy = retryPolicy.withMaxAttempts(retryPolicy.defaultWithJitter(), 4);
expectTypeOf(policy).toEqualTypeOf<RetryPolicy>();
expectTypeOf(retryPolicy.shouldRetry(policy, 1)).toEqualTypeOf<boolean>();
expectTypeOf(retryPolicy.delayMs(policy, 1)).toEqualTypeOf<number>();
