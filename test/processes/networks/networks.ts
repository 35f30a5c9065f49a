/** Shared by the tests of real networks: whether they can run, and fast failure detection. */
import type { ClusterConfig } from '../../../src/index.ts';
import type { ChildNode } from '../../support/child-node.ts';
import { areProgramsRequired, describeUnless } from '../../support/describe-unless.ts';
import type { Entry } from '../../support/journal.ts';
import { waitForMesh } from '../../support/mesh.ts';
import type { Host, Lab } from '../../support/network-lab.ts';
import { namespaceProblem } from '../../support/network-namespace.ts';
import { inForm, isFull } from './figures.ts';

const problem = namespaceProblem();

/**
 * Declares tests that need network namespaces. Without namespaces, they are skipped with the
 * reason, except in CI and in the campaign `networks`, where they fail.
 */
export function describeNetworks(name: string, tests: () => void): void {
  describeUnless(problem, name, tests, { mustRun: areProgramsRequired || isFull });
}

/** Options for fast failure detection. The heartbeat timeout T is 200 ms x 3 = 600 ms. */
export const QUICK = {
  heartbeatIntervalMs: 200,
  heartbeatMissThreshold: 3,
  reconnectBaseDelayMs: 100,
  reconnectMaxDelayMs: 1_000,
  clusterSecret: 'a secret for hosts of their own',
  // The tests take nodes down and up repeatedly, and flap damping would delay the reconnects.
  flapDamping: false,
} satisfies Partial<ClusterConfig>;
export const T = 600;
/**
 * The latest time at which a silent node should be reported down: 1.1 T on an idle host. The short
 * form of the tests allows 100 ms more. A node does not report a timer that is late by less than
 * that, so a test cannot distinguish such a delay from slow detection.
 */
export const LATEST_MS = inForm(760, 660);

/**
 * The tolerance for a measured duration, whose start and end are each rounded to whole
 * milliseconds.
 */
export const ROUNDING_MS = 1;

export interface Meshed {
  readonly nodes: readonly ChildNode[];
  readonly hosts: readonly Host[];
}

/** One node on each of the first hosts, all connected and with regular heartbeats. */
export async function meshOn(
  lab: Lab,
  config: Partial<ClusterConfig> = QUICK,
  count = lab.hosts.length,
): Promise<Meshed> {
  const nodes = await lab.startAll(config, count);
  await waitForMesh(nodes, 10_000);
  await Promise.all(
    nodes.flatMap(({ id, journal }) =>
      nodes.filter((node) => node.id !== id).map((node) => journal.waitForBeat(node.id, 10_000)),
    ),
  );
  return { nodes, hosts: lab.hosts };
}

export const isChange = (entry: Entry) =>
  entry.type === 'up' || entry.type === 'down' ? entry : undefined;

/** Every pair of different elements, in both orders. */
export function pairs<X>(elements: readonly X[]): readonly (readonly [X, X])[] {
  return elements.flatMap((a) => elements.filter((b) => b !== a).map((b) => [a, b] as const));
}
