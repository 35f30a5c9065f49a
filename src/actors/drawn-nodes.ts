/** Chooses and links to a node when a guest spawns an actor with the placement 'any'. */
import type { NodeId } from '../membership/node-id.ts';
import type { DataPlaneHost, LinkMaker } from '../node/session/data-plane.ts';
import type { Placements } from './placement.ts';

/** Opens links to the nodes, and waits for them. For the default nodes, see `LinkMaker.openAll`. */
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
    /** The candidates in order: a random node, then the linked nodes, then the rest. */
    ids,
    /**
     * Links to a node, and returns false on timeout. The first call that finds its node unlinked
     * dials only that node. The second such call dials all candidates, and later calls do not wait.
     * So any number of dead nodes delays a spawn by at most two timeouts.
     */
    async reach(id: NodeId): Promise<boolean> {
      if (isLinked(id)) return true;
      waits += 1;
      if (waits <= 2) await linked(links, waits === 1 ? [id] : ids);
      return isLinked(id);
    },
  };
}
