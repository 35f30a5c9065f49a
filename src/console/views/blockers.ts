/** Finds the halted entity that another entity waits for, as the command `show` does. */
import { LRUCache } from 'lru-cache';
import { CachedResult } from '../../durable/support/cached-result.ts';
import {
  type AwaitedView,
  blockersIn,
  type FollowedWork,
  followAwaited,
} from '../../inventory/awaited.ts';
import { type ConsoleUser, linkTo, seesMachine } from '../access/user.ts';
import { type InstanceRow, PAGE } from '../problems/source.ts';
import type { Blocker } from '../protocol/views.ts';
import type { World } from './world.ts';

/** The entities that one search reads. Each poll repeats it, and a table does so for each row. */
const MAX_READS = 20;
/** Two polls, and all tabs, share what they have read. */
const CACHE = { leastMs: 1_900, mostMs: 1_900 };
const MAX_CACHED = 2_000;

type ReadView = AwaitedView & { readonly parent?: string | undefined };

export class Blockers {
  readonly #world: World;
  readonly #views = new LRUCache<string, CachedResult<ReadView | 'missing'>>({
    max: MAX_CACHED,
  });
  readonly #halted = new Map<string, CachedResult<readonly InstanceRow[]>>();

  constructor(world: World) {
    this.#world = world;
  }

  /** The work of the entity `id`, with what it waits for. A hidden kind ends a path. */
  follow(user: ConsoleUser, id: string, view: AwaitedView): Promise<readonly FollowedWork[]> {
    let reads = 0;
    return followAwaited(id, view, async (kind, key) => {
      if (!seesMachine(user, `entity:${kind}`) || reads === MAX_READS) return 'unserved';
      reads += 1;
      return this.#read(kind, key);
    });
  }

  /** For a row of a table. A node that does not answer is a problem of its own on the overview. */
  async of(user: ConsoleUser, kind: string, key: string): Promise<Blocker | null> {
    const view = await this.viewOf(kind, key);
    return view && firstBlocker(user, await this.follow(user, `${kind}/${key}`, view));
  }

  /** Null if the entity is missing, or cannot be read now. */
  async viewOf(kind: string, key: string): Promise<ReadView | null> {
    const view = await this.#read(kind, key).catch(() => 'missing' as const);
    return view === 'missing' ? null : view;
  }

  /** The first page of the halted entities of a kind. A slow list is cached for longer. */
  haltedOf(machine: string): Promise<readonly InstanceRow[]> {
    const { source, clock } = this.#world;
    const list = async () => (await source.list({ machine, isHalted: true, limit: PAGE })).rows;
    const cached =
      this.#halted.get(machine) ?? new CachedResult(clock, list, { leastMs: CACHE.leastMs });
    this.#halted.set(machine, cached);
    return cached.get();
  }

  #read(kind: string, key: string): Promise<ReadView | 'missing'> {
    const { source, clock } = this.#world;
    const read = async () => {
      const view = await source.show({ machine: `entity:${kind}`, key });
      if (!view) return 'missing';
      // The context and the history would make the cache large.
      const { status, state, since, halted, isUnreadable, invocations, parent } = view;
      return { status, state, since, halted, isUnreadable, invocations, parent };
    };
    const cached = this.#views.get(`${kind}/${key}`) ?? new CachedResult(clock, read, CACHE);
    this.#views.set(`${kind}/${key}`, cached);
    return cached.get();
  }
}

export function firstBlocker(user: ConsoleUser, work: readonly FollowedWork[]): Blocker | null {
  const [first] = blockersIn(work);
  const link = first && linkTo(user, first.entity);
  return first && link?.kind ? { ...link, error: first.error } : null;
}
