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
  readonly #groups: ListenersByName = new Map();
  readonly #names: ListenersByName = new Map();

  onGroup(group: string, listener: () => void): () => void {
    return listen(this.#groups, group, listener);
  }

  groupChanged(group: string): void {
    this.#groups.get(group)?.notify();
  }

  onName(name: string, listener: () => void): () => void {
    return listen(this.#names, name, listener);
  }

  nameChanged(name: string): void {
    this.#names.get(name)?.notify();
  }
}

type ListenersByName = Map<string, Listeners<void>>;

function listen(all: ListenersByName, name: string, listener: () => void): () => void {
  const listeners = all.getOrInsertComputed(name, () => new Listeners<void>());
  const remove = listeners.add(listener);
  return () => {
    remove();
    if (listeners.size === 0 && all.get(name) === listeners) all.delete(name);
  };
}
