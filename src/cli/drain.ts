import { timeLimitMs } from '../actors/association/deadlines.ts';
import { doneWithin } from '../actors/association/planned.ts';
import { ClusterError } from '../errors.ts';
import { systemClock } from '../system/clock.ts';
import type { Command } from './call.ts';
import { askNode, findNode } from './nodes.ts';

class NotLeftError extends ClusterError {
  readonly code = 'NOT_LEFT';
  readonly hint = 'See `chartmesh members`. If the node is still there, end its process.';
}

/** Takes a node out of the cluster. Other nodes first take over what it serves. */
export const drain: Command = {
  takes: ['NODE'],
  // Running handlers and entities get up to five seconds each.
  seconds: '30',
  run: async ({ guest, target, options, printer }) => {
    const node = findNode(guest, target);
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
  },
};
