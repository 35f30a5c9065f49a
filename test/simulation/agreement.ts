/** Checks that connected nodes converge on the same membership view. */
import { areTroubled, type Scene } from './scene.ts';
import type { Watch } from './watch.ts';

/** Heartbeats after which a difference between views counts as permanent. */
const BEATS = 6;

export class Agreement {
  readonly #scene: Scene;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** Checks rule D14: two connected nodes do not keep different membership views. */
  look(): void {
    const { members } = this.#scene;
    const watches = members.flatMap(({ index }) => this.#scene.watchOf(index) ?? []);
    for (const watch of watches) {
      for (const word of watch.words.values()) {
        const other = this.#scene.watchOf(word.index);
        if (word.index <= watch.member.index || !word.isUp || !other) continue;
        if (this.#areApart(watch, other)) {
          const views = `${watch.tap.digest} and ${other.tap.digest}`;
          this.#scene.note(watch.member, 'D14', `keeps another view than ${word.id}: ${views}`);
        }
      }
    }
  }

  #areApart(watch: Watch, other: Watch): boolean {
    const { plan, now } = this.#scene;
    const sinceMs = now() - BEATS * plan.intervalMs - 500;
    if (watch.tap.digest === other.tap.digest) return false;
    if (watch.tap.digestSinceMs > sinceMs || other.tap.digestSinceMs > sinceMs) return false;
    const [word, back] = [wordOf(watch, other), wordOf(other, watch)];
    if (!word?.isUp || !back?.isUp || word.upAtMs > sinceMs || back.upAtMs > sinceMs) return false;
    // A recent fault between the two nodes explains the difference, because lost data is
    // retransmitted late.
    const [a, b] = [watch.member.index, other.member.index];
    return !areTroubled(this.#scene, a, b, sinceMs - 3.3 * plan.silenceLimitMs, now());
  }
}

function wordOf(watch: Watch, other: Watch) {
  return watch.words.get(other.member.node.id);
}
