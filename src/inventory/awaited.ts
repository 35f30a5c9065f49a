/** Follows the entities that an entity waits for, to find out why it is waiting. */
import { thrownText } from '../errors/short-text.ts';
import type { InstanceView, InvocationView } from './view.ts';

/** One search reads at most so many entities, since a parent may have hundreds of children. */
const MAX_READS = 100;
/** Each level is read in parallel, so a search takes at most so many timeouts. */
const MAX_DEPTH = 5;

export type AwaitedView = Pick<
  InstanceView,
  'status' | 'state' | 'since' | 'halted' | 'isUnreadable' | 'invocations'
>;

/** Reads one entity. `unserved` means that the reader has no source for the kind. May reject. */
export type ReadEntity = (
  kind: string,
  key: string,
) => Promise<AwaitedView | 'missing' | 'unserved'>;

/** The receiver of an `askEntity`, or the child of a `runEntity`. */
export type AwaitedEntity =
  | {
      readonly status: 'active' | 'done' | 'halted' | 'unreadable';
      readonly state: string;
      readonly since: number;
      /** The cause of the halt. */
      readonly error: string | null;
      /** Empty if this entity already appears earlier in the result, where its work is listed. */
      readonly work: readonly FollowedWork[];
    }
  /**
   * `cycle`: the entity waits for itself, directly or through others. `skipped`: the search reached
   * its limit before reading the entity.
   */
  | { readonly status: 'missing' | 'unserved' | 'cycle' | 'skipped' }
  /** The read has failed. */
  | { readonly status: 'unknown'; readonly error: string };

export interface FollowedWork extends InvocationView {
  /**
   * The entity that this work waits for. It is left out if the waiting entity is halted, because
   * the halt then explains the wait.
   */
  readonly awaited?: AwaitedEntity;
}

/** An awaited entity that cannot continue without an operator. */
export interface Blocker {
  /** As `kind/key`. */
  readonly entity: string;
  readonly status: 'halted' | 'unreadable';
  readonly error: string;
}

type Reading = Awaited<ReturnType<ReadEntity>> | { readonly failure: string };

/** Returns the work of the entity `id`, each piece with what it waits for. Never rejects. */
export async function followAwaited(
  id: string,
  view: AwaitedView,
  read: ReadEntity,
): Promise<readonly FollowedWork[]> {
  const readings = await readLevels(id, view, read);
  const expanded = new Set<string>();
  const follow = (waiting: AwaitedView, path: readonly string[]): readonly FollowedWork[] =>
    workOf(waiting).map((work) => {
      if (work.entity === null || waiting.halted !== null) return work;
      return { ...work, awaited: describe(work.entity, path) };
    });
  const describe = (entity: string, path: readonly string[]): AwaitedEntity => {
    if (path.includes(entity)) return { status: 'cycle' };
    const found = readings.get(entity) ?? 'skipped';
    if (typeof found === 'string') return { status: found };
    if ('failure' in found) return { status: 'unknown', error: found.failure };
    const isRepeated = expanded.has(entity);
    expanded.add(entity);
    const work = isRepeated ? [] : follow(found, [...path, entity]);
    const { state, since, halted: error } = found;
    return { status: statusOf(found), state, since, error, work };
  };
  return follow(view, [id]);
}

/** The halted and unreadable entities in the result of `followAwaited`, each once. */
export function blockersIn(work: readonly FollowedWork[]): readonly Blocker[] {
  const all = work.flatMap(({ entity, awaited, isUnawaited }): readonly Blocker[] => {
    if (isUnawaited || entity === null || awaited === undefined || !('work' in awaited)) return [];
    const { status, error } = awaited;
    if (status !== 'halted' && status !== 'unreadable') return blockersIn(awaited.work);
    return [{ entity, status, error: error ?? '' }];
  });
  return [...new Map(all.map((each) => [each.entity, each])).values()];
}

/** Reads breadth first, so that the bounds cut off the most distant entities. */
async function readLevels(id: string, view: AwaitedView, read: ReadEntity) {
  const readings = new Map<string, Reading>();
  let level: readonly Reading[] = [view];
  for (let depth = 0; depth < MAX_DEPTH; depth += 1) {
    const unread = [...new Set(level.flatMap(awaitedBy))]
      .filter((entity) => entity !== id && !readings.has(entity))
      .slice(0, MAX_READS - readings.size);
    const reads = unread.map(async (entity) => {
      const reading = await readOne(entity, read);
      readings.set(entity, reading);
      return reading;
    });
    level = await Promise.all(reads);
  }
  return readings;
}

async function readOne(entity: string, read: ReadEntity): Promise<Reading> {
  const slash = entity.indexOf('/');
  try {
    return await read(entity.slice(0, slash), entity.slice(slash + 1));
  } catch (error) {
    return { failure: thrownText(error) };
  }
}

function awaitedBy(reading: Reading): readonly string[] {
  if (typeof reading === 'string' || 'failure' in reading || reading.halted !== null) return [];
  return workOf(reading).flatMap(({ entity }) => entity ?? []);
}

function workOf({ invocations }: AwaitedView): readonly InvocationView[] {
  return invocations.flatMap(({ work = [] }) => work);
}

function statusOf({ status, halted, isUnreadable }: AwaitedView) {
  if (halted !== null) return isUnreadable ? 'unreadable' : 'halted';
  return status === 'done' ? 'done' : 'active';
}
