/** `members` and `ls nodes`: the nodes of the cluster. */

import { metadataText } from '../../codec/metadata.ts';
import type { Diagnosis } from '../../inspect/diagnosis.ts';
import type { NodeInfo } from '../../membership/node-info.ts';
import { storeLinksIn, waitingIn } from '../../operations/inventory/examined.ts';
import { elapsedText } from '../../support/durations.ts';
import type { Command } from '../call/call.ts';
import { askNode } from '../call/nodes.ts';

type Reported = Partial<Pick<Diagnosis, 'storeLinks' | 'waiting'>>;

export const members: Command = {
  takes: [],
  run: async ({ guest, options, printer }) => {
    // Connect to every node, because a node's uptime and actor count come only from the node
    // itself.
    const missing = guest.getNodeIds().filter((id) => !guest.isNodeConnected(id));
    await Promise.allSettled(missing.map((id) => guest.connect(id, options)));
    const nodes = await Promise.all(
      guest.getNodes().map(async (node): Promise<NodeInfo & Reported> => {
        const isAsked = node.status === 'connected';
        const asked = isAsked ? askNode(guest, node.id, ['diagnose'], options) : null;
        // A node that does not answer is still listed.
        const diagnosis = await asked?.catch(() => null);
        const [storeLinks, waiting] = [storeLinksIn(diagnosis), waitingIn(diagnosis)];
        return {
          ...node,
          ...(storeLinks.length > 0 && { storeLinks }),
          ...(waiting && { waiting }),
        };
      }),
    );
    printer.list(
      nodes,
      {
        node: ({ id }) => id,
        status: ({ status }) => status,
        actors: ({ processCount, status }) => (status === 'connected' ? processCount : ''),
        uptime: ({ uptimeMs, status }) => (status === 'connected' ? elapsedText(uptimeMs) : ''),
        ...(nodes.some(({ storeLinks }) => storeLinks) && {
          'store links': ({ storeLinks = [] }) => storeLinks.length,
        }),
        ...(nodes.some(({ metadata }) => Object.keys(metadata).length > 0) && {
          metadata: ({ metadata }) => metadataText(metadata),
        }),
        ...(nodes.some(({ waiting }) => waiting) && {
          waiting: ({ waiting }) =>
            waiting ? `has ${waiting.connected} of ${waiting.required} nodes` : '',
        }),
      },
      ['node'],
    );
  },
};
