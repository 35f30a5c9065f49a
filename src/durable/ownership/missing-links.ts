import { DURABLE } from '../../limits.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type { Life, LifeRow } from '../store/entity-store.ts';

interface Watched {
  readonly beat: number;
  /** Null once this node has had a link to the life. */
  readonly unmetSinceMs: number | null;
  readonly isTold: boolean;
}

/**
 * Notices nodes that live on the store of this node, and that this node has never met. Nothing
 * leads such nodes to each other, so events for the entities of one never arrive from the other. A
 * link that was lost is not told here: membership reports it, and dials again.
 */
export class MissingLinks {
  readonly #hasLink: (row: LifeRow) => boolean;
  readonly #tell: (node: string) => void;
  #watched: ReadonlyMap<Life, Watched> = new Map();

  constructor(hasLink: (row: LifeRow) => boolean, tell: (node: string) => void) {
    this.#hasLink = hasLink;
    this.#tell = tell;
  }

  /** Whether a link that was told is still missing. */
  get isAnyMissing(): boolean {
    return [...this.#watched.values()].some((each) => each.isTold && each.unmetSinceMs !== null);
  }

  /** Takes the lives of a renewal. */
  read(rows: readonly LifeRow[], nowMs: number): void {
    const before = this.#watched;
    const watched = new Map<Life, Watched>();
    for (const row of rows) {
      const {
        beat = row.beat,
        unmetSinceMs: sinceMs = nowMs,
        isTold = false,
      } = before.get(row.life) ?? {};
      const unmetSinceMs = this.#hasLink(row) ? null : sinceMs;
      // Only a beat that has moved tells a living node from one that was killed.
      const isDue = row.beat !== beat && nowMs - (unmetSinceMs ?? nowMs) >= DURABLE.missingLinkMs;
      watched.set(row.life, { beat: row.beat, unmetSinceMs, isTold: isTold || isDue });
      if (isDue && !isTold) this.#tell(row.name);
    }
    this.#watched = watched;
  }
}

export function missingLinkWarning(self: string, other: string, store: string): Warning {
  const who = other === self ? 'another process with the same id' : other;
  const message =
    `this node (${self}) has no link to ${who}, which lives on the same ${store} store: events for ` +
    'the entities of each time out on the other. The nodes need Cluster.start({ store }) or common ' +
    '`seeds`, and addresses at which they reach each other; a frozen node also has no link. Applications ' +
    'that only share the store need different values of clusterName';
  return { code: 'CHARTMESH_NO_LINK', message };
}
