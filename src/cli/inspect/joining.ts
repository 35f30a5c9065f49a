/**
 * What `doctor` says about the way in which nodes find and call each other. These are only
 * warnings, because each of the conditions can be intended or temporary.
 */
import { ClusterError } from '../../errors.ts';
import { nodeFindingsIn } from '../../operations/diagnosis/node-findings.ts';
import { nodeWording } from '../../operations/diagnosis/node-wording.ts';
import { linesOf, TERMINAL } from '../../operations/diagnosis/wording.ts';
import type { Examined } from '../../operations/inventory/examined.ts';

interface Note {
  readonly lines: readonly string[];
  /** Printed instead of the lines with `--json`. */
  readonly record: object;
}

interface Visit {
  readonly seed: string;
  /** The members that a guest has learned of through the seed. Empty if it could not join. */
  readonly nodes: readonly string[];
}

interface SeenCluster {
  readonly seeds: readonly string[];
  readonly nodes: readonly string[];
}

/** Reports seeds that lead to clusters without a common node. */
export function splitNotes(visits: readonly Visit[]): readonly Note[] {
  let clusters: readonly SeenCluster[] = [];
  for (const { seed, nodes } of visits.filter((visit) => visit.nodes.length > 0)) {
    const same = clusters.filter((each) => each.nodes.some((id) => nodes.includes(id)));
    const merged = {
      seeds: [...same.flatMap((each) => each.seeds), seed],
      nodes: [...new Set([...same.flatMap((each) => each.nodes), ...nodes])].sort(),
    };
    clusters = [...clusters.filter((each) => !same.includes(each)), merged];
  }
  if (clusters.length < 2) return [];
  const lines = [
    `the seeds lead to ${clusters.length} separate clusters`,
    ...clusters.map(({ seeds, nodes }) => `  through ${seeds.join(', ')}: ${nodes.join(', ')}`),
    '  Each runs its own rooms and singletons, unless its nodes are still waiting for peers. Only the cluster of the first seed was examined. If they should be one cluster, check the network between them, and give the nodes seeds in both.',
  ];
  return [{ lines, record: { clusters } }];
}

/** Reports nodes that wait for peers, failing rooms, flapping peers, timeouts and overloads. */
export function nodeNotes(examined: readonly Examined[]): readonly Note[] {
  return nodeFindingsIn(examined).flatMap((found) => {
    const wording = nodeWording(found, TERMINAL);
    const { type, ...fields } = found;
    const record =
      found.type === 'flapping' ? { flapping: found.flapping, reportedBy: found.nodes } : fields;
    const trouble = (type === 'timeouts' || type === 'overloaded') && { trouble: type };
    return wording ? { lines: linesOf(wording), record: { ...trouble, ...record } } : [];
  });
}

class UnreachedSeedError extends ClusterError {
  readonly code = 'SEED_UNREACHED';
  readonly hint =
    'A node that restarts cannot join through it. Unless the address is a spare one, start a node there, or correct the seeds.';
}

/**
 * One note for each seed that some node cannot reach. A healthy cluster may have such a seed, so
 * these notes go to standard error, and do not change the verdict.
 */
export function seedNotes(nodes: readonly Examined[]): readonly ClusterError[] {
  const failures = nodes.flatMap(({ id, unreachedSeeds }) =>
    unreachedSeeds.map(({ seed, failure }) => ({ seed, node: id, failure })),
  );
  return [...new Set(failures.map(({ seed }) => seed))].sort().map((seed) => {
    const from = failures
      .filter((each) => each.seed === seed)
      .map(({ node, failure }) => `${node} (${failure})`);
    return new UnreachedSeedError(`the seed ${seed} cannot be reached from ${from.join(', ')}`);
  });
}
