import type { Link } from '../../ports.ts';

/** All open links. A stopping node waits for them or cuts them. */
export class LinkSet {
  readonly #links = new Set<Link>();
  #emptied: (() => void) | null = null;

  add(link: Link): void {
    this.#links.add(link);
  }

  delete(link: Link): void {
    if (this.#links.delete(link) && this.#links.size === 0) this.#emptied?.();
  }

  /** Calls `done` whenever no link is left, possibly at once. Serves one caller at a time. */
  whenEmpty(done: () => void): () => void {
    this.#emptied = done;
    if (this.#links.size === 0) done();
    return () => {
      this.#emptied = null;
    };
  }

  get isEmpty(): boolean {
    return this.#links.size === 0;
  }

  destroyAll(): void {
    for (const link of this.#links) link.destroy();
  }
}
