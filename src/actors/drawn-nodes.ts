/** The nodes for an actor of a guest that may run on any node. */
import type { NodeId } from '../membership/node-id.ts';
import type { DataPlaneHost, LinkMaker } from '../node/session/data-plane.ts';
import type { Placements } from './placement.ts';

/** Waits for links to the nodes. Default: as in `LinkMaker`. */
export function linked(links: LinkMaker, ids?: readonly NodeId[]): Promise<void> {
  return new Promise((resolve) => links.openAll(resolve, ids));
}

export function drawNodes(
  host: Pick<DataPlaneHost, 'nodes'>,
  links: LinkMaker,
  placements: Placements,
) {
  const all = placements.anyOf(links.reachable());
  const near = host.nodes().slice(1);
  const ids = [...new Set([...all.slice(0, 1), ...near.map(({ id }) => id), ...all])];
  const isLinked = (id: NodeId) => host.nodes().some((info) => info.id === id);
  let waits = 0;
  return {
    /** A random node, then the nodes with a link, then the rest. */
    ids,
    /**
     * Makes a link. Returns false if there is none in time. The second wait is for all nodes
     * together, and there is no third: many lost nodes take no longer than two.
     */
    async reach(id: NodeId): Promise<boolean> {
      if (isLinked(id)) return true;
      waits += 1;
      if (waits <= 2) await linked(links, waits === 1 ? [id] : ids);
      return isLinked(id);
    },
  };
}
