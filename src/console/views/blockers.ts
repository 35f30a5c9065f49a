/** Finds the halted entity that another entity waits for, as the command `show` does. */
import { LRUCache } from 'lru-cache';
import { CachedResult } from '../../durable/support/cached-result.ts';
import {
  type AwaitedView,
  blockersIn,
  type FollowedWork,
  followAwaited,
} from '../../inventory/awaited.ts';
import { type ConsoleUser, linkTo } from '../access/user.ts';
import { findObstacles, NO_OBSTACLES, type Obstacles } from '../problems/obstacles.ts';
import type { FoundView } from '../problems/source.ts';
import type { Blocker } from '../protocol/views.ts';
import { LastKnown } from './last-known.ts';
import type { Scene, World } from './world.ts';

/**
 * The most entities that one search reads. It is low because each poll repeats the search, for each
 * row of a table.
 */
const MAX_READS = 20;
/** Reads are cached for just under two poll intervals, and shared by all browser tabs. */
const CACHE = { leastMs: 1_900, mostMs: 1_900 };
const MAX_CACHED = 2_000;
/**
 * How long the result of the search for blocked entities is kept. A search that has read more
 * entities is repeated less often, even if the numbers of halted entities keep changing.
 */
const KEEP = { leastMs: 15_000, msPerRead: 60, msPerReadIfChanged: 20 };

type ReadView = AwaitedView &
  Pick<FoundView, 'parent' | 'states'> & {
    /** Whether a halt has kept the output of a step. */
    readonly hasOutputs: boolean;
    /** Whether it has halted in an `atMostOnce` call whose outcome is unknown. */
    readonly hasUnknownCall: boolean;
  };

export class Blockers {
  readonly #world: World;
  readonly #views = new LRUCache<string, CachedResult<ReadView | 'missing'>>({
    max: MAX_CACHED,
  });
  readonly #obstacles: LastKnown<Obstacles>;
  /** The numbers of halted entities at the start of the last search. */
  #searchedAt = '';

  constructor(world: World) {
    this.#world = world;
    this.#obstacles = new LastKnown(world.clock);
  }

  /** The work of the entity `id`, with what it waits for, also in kinds that a user may not see. */
  follow(id: string, view: AwaitedView): Promise<readonly FollowedWork[]> {
    let reads = 0;
    return followAwaited(id, view, async (kind, key) => {
      if (reads === MAX_READS) return 'unserved';
      reads += 1;
      return this.#read(kind, key);
    });
  }

  /**
   * The halted entity that blocks one row of a table, or null. A failed read also gives null, since
   * the overview reports unresponsive nodes separately.
   */
  async of(user: ConsoleUser, kind: string, key: string): Promise<Blocker | null> {
    const view = await this.viewOf(kind, key);
    return view && firstBlocker(user, await this.follow(`${kind}/${key}`, view));
  }

  /** Whether the parent of the entity `id` waits for it. If it cannot be read, it is assumed to. */
  async isAwaitedByParent(id: string, { parent, status }: Pick<ReadView, 'parent' | 'status'>) {
    if (!parent || status === 'done') return false;
    const slash = parent.indexOf('/');
    const view = await this.#read(parent.slice(0, slash), parent.slice(slash + 1)).catch(
      () => null,
    );
    if (view === null || view === 'missing') return view === null;
    return view.invocations.some(({ work = [] }) =>
      work.some(({ entity, isUnawaited }) => entity === id && !isUnawaited),
    );
  }

  /** Null if the entity is missing, or cannot be read now. */
  async viewOf(kind: string, key: string): Promise<ReadView | null> {
    const view = await this.#read(kind, key).catch(() => 'missing' as const);
    return view === 'missing' ? null : view;
  }

  /** Finds the halted and the blocked entities. The result is shared by all users. */
  async obstacles(halted: Scene['halted']): Promise<Obstacles> {
    if (halted.length === 0) return NO_OBSTACLES;
    const world = this.#world;
    const counts = halted.map((each) => `${each.machine} ${each.halted}`).join();
    const search = async () => {
      this.#searchedAt = counts;
      const readers = {
        source: world.source,
        handleOf: (kind: string) => world.handleOf(kind),
        read: (kind: string, key: string) => this.#read(kind, key),
      };
      return findObstacles(readers, await world.machines());
    };
    const known = await this.#obstacles.get(search, ({ cost }) =>
      this.#searchedAt === counts
        ? Math.max(KEEP.leastMs, cost * KEEP.msPerRead)
        : cost * KEEP.msPerReadIfChanged,
    );
    return known?.value ?? { ...NO_OBSTACLES, isPartial: true };
  }

  /** Discards what has been read, so that a user soon sees the effect of their action. */
  expire(): void {
    this.#searchedAt = '';
    this.forgetViews();
  }

  forgetViews(): void {
    this.#views.clear();
  }

  #read(kind: string, key: string): Promise<ReadView | 'missing'> {
    const { source, clock } = this.#world;
    const read = async () => {
      const view = await source.show({ machine: `entity:${kind}`, key });
      if (!view) return 'missing';
      // The context and the history would make the cache large.
      const { status, state, since, halted, isUnreadable, invocations, parent, states } = view;
      const hasOutputs = (view.keptOutputs ?? []).length > 0;
      const hasUnknownCall = view.atMostOnceSteps !== undefined;
      const position = { status, state, states, since };
      return { ...position, halted, isUnreadable, invocations, parent, hasOutputs, hasUnknownCall };
    };
    const cached = this.#views.get(`${kind}/${key}`) ?? new CachedResult(clock, read, CACHE);
    this.#views.set(`${kind}/${key}`, cached);
    return cached.get();
  }
}

/**
 * Returns the first halted entity that the work waits for, preferring one that the user may see.
 * For a hidden one, the result says only that it exists.
 */
export function firstBlocker(user: ConsoleUser, work: readonly FollowedWork[]): Blocker | null {
  const [first] = blockersIn(visibleWork(user, work));
  const link = first && linkTo(user, first.entity);
  if (first && link?.kind)
    return {
      ...link,
      error: first.error,
      ...(first.status === 'unreadable' && { isUnreadable: true }),
    };
  return blockersIn(work).length > 0 ? { kind: null } : null;
}

/** Cuts the tree of awaited entities at each entity whose kind the user may not see. */
function visibleWork(user: ConsoleUser, work: readonly FollowedWork[]): readonly FollowedWork[] {
  return work.map(({ awaited, ...own }) => {
    if (own.entity === null || !awaited || linkTo(user, own.entity).kind === null) return own;
    const inner = 'work' in awaited && { work: visibleWork(user, awaited.work) };
    return { ...own, awaited: { ...awaited, ...inner } };
  });
}
