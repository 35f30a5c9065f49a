/** What the quick search has found out about a scenario that makes one of its shortcuts unsafe. */

/** Ends a quick search, which then starts again with the new traits, or falls back. */
export class TraitsChanged extends Error {}

export class Traits {
  /** The kinds that read the date. Their transitions are valid only at that date. */
  readonly dated = new Set<string>();
  /** The kinds with actions. An action may touch the world, so each run has to execute it. */
  readonly live = new Set<string>();
  /** Why the scenario needs the full simulation; null while it does not. */
  obstacle: string | null = null;
  #hasChanged = false;

  add(trait: 'dated' | 'live', kind: string): void {
    this.#hasChanged ||= !this[trait].has(kind);
    this[trait].add(kind);
  }

  /**
   * Returns an error that the caller may throw. The search does not rely on it, since the code of
   * the scenario may catch it.
   */
  fallBack(obstacle: string): Error {
    this.obstacle ??= obstacle;
    this.#hasChanged = true;
    return new TraitsChanged(obstacle);
  }

  /** Call it when a search starts. */
  accept(): void {
    this.#hasChanged = false;
  }

  /** @throws TraitsChanged */
  assertUnchanged(): void {
    if (this.#hasChanged) throw new TraitsChanged();
  }
}
