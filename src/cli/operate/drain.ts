import { timeLimitMs } from '../../actors/association/deadlines.ts';
import type { LocalCluster } from '../../api/cluster.ts';
import { ClusterError } from '../../errors.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { doneWithin } from '../../support/timers.ts';
import { systemClock } from '../../system/clock.ts';
import type { Command } from '../call/call.ts';
import { kindOfMachine } from '../call/kind-names.ts';
import { askNode, findNode } from '../call/nodes.ts';

class NotLeftError extends ClusterError {
  readonly code = 'NOT_LEFT';
  readonly hint =
    'Run `chartmesh members`. A node may wait for calls and for `waitUntil` as long as its `leaveTimeoutMs`. If it is still listed after that, end its process.';
}

class LastNodeError extends ClusterError {
  readonly code = 'LAST_NODE';
  readonly hint =
    'Their delays and messages wait in the store. Start a node that serves these kinds.';
}

/**
 * A short timeout for listing the kinds, so that an unresponsive node does not delay the drain of
 * another one.
 */
const KINDS_WAIT = { timeoutMs: 2_000 };

/** Takes a node out of the cluster. Other nodes first take over what it serves. */
export const drain: Command = {
  takes: ['NODE'],
  seconds: '30',
  run: async ({ guest, target, options, printer, warn }) => {
    const node = findNode(guest, target);
    const alone = await kindsOnlyOn(guest, node);
    const until = systemClock.now() + timeLimitMs(options.timeoutMs);
    const hasLeft = new Promise<void>((resolve) => {
      guest.onNodeDown((id) => {
        if (id === node) resolve();
      });
    });
    await askNode(guest, node, ['drain'], options);
    if (!(await doneWithin(until - systemClock.now(), hasLeft, systemClock))) {
      throw new NotLeftError(`${node} has handed over what it served, but has not left in time`);
    }
    const text = `${node} has handed over its entities and keys, and has left the cluster`;
    printer.say([text], { node, hasLeft: true });
    if (alone.length === 0) return;
    warn(new LastNodeError(`no other node that answers serves ${alone.join(', ')}`));
  },
};

async function kindsOnlyOn(guest: LocalCluster, node: NodeId): Promise<readonly string[]> {
  const { machines } = await new InventoryReader(guest).running(KINDS_WAIT);
  return machines
    .filter(({ nodes }) => nodes.every((each) => each === node))
    .flatMap(({ machine }) => kindOfMachine(machine) ?? []);
}
