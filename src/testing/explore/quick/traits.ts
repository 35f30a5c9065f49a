/**
 * Records the properties of a scenario that make a shortcut of the quick search unsafe, as the
 * search discovers them.
 */

/**
 * Aborts a quick search, which then either restarts with the new traits or falls back to the full
 * simulation.
 */
export class TraitsChanged extends Error {}

export class Traits {
  /**
   * The kinds whose machines read the date. A cached transition of such a kind is valid only for
   * the date at which it was computed.
   */
  readonly dated = new Set<string>();
  /**
   * The kinds with actions. An action may change the scenario's `world`, so the transitions of
   * these kinds are not cached.
   */
  readonly live = new Set<string>();
  /** Why the scenario needs the full simulation; null while it does not. */
  obstacle: string | null = null;
  #hasChanged = false;

  add(trait: 'dated' | 'live', kind: string): void {
    this.#hasChanged ||= !this[trait].has(kind);
    this[trait].add(kind);
  }

  /**
   * Records why the search must fall back to the full simulation, and returns an error that the
   * caller may throw. The fallback does not depend on that error, since the code of the scenario
   * may catch it.
   */
  fallBack(obstacle: string): Error {
    this.obstacle ??= obstacle;
    this.#hasChanged = true;
    return new TraitsChanged(obstacle);
  }

  /**
   * Marks the current traits as known, so that `assertUnchanged` passes. Call it when a search
   * starts.
   */
  accept(): void {
    this.#hasChanged = false;
  }

  /** @throws TraitsChanged */
  assertUnchanged(): void {
    if (this.#hasChanged) throw new TraitsChanged();
  }
}
