/** Random JSON with awkward names and strings, and small random edits of it. */
import { seededRandom } from '../../src/testing/index.ts';

const NAMES = ['__proto__', 'constructor', 'toJSON', 'length', 'progress', '', '"', '1', '2', '10'];
// Long values keep a patch shorter than its replacement, so that splices get used.
const LEAVES = [null, 0, -1.5, false, '', '\n', '\ud83d', 'm'.repeat(255), 'l'.repeat(300)];

export class RandomJson {
  readonly #random: { float(): number };

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  below(count: number): number {
    return Math.floor(this.#random.float() * count);
  }

  value(depth: number): unknown {
    if (depth === 0 || this.below(4) === 0) return LEAVES[this.below(LEAVES.length)];
    return containerOf(this.#entries(this.below(10), depth - 1), this.below(2) === 0);
  }

  edited(value: unknown): unknown {
    if (typeof value === 'string' && this.below(2) === 0) return `${value}\ude42`;
    if (typeof value !== 'object' || value === null || this.below(20) === 0) return this.value(2);
    const entries = Object.entries(value);
    for (let edits = this.below(4); edits > 0; edits -= 1) {
      const at = this.below(entries.length + 1);
      const entry = entries[at];
      if (entry && this.below(3) === 0) entry[1] = this.edited(entry[1]);
      else if (this.below(6) === 0) entries.push(...entries.splice(at, 1));
      else entries.splice(at, this.below(3), ...this.#entries(this.below(3), 1));
    }
    return containerOf(entries, Array.isArray(value));
  }

  #entries(length: number, depth: number): [string, unknown][] {
    return Array.from({ length }, () => [`${NAMES[this.below(NAMES.length)]}`, this.value(depth)]);
  }
}

function containerOf(entries: [string, unknown][], isArray: boolean): object {
  return isArray ? entries.map(([, part]) => part) : Object.fromEntries(entries);
}
