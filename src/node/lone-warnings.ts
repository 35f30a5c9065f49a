/** The warnings of a node that waits for peers, or that has published without any. */
import type { UnreachedSeed } from '../inspect/diagnosis.ts';
import { counted, plural } from '../support/plurals.ts';
import type { NodeConfig, Warning } from './charts/node-config.ts';

/** `gathered` includes this node. */
export function waitingWarning(
  { waitForNodes, store, seeds }: NodeConfig,
  gathered: number,
  unreached: readonly UnreachedSeed[],
): Warning {
  const missing = waitForNodes - gathered;
  const count = `${missing} more ${plural(missing, 'node')}`;
  const isPassive = seeds.length === 0 && store === null;
  const sentences = [
    `this node has not started, because it is waiting for ${count} (waitForNodes: ${waitForNodes})`,
    ...(isPassive ? ['It has no seeds, so other nodes must dial it'] : []),
    ...(unreached.length > 0 ? [`It cannot reach these seeds: ${listOf(unreached)}`] : []),
    'Start more nodes, check their seeds and secrets, or lower `waitForNodes`',
  ];
  return { code: 'CHARTMESH_WAITING_FOR_NODES', message: sentences.join('. ') };
}

export function unheardWarning(published: number, unreached: readonly UnreachedSeed[]): Warning {
  const count = counted(published, 'message');
  const message =
    `this node has published ${count} and is stopping without having met another node, so ` +
    `subscribers on other nodes get neither a message nor a gap. It cannot reach these seeds: ` +
    `${listOf(unreached)}. Correct the seeds, or pass \`waitForNodes: 2\``;
  return { code: 'CHARTMESH_ALONE', message };
}

function listOf(seeds: readonly UnreachedSeed[]): string {
  return seeds.map(({ seed, failure }) => `${seed} (${failure ?? 'no answer yet'})`).join(', ');
}
