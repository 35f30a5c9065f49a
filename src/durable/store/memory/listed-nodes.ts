import { LISTING } from '../../../limits.ts';
import type { ListedNode, NodeEntry } from '../../../ports.ts';

/** The node list for discovery through the store. `now` is the store's wall-clock time in ms. */
export class ListedNodes {
  readonly #rows = new Map<string, Omit<ListedNode, 'ageMs'>>();

  put(entry: NodeEntry, now: number): void {
    for (const { uid, seen } of this.#rows.values()) {
      if (Math.abs(now - seen) > LISTING.keptMs) this.#rows.delete(uid);
    }
    const next = Math.max(now, ...[...this.#rows.values()].map(({ since }) => since + 1));
    const { id, since } = this.#rows.get(entry.uid) ?? { id: entry.id, since: entry.since ?? next };
    this.#rows.set(entry.uid, { ...entry, id, since, founded: entry.founded ?? since, seen: now });
  }

  remove(uid: string): void {
    this.#rows.delete(uid);
  }

  read(now: number): readonly ListedNode[] {
    return [...this.#rows.values()]
      .map((row) => ({ ...row, ageMs: Math.abs(now - row.seen) }))
      .sort((a, b) => a.ageMs - b.ageMs)
      .slice(0, LISTING.maxNodes);
  }
}
