import { DURABLE } from '../../limits/durable.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type { LeaseId, LeaseRow } from '../store/entity-store.ts';

interface Watched {
  readonly beat: number;
  /**
   * When this node first saw the lease without having a link to its holder. Null once there has
   * been a link.
   */
  readonly unmetSinceMs: number | null;
  readonly isReported: boolean;
}

/**
 * Detects nodes that hold a lease in this node's store, but have never been connected to this node.
 * That usually means a wrong configuration, such as no common seed. Events from one of the two
 * nodes then never reach the entities on the other. A link that existed and was lost is not
 * reported here: membership reports it and reconnects.
 */
export class MissingLinks {
  readonly #hasLink: (row: LeaseRow) => boolean;
  readonly #report: (node: string) => void;
  #watched: ReadonlyMap<LeaseId, Watched> = new Map();

  constructor(hasLink: (row: LeaseRow) => boolean, report: (node: string) => void) {
    this.#hasLink = hasLink;
    this.#report = report;
  }

  /** Whether a link that was reported as missing is still missing. */
  get isAnyMissing(): boolean {
    return [...this.#watched.values()].some(
      (each) => each.isReported && each.unmetSinceMs !== null,
    );
  }

  /**
   * Called after each renewal, with all leases of the store. Reports each node that has held a
   * lease for `missingLinkMs`, but has never had a link to this node.
   */
  read(rows: readonly LeaseRow[], nowMs: number): void {
    const before = this.#watched;
    const watched = new Map<LeaseId, Watched>();
    for (const row of rows) {
      const {
        beat = row.beat,
        unmetSinceMs: sinceMs = nowMs,
        isReported = false,
      } = before.get(row.life) ?? {};
      const unmetSinceMs = this.#hasLink(row) ? null : sinceMs;
      // Report the node only if it has renewed its lease since the previous read, which shows that
      // it is alive. A killed node has no link either, and its lease remains until it expires.
      const isDue = row.beat !== beat && nowMs - (unmetSinceMs ?? nowMs) >= DURABLE.missingLinkMs;
      watched.set(row.life, { beat: row.beat, unmetSinceMs, isReported: isReported || isDue });
      if (isDue && !isReported) this.#report(row.name);
    }
    this.#watched = watched;
  }
}

export function missingLinkWarning(self: string, other: string, store: string): Warning {
  const who = other === self ? 'another process with the same id' : other;
  const message =
    `this node (${self}) has no link to ${who}, which runs on the same ${store} store: events that ` +
    'either node sends to the entities of the other time out. The nodes need Cluster.start({ store }) or common ' +
    '`seeds`, and addresses at which they reach each other; a frozen node also has no link. Applications ' +
    'that only share the store need different values of clusterName';
  return { code: 'CHARTMESH_NO_LINK', message };
}
