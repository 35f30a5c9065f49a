/**
 * Tracks the rooms of one kind that web pages watch through this process. It subscribes to a
 * running room that some page may read. Any other key is polled, because a subscription would count
 * against `maxObservers`, and would keep the room from being deleted after `forgetAfterMs`.
 */
import { fieldsOf } from '../fields.ts';
import { ROOMS } from '../limits/rooms.ts';
import type { Timer } from '../ports.ts';
import { isStopping, type LiveSink, type LiveState } from '../sharding/live/live-kind.ts';
import { runWithoutContext } from '../system/no-context.ts';
import type { Followers } from './followers.ts';
import { stateIn, type Update } from './protocol.ts';
import type { RoomClient } from './room-client.ts';

export class RoomWatches {
  readonly client: RoomClient;
  readonly followers: Followers;
  readonly #byKey = new Map<string, RoomWatch>();
  readonly #due = new Set<RoomWatch>();
  #polls = 0;

  constructor(client: RoomClient, followers: Followers) {
    this.client = client;
    this.followers = followers;
  }

  add(key: string, sink: LiveSink): () => void {
    const watch = this.#byKey.get(key) ?? new RoomWatch(this, key);
    this.#byKey.set(key, watch);
    watch.add(sink);
    return () => watch.remove(sink);
  }

  /** The last state of a room that is followed and runs on this node. */
  localState(key: string): LiveState | undefined {
    const state = this.#byKey.get(key)?.followedState;
    return state && this.followers.isLocal(this.client, key) ? state : undefined;
  }

  /** This process has changed the room, so its watchers need not wait for the next poll. */
  refresh(key: string): void {
    this.#byKey.get(key)?.refresh();
  }

  /** Called when the node has stopped. Clears all timers, so that none keeps the process alive. */
  suspend(): void {
    this.#due.clear();
    for (const watch of this.#byKey.values()) watch.release();
  }

  resume(): void {
    for (const watch of this.#byKey.values()) watch.refresh();
  }

  enqueue(watch: RoomWatch): void {
    this.#due.add(watch);
    if (this.#polls < ROOMS.maxPolls) void runWithoutContext(() => this.#poll());
  }

  delete(watch: RoomWatch): void {
    this.#byKey.delete(watch.key);
    this.#due.delete(watch);
  }

  async #poll(): Promise<void> {
    this.#polls += 1;
    for (const watch of this.#due) {
      this.#due.delete(watch);
      await watch.read();
    }
    this.#polls -= 1;
  }
}

/** The watchers of one key, which share its reads and its states. */
class RoomWatch {
  readonly key: string;
  readonly #all: RoomWatches;
  readonly #client: RoomClient;
  /** Each sink with the last state that it got. */
  readonly #sinks = new Map<LiveSink, LiveState | null | undefined>();
  /**
   * The sinks that have just been added. Each waits for a read that began after it was added, since
   * its page may already have a newer state than `#newest`.
   */
  readonly #joining = new Set<LiveSink>();
  /** Undefined while the state is unknown. */
  #newest: LiveState | null | undefined;
  #unfollow: (() => void) | null = null;
  #isReading = false;
  #isReadDue = false;
  #pollTimer: Timer = null;
  #frameTimer: Timer = null;

  constructor(all: RoomWatches, key: string) {
    this.key = key;
    this.#all = all;
    this.#client = all.client;
  }

  add(sink: LiveSink): void {
    this.#sinks.set(sink, undefined);
    this.#joining.add(sink);
    void this.read();
  }

  remove(sink: LiveSink): void {
    if (!this.#sinks.delete(sink)) return;
    this.#joining.delete(sink);
    if (this.#sinks.size === 0) {
      this.release();
      this.#all.delete(this);
    } else if (this.#unfollow && !this.#hasReader) this.#pollAfter(ROOMS.pollMs);
  }

  get followedState(): LiveState | undefined {
    return (this.#unfollow && this.#newest) || undefined;
  }

  refresh(): void {
    if (!this.#unfollow) this.#all.enqueue(this);
  }

  async read(): Promise<void> {
    this.#isReadDue = true;
    if (this.#isReading) return;
    this.#isReading = true;
    while (this.#isReadDue && this.#sinks.size > 0) {
      this.#isReadDue = false;
      await this.#readOnce();
    }
    this.#isReading = false;
  }

  async #readOnce(): Promise<void> {
    const { actors } = this.#client;
    const joined = [...this.#joining];
    const wasRunning = Boolean(actors.openLife);
    let state: LiveState | null;
    try {
      state = stateIn(await this.#all.followers.read(this.#client, this.key));
    } catch (error) {
      this.#pollAfter(ROOMS.pollMs);
      // Do not report an error if the node is stopping. Its pages keep their state, and reconnect
      // to another process.
      if (!wasRunning || !isStopping(actors)) this.#fail(error);
      return;
    }
    for (const sink of joined) this.#joining.delete(sink);
    if (state && state.life === this.#newest?.life) this.#advance(state);
    else {
      this.#endSubscription();
      this.#newest = state;
    }
    if (this.#hasReader) this.#follow();
    else this.#pollAfter(ROOMS.pollMs);
    for (const sink of joined) this.#deliver(sink);
    this.#show();
  }

  get #hasReader(): boolean {
    const newest = this.#newest;
    if (newest?.state.status !== 'active') return false;
    for (const sink of this.#sinks.keys()) if (sink.mayRead?.(newest) ?? true) return true;
    return false;
  }

  #follow(): void {
    if (this.#unfollow) return;
    this.#client.clock.clearTimeout(this.#pollTimer);
    // The subscription may already end during `subscribe`.
    let isEnded = false;
    this.#unfollow = () => {
      isEnded = true;
    };
    const unfollow = this.#all.followers.subscribe(this.#client, this.key, {
      updated: (update) => this.#updated(update),
      missed: () => void this.read(),
      complete: () => this.#pollAfter(ROOMS.frameMs),
      error: (error) => {
        if (fieldsOf(error).reason === 'not_found') return this.#pollAfter(ROOMS.frameMs);
        this.#pollAfter(ROOMS.pollMs);
        this.#fail(error);
      },
    });
    if (isEnded) unfollow();
    else this.#unfollow = unfollow;
  }

  #updated(update: Update): void {
    const state = stateIn(update);
    // The room was deleted or replaced by another with the same key. Poll, since only a fresh read
    // can tell which room is the current one.
    if (!state || state.life !== this.#newest?.life) return this.#pollAfter(ROOMS.frameMs);
    this.#advance(state);
    this.#show();
  }

  #advance(state: LiveState): void {
    const { revision = -1, version } = this.#newest ?? {};
    // A state with the same revision also counts as newer if its machine version differs, as after
    // a move to a node with another version.
    const isNewer =
      state.revision === revision ? state.version !== version : state.revision > revision;
    if (isNewer) this.#newest = state;
  }

  /** Delivers the newest state, at most once in `frameMs`. */
  #show(): void {
    if (this.#frameTimer !== null || this.#newest === undefined) return;
    const behind = [...this.#sinks.keys()].filter((sink) => this.#isBehind(sink));
    if (behind.length === 0) return;
    this.#frameTimer = this.#client.clock.setTimeout(() => {
      this.#frameTimer = null;
      this.#show();
    }, ROOMS.frameMs);
    for (const sink of behind) this.#deliver(sink);
    if (this.#unfollow && !this.#hasReader) this.#pollAfter(ROOMS.pollMs);
  }

  #isBehind(sink: LiveSink): boolean {
    const isWatching = this.#sinks.has(sink) && !this.#joining.has(sink);
    return isWatching && this.#sinks.get(sink) !== this.#newest;
  }

  #deliver(sink: LiveSink): void {
    if (this.#newest === undefined || !this.#isBehind(sink)) return;
    this.#sinks.set(sink, this.#newest);
    sink.next(this.#newest, []);
  }

  #fail(error: unknown): void {
    this.#newest = undefined;
    for (const sink of this.#sinks.keys()) {
      this.#sinks.set(sink, undefined);
      sink.error(error);
    }
  }

  #pollAfter(delayMs: number): void {
    const { clock, actors } = this.#client;
    this.#endSubscription();
    clock.clearTimeout(this.#pollTimer);
    if (this.#sinks.size === 0 || !actors.openLife) return;
    this.#pollTimer = clock.setTimeout(() => this.#all.enqueue(this), delayMs);
  }

  #endSubscription(): void {
    this.#unfollow?.();
    this.#unfollow = null;
  }

  release(): void {
    this.#endSubscription();
    this.#client.clock.clearTimeout(this.#pollTimer);
    this.#client.clock.clearTimeout(this.#frameTimer);
    this.#frameTimer = null;
    this.#isReadDue = false;
  }
}
