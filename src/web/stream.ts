/**
 * The response to one `/watch` request. A state is encoded as a frame only when the reader is ready
 * for more, and only the newest state of each entity is kept until then. So a slow reader does not
 * cause frames to pile up, and never gets an outdated state.
 */
import { hash } from 'node:crypto';
import type { Frame } from '../client/protocol.ts';
import type { Seen } from '../durable/live.ts';
import type { LiveReport } from '../durable/machine/live-reports.ts';
import { WEB } from '../limits/web.ts';
import type { Timer } from '../ports.ts';
import { keepContext } from '../system/no-context.ts';
import { type Caller, remainingMs } from './caller.ts';
import type { FrameSink, FrameSource } from './exchange.ts';
import type { Settings } from './options.ts';
import { ChangeBackoff } from './views/change-backoff.ts';
import { changeOf } from './views/changes.ts';
import { bytesOf } from './views/held-states.ts';
import { jsonOf } from './views/json-tree.ts';
import type { KeptView, KeptViews } from './views/kept-views.ts';
import { type PatchMemory, ProgressPatches } from './views/progress-patches.ts';
import {
  jsonWith,
  MISSING,
  type Reported,
  type Shown,
  textOf,
  UNAVAILABLE,
  type Views,
} from './views.ts';

export interface Wanted {
  /** Identifies the entity. It is the same in all streams that watch it. */
  readonly id: string;
  /** The entity's index in the request. */
  readonly at: number;
  readonly kind: string;
  readonly key: string;
  /** Undefined if no entity can have this kind and key. */
  readonly views: Views | undefined;
}

/** The budget for the states that a stream keeps in this process. */
export interface Memory extends PatchMemory {
  /**
   * The views that pages have received. They have a separate budget, so that they never displace a
   * state or a progress report.
   */
  readonly views: KeptViews;
  /** Notes the size of a held state. If it does not fit, the stream must release it. */
  fits(id: unknown, bytes: number): boolean;
}

/** What a stream remembers of a state that it has sent. */
interface Sent {
  /** The view that was sent, from which the next patch is computed. Undefined if it is not kept. */
  readonly view: KeptView | undefined;
  /** A hash of the view that was sent, if that view itself is not kept. */
  readonly looks: string;
  readonly progress: string;
  readonly backoff: ChangeBackoff;
}

interface StreamMode {
  readonly isPoll: boolean;
  /** Whether `caller` took so long that the page has had to mark its states as stale. */
  readonly wasLate: boolean;
  readonly takesPatches: boolean;
  readonly takesChanges: boolean;
  /**
   * Whether the client accepts a response that covers only the first `entitiesPerStream` entities
   * of its request.
   */
  readonly takesPart: boolean;
}

const BYE = JSON.stringify({ type: 'bye' } satisfies Frame);
const PING = JSON.stringify({ type: 'ping' } satisfies Frame);

export class Stream {
  readonly body: FrameSource;
  readonly #caller: Caller;
  readonly #settings: Settings;
  readonly #memory: Memory;
  readonly #ended: () => void;
  /** The rules run in the async context of this request, whoever has caused the change. */
  readonly #inRequest = keepContext();
  /**
   * For each entity with an unsent state, a function that computes what the caller may see of the
   * newest one. Null is a placeholder for an initial state that has not arrived yet, so that a slow
   * reader gets the initial states in the order of its request.
   */
  readonly #waiting = new Map<Wanted, (() => Shown | Reported) | null>();
  /** The last state that was sent of each entity. */
  readonly #sent = new Map<Wanted, Sent>();
  /** For each entity that is followed, the function that ends its watch and frees its memory. */
  readonly #unfollows = new Map<Wanted, () => void>();
  #wanted: readonly Wanted[] = [];
  /** Null for a poll, and for a client that takes no patches. */
  #patches: ProgressPatches | null = null;
  /**
   * The entities whose views are sent as patches. An entity is removed for the rest of the stream
   * once its view has not fitted into the memory budget.
   */
  #withChanges = new Set<Wanted>();
  #isPoll = false;
  #wasLate = false;
  #takesPart = false;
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
  #reader: FrameSink | null = null;

  constructor(caller: Caller, settings: Settings, memory: Memory, ended: () => void) {
    this.#caller = caller;
    this.#settings = settings;
    this.#memory = memory;
    this.#ended = ended;
    this.body = {
      resume: (sink) => {
        this.#reader = sink;
        this.#flush();
      },
      cancel: () => {
        this.#reader = null;
        this.end();
      },
    };
  }

  /**
   * Starts watching the entities. If the request is a poll, the response ends after the first state
   * of each.
   */
  begin(wanted: readonly Wanted[], mode: StreamMode): void {
    const { isPoll, takesPatches, takesChanges, takesPart } = mode;
    const { limits, live } = this.#settings;
    this.#wanted = wanted;
    this.#isPoll = isPoll;
    this.#wasLate = mode.wasLate;
    this.#takesPart = takesPart;
    if (takesChanges && !isPoll) this.#withChanges = new Set(wanted);
    if (takesPatches && !isPoll) this.#patches = new ProgressPatches(this.#memory);
    const longestMs = limits.streamMs * (1 - live.random.float() * WEB.jitterShare);
    const maxDurationMs = Math.min(longestMs, remainingMs(this.#caller, live.clock));
    this.#endWithin(maxDurationMs);
    this.#planPing();
    // A watch reports nothing while no node serves its entity. So mark such entities as unavailable
    // after a timeout, which must be short enough that the stream is still open.
    const firstMs = Math.min(limits.askMs, maxDurationMs / 2);
    this.#firstTimer = live.clock.setTimeout(() => {
      for (const each of wanted) {
        if (this.#waiting.get(each) !== null) continue;
        this.#queueState(each, () => UNAVAILABLE);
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
    for (const unfollow of this.#unfollows.values()) unfollow();
    this.#waiting.clear();
    this.#withChanges.clear();
    for (const { view } of this.#sent.values()) this.#memory.views.release(view);
    this.#sent.clear();
    this.#patches?.clear();
    this.#ended();
    this.#flush();
  }

  #follow(wanted: Wanted): void {
    const { views, key } = wanted;
    if (!views) return this.#queueState(wanted, () => MISSING);
    if (this.#isOver) return;
    // Watchers share the state of an entity, but each poll reads a copy of its own.
    const id = this.#isPoll ? wanted : wanted.id;
    let unwatch = () => {};
    const unfollow = () => {
      this.#unfollows.delete(wanted);
      this.#memory.release(id);
      unwatch();
    };
    /** True until the reader has taken the newest stored state. */
    let isViewDue = false;
    const encode = (view: object) => {
      const last = this.#sent.get(wanted);
      const isWhole = !this.#withChanges.has(wanted) || last?.backoff.skipsNext();
      return isWhole ? jsonOf(view) : this.#memory.views.treeOf(wanted.id, view, last?.view);
    };
    const show = (seen: Seen | null, reports: readonly LiveReport[]) => {
      if (isViewDue) {
        isViewDue = false;
        return views.stateFor(this.#caller, key, seen, reports, encode);
      }
      return views.reportsFor(this.#caller, key, seen, reports);
    };
    const queue = (seen: Seen | null, reports: readonly LiveReport[]) => {
      if (this.#isOver) return;
      if (this.#memory.fits(id, bytesOf(seen?.state) + bytesOf(reports))) {
        return this.#queueState(wanted, () => show(seen, reports));
      }
      unfollow();
      // A caller without the right to read must not learn that the entity exists.
      const state = this.#inRequest(() => views.stateFor(this.#caller, key, seen));
      this.#queueUnwatched(wanted, state === MISSING);
    };
    const next = (seen: Seen | null, reports: readonly LiveReport[] = []) => {
      isViewDue = true;
      queue(seen, reports);
    };
    // Send unstored progress reports only as patches. Without patches, each would be sent in full,
    // so the page then gets only the stored reports.
    const reported = (seen: Seen | null, reports: readonly LiveReport[]) => {
      if (isViewDue || this.#patches?.has(wanted)) queue(seen, reports);
    };
    const error = (cause: unknown) => this.#queueState(wanted, () => views.failed(cause));
    const { progress } = views.exposure;
    this.#memory.hold(id);
    this.#unfollows.set(wanted, unfollow);
    const sink = { next, reportsOf: [...progress.keys()], reported, error };
    if (this.#isPoll) views.audience.poll(this.#caller, key).then(next, error);
    else unwatch = views.audience.watch(this.#caller, key, sink, this.#wasLate);
  }

  /**
   * Queues `missing` or `unavailable` for an entity that is no longer watched. This is a separate
   * method because a closure in the scope of the state would keep that state in memory.
   */
  #queueUnwatched(wanted: Wanted, isMissing: boolean): void {
    this.#queueState(wanted, () => (isMissing ? MISSING : UNAVAILABLE));
  }

  #queueState(wanted: Wanted, state: () => Shown | Reported): void {
    if (this.#isOver) return;
    this.#waiting.set(wanted, state);
    this.#flush();
  }

  #flush(): void {
    // Check `#hasSaidBye`, because `write` calls this method again if the reader has several
    // pending reads, and may do so before the stream is closed.
    for (let reader = this.#reader; reader && !this.#hasSaidBye; reader = this.#reader) {
      this.#reader = null;
      const frame = this.#nextFrame();
      this.#hasSaidBye = frame === BYE;
      if (!frame || reader.write(`data: ${frame}\n\n`)) this.#reader = reader;
      if (frame === BYE) reader.close();
      if (!frame) return;
    }
  }

  /** The JSON of a `Frame`. */
  #nextFrame(): string | undefined {
    const { limits, live } = this.#settings;
    if (!this.#hasGreeted) {
      this.#hasGreeted = true;
      const now = live.clock.wallNow();
      const hello: Frame = { type: 'hello', caller: this.#caller.id, now, pingMs: limits.pingMs };
      const limit = this.#takesPart && { limit: limits.entitiesPerStream };
      return JSON.stringify({ ...hello, ...limit } satisfies Frame);
    }
    // Check for an expired login before each frame, because the timer for it may be late, and the
    // wall clock may jump.
    if (remainingMs(this.#caller, live.clock) <= 0) this.end();
    if (this.#isPoll && this.#sent.size === this.#wanted.length) this.end();
    for (const [wanted, make] of this.#waiting) {
      if (!make) continue;
      this.#waiting.delete(wanted);
      const frame = this.#frameOf(wanted, this.#inRequest(make));
      if (frame) return frame;
    }
    if (this.#isOver) return BYE;
    if (!this.#isPingDue) return undefined;
    this.#isPingDue = false;
    return PING;
  }

  /** The shortest frame that gives the page this state. Undefined if the page has it already. */
  #frameOf(wanted: Wanted, state: Shown | Reported): string | undefined {
    const { at, kind, key } = wanted;
    const last = this.#sent.get(wanted);
    const sent = this.#remember(wanted, state);
    const { progress } = sent;
    const patch =
      last?.view && typeof state.looks === 'object' ? changeOf(last.view.tree, state.looks) : null;
    if (patch && sent.view) sent.backoff.note(patch, sent.view.tree);
    if (state.looks === undefined || (patch === null ? looksAlike(last, sent) : patch === '')) {
      // Send no frame if nothing that this caller can see has changed.
      if (last?.progress === progress) return undefined;
      const change = this.#patches?.changeTo(wanted, state);
      this.#patches?.remember(wanted, state);
      if (change) return JSON.stringify({ type: 'patch', at, ...change } satisfies Frame);
      return jsonWith({ type: 'progress', kind, key }, { ...state, looks: '{}' });
    }
    this.#patches?.remember(wanted, state);
    this.#hasUnavailable ||= state === UNAVAILABLE;
    // If an entity is unavailable, end the stream soon so that the page retries, but only after
    // every entity has had a state. An earlier end would cut off the same slow entities in each of
    // the page's streams.
    const hasSentAll = this.#sent.size === this.#wanted.length;
    if (this.#hasUnavailable && hasSentAll) this.#endWithin(WEB.unavailableMs);
    if (patch === null) return jsonWith({ type: 'state', kind, key }, state);
    const reports = state.progress ? `,"progress":${state.progress}` : '';
    return `{"type":"change","at":${at},"revision":${state.revision},"patch":${patch}${reports}}`;
  }

  #remember(wanted: Wanted, state: Shown | Reported): Sent {
    let { view, looks = '', backoff = new ChangeBackoff() } = this.#sent.get(wanted) ?? {};
    if (state.looks !== undefined) {
      const tree = typeof state.looks === 'string' ? undefined : state.looks;
      const next = tree && { caller: this.#caller.id, entity: wanted.id, tree };
      view = this.#memory.views.replace(view, next);
      if (next && !view) this.#withChanges.delete(wanted);
      looks = view ? '' : digestOf(textOf(state.looks));
    }
    const sent = { view, looks, progress: digestOf(state.progress), backoff };
    this.#sent.set(wanted, sent);
    return sent;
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

/**
 * Whether two sent views are equal. It compares hashes, so that a kept view can be compared with
 * one that was sent in full and not kept.
 */
function looksAlike(last: Sent | undefined, next: Sent): boolean {
  const digest = ({ view, looks }: Sent) => (view ? digestOf(textOf(view.tree)) : looks);
  return last !== undefined && digest(last) === digest(next);
}

function digestOf(json: string | undefined): string {
  return json === undefined ? '' : hash('sha256', json, 'base64');
}
