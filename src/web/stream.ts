/**
 * The response to one `/watch`. A state becomes a frame only when the reader asks for more, and
 * only the newest of each entity waits. So a slow reader costs no memory, and gets nothing
 * outdated.
 */
import type { Frame } from '../client/protocol.ts';
import type { Seen } from '../durable/live.ts';
import { WEB } from '../limits.ts';
import type { Timer } from '../ports.ts';
import { type Caller, remainingMs } from './caller.ts';
import type { Settings } from './options.ts';
import { jsonWith, MISSING, type Shown, UNAVAILABLE, type Views } from './views.ts';

export interface Wanted {
  readonly kind: string;
  readonly key: string;
  /** Undefined if no entity can have this kind and key. */
  readonly views: Views | undefined;
}

const encoder = new TextEncoder();
const BYE = JSON.stringify({ type: 'bye' } satisfies Frame);
const PING = JSON.stringify({ type: 'ping' } satisfies Frame);

export class Stream {
  readonly body: ReadableStream<Uint8Array>;
  readonly #caller: Caller;
  readonly #settings: Settings;
  readonly #ended: () => void;
  /**
   * Makes the newest state of each entity that has one to tell. Null keeps the place of a first
   * state, so that a slow reader gets those in the order of its request.
   */
  readonly #waiting = new Map<Wanted, (() => Shown) | null>();
  /** The last state that was sent of each entity. */
  readonly #sent = new Map<Wanted, Shown>();
  readonly #unwatches: (() => void)[] = [];
  #wanted: readonly Wanted[] = [];
  #isPoll = false;
  #hasGreeted = false;
  #hasSaidBye = false;
  #isPingDue = false;
  #hasUnavailable = false;
  #isOver = false;
  #endsAt = Number.POSITIVE_INFINITY;
  #endTimer: Timer;
  #pingTimer: Timer;
  #firstTimer: Timer;
  /** Set while the reader waits for a frame. */
  #reader: ReadableStreamDefaultController<Uint8Array> | null = null;

  constructor(caller: Caller, settings: Settings, ended: () => void) {
    this.#caller = caller;
    this.#settings = settings;
    this.#ended = ended;
    this.body = new ReadableStream<Uint8Array>(
      {
        pull: (controller) => {
          this.#reader = controller;
          this.#flush();
        },
        cancel: () => {
          this.#reader = null;
          this.end();
        },
      },
      { highWaterMark: 0 },
    );
  }

  /** A poll ends after the first state of each entity. */
  begin(wanted: readonly Wanted[], isPoll: boolean): void {
    const { limits, live } = this.#settings;
    this.#wanted = wanted;
    this.#isPoll = isPoll;
    const longestMs = limits.streamMs * (1 - live.random.float() * WEB.jitterShare);
    const lifeMs = Math.min(longestMs, remainingMs(this.#caller, live.clock));
    this.#endWithin(lifeMs);
    this.#planPing();
    // A watch waits in silence for a node that serves its entity. The stream must live to tell it.
    const firstMs = Math.min(limits.askMs, lifeMs / 2);
    this.#firstTimer = live.clock.setTimeout(() => {
      for (const each of wanted) {
        if (this.#waiting.get(each) !== null) continue;
        this.#tell(each, () => UNAVAILABLE);
        void each.views?.explain(each.key);
      }
    }, firstMs);
    for (const each of wanted) this.#waiting.set(each, null);
    for (const each of wanted) this.#follow(each);
  }

  /** Frees all that the stream holds, whether or not its reader takes the last frame. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const timer of [this.#endTimer, this.#pingTimer, this.#firstTimer]) {
      this.#settings.live.clock.clearTimeout(timer);
    }
    for (const unwatch of this.#unwatches.splice(0)) unwatch();
    this.#waiting.clear();
    this.#sent.clear();
    this.#ended();
    this.#flush();
  }

  #follow(wanted: Wanted): void {
    const { views, key } = wanted;
    if (!views) return this.#tell(wanted, () => MISSING);
    const next = (seen: Seen | null) =>
      this.#tell(wanted, () => views.stateFor(this.#caller, key, seen));
    const error = (cause: unknown) => this.#tell(wanted, () => views.failed(cause));
    const { live } = views.exposure;
    if (this.#isPoll) live.read(key).then(next, error);
    else this.#unwatches.push(live.watch(key, { next, error }));
  }

  #tell(wanted: Wanted, state: () => Shown): void {
    if (this.#isOver) return;
    this.#waiting.set(wanted, state);
    this.#flush();
  }

  #flush(): void {
    const reader = this.#reader;
    // With several open reads, `enqueue` comes back here before the stream is closed.
    if (!reader || this.#hasSaidBye) return;
    this.#reader = null;
    const frame = this.#nextFrame();
    if (!frame) {
      this.#reader = reader;
      return;
    }
    this.#hasSaidBye = frame === BYE;
    reader.enqueue(encoder.encode(`data: ${frame}\n\n`));
    if (frame === BYE) reader.close();
  }

  /** The JSON of a `Frame`. */
  #nextFrame(): string | undefined {
    const { limits, live } = this.#settings;
    if (!this.#hasGreeted) {
      this.#hasGreeted = true;
      const now = live.clock.wallNow();
      const hello: Frame = { type: 'hello', caller: this.#caller.id, now, pingMs: limits.pingMs };
      return JSON.stringify(hello);
    }
    // The timer may be late, and the date may jump.
    if (remainingMs(this.#caller, live.clock) <= 0) this.end();
    if (this.#isPoll && this.#sent.size === this.#wanted.length) this.end();
    for (const [wanted, make] of this.#waiting) {
      if (!make) continue;
      this.#waiting.delete(wanted);
      const state = make();
      const { kind, key } = wanted;
      const last = this.#sent.get(wanted);
      this.#sent.set(wanted, state);
      if (last?.looks === state.looks) {
        // A step of which this caller sees nothing makes no frame.
        if (last.progress === state.progress) continue;
        return jsonWith({ type: 'progress', kind, key }, { ...state, looks: '{}' });
      }
      this.#hasUnavailable ||= state === UNAVAILABLE;
      // An earlier end would cut off the same slow entities in each stream of the page.
      const hasToldAll = this.#sent.size === this.#wanted.length;
      if (this.#hasUnavailable && hasToldAll) this.#endWithin(WEB.unavailableMs);
      return jsonWith({ type: 'state', kind, key }, state);
    }
    if (this.#isOver) return BYE;
    if (!this.#isPingDue) return undefined;
    this.#isPingDue = false;
    return PING;
  }

  #planPing(): void {
    const { limits, live } = this.#settings;
    this.#pingTimer = live.clock.setTimeout(() => {
      this.#isPingDue = true;
      this.#planPing();
      this.#flush();
    }, limits.pingMs);
  }

  #endWithin(ms: number): void {
    const { clock } = this.#settings.live;
    if (this.#isOver || clock.now() + ms >= this.#endsAt) return;
    this.#endsAt = clock.now() + ms;
    clock.clearTimeout(this.#endTimer);
    this.#endTimer = clock.setTimeout(() => this.end(), ms);
  }
}
