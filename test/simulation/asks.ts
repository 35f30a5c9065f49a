/** I8 and K1: every request to a node settles exactly once, and in time. */
import type { Life } from './life.ts';
import type { Scene } from './scene.ts';
import { node } from './troubles.ts';
import type { Watch } from './watch.ts';

/**
 * How late a timeout may be noticed: the resolution of the single timer that serves all timeouts,
 * plus one poll.
 */
const SLACK_MS = 11;

export interface OpenAsk {
  readonly watch: Watch;
  /** The run of the node that the request belongs to. */
  readonly life: Pick<Life, 'isOver'>;
  readonly what: string;
  readonly startedAtMs: number;
  /** Timeout of each attempt. */
  readonly timeoutMs: number;
  readonly tries: number;
}

export class Asks {
  readonly #scene: Scene;
  readonly #rule: string;
  readonly #open = new Set<OpenAsk>();
  #settled = 0;
  #earliestMs = Number.POSITIVE_INFINITY;

  constructor(scene: Scene, rule: string) {
    this.#scene = scene;
    this.#rule = rule;
  }

  get settled(): number {
    return this.#settled;
  }

  /** Whether a request may time out now. */
  get isDue(): boolean {
    return this.#scene.now() >= this.#earliestMs;
  }

  begin(watch: Watch, life: OpenAsk['life'], what: string, timeoutMs: number, tries = 1): OpenAsk {
    const open = { watch, life, what, startedAtMs: this.#scene.now(), timeoutMs, tries };
    this.#open.add(open);
    this.#earliestMs = Math.min(this.#earliestMs, open.startedAtMs + timeoutMs);
    return open;
  }

  end(open: OpenAsk): void {
    if (!this.#open.delete(open)) return;
    this.#settled += 1;
    if (this.#isLate(open)) this.#tooLate(open);
  }

  /** Call this after pending promises have had a chance to settle. */
  look(): void {
    this.#earliestMs = Number.POSITIVE_INFINITY;
    for (const open of this.#open) {
      const { watch, startedAtMs, timeoutMs } = open;
      // The process is gone, and its callers with it.
      if (this.#scene.watchOf(watch.member.index) !== watch) this.#open.delete(open);
      else if (open.life.isOver || this.#isLate(open)) this.#tooLate(open);
      else if (!watch.clock.frozen) {
        this.#earliestMs = Math.min(this.#earliestMs, startedAtMs + timeoutMs);
      }
    }
  }

  #isLate({ watch, startedAtMs, timeoutMs, tries }: OpenAsk): boolean {
    const now = this.#scene.now();
    const dueMs = startedAtMs + tries * (timeoutMs + SLACK_MS);
    if (watch.clock.frozen || now <= dueMs) return false;
    const whom = node(watch.member.index);
    return now > dueMs + this.#scene.troubles.within(whom, 'frozen', startedAtMs, now).lastedMs;
  }

  #tooLate({ watch, life, what, startedAtMs, timeoutMs }: OpenAsk): void {
    const afterMs = this.#scene.now() - startedAtMs;
    const when = life.isOver ? 'when its node has stopped' : `after ${afterMs} ms of ${timeoutMs}`;
    this.#scene.note(watch.member, this.#rule, `${what} is not settled ${when}`);
  }
}
