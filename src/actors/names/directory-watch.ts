import { Listeners } from '../association/listeners.ts';
import type { Ref } from '../refs/ref.ts';

/** An actor on this node lost its name to an actor on another node. */
export interface NameLost {
  readonly name: string;
  /** The actor that keeps the name. */
  readonly winner: Ref;
  /** The actor on this node. It continues without the name. */
  readonly loser: Ref;
}

/** Listeners to changes of names and groups. They stay when the node restarts. */
export class DirectoryWatch {
  readonly nameLost = new Listeners<NameLost>();
  readonly #groups = new Map<string, Listeners<string>>();

  onGroup(group: string, listener: () => void): () => void {
    const listeners = this.#groups.get(group) ?? new Listeners<string>();
    this.#groups.set(group, listeners);
    const remove = listeners.add(listener);
    return () => {
      remove();
      if (listeners.size === 0 && this.#groups.get(group) === listeners) this.#groups.delete(group);
    };
  }

  groupChanged(group: string): void {
    this.#groups.get(group)?.notify(group);
  }
}
