/**
 * Finds the states that contain halted entities, and the states in which other entities wait for
 * those.
 */
import { type AwaitedView, blockersIn, type FollowedWork } from '../../inventory/awaited.ts';
import type { Obstacle } from '../protocol/views.ts';
import { type MachineTotal, PAGE, type Source } from './source.ts';

/**
 * The store cannot count blocked entities, so they are found by reading the ancestors of halted
 * ones: this many for each kind.
 */
const MAX_FOLLOWED = 10;
const MAX_ANCESTORS = 4;

export interface FoundObstacle {
  readonly machine: string;
  /** The paths of the active leaf states, joined by commas. */
  readonly state: string;
  /** The id of the state that waits for the halted entity, if its node has said so. */
  readonly within?: string | undefined;
  readonly obstacle: Obstacle;
}

interface Entities {
  /** Null if the entity is missing, or cannot be read now. */
  viewOf(
    kind: string,
    key: string,
  ): Promise<(AwaitedView & { readonly parent?: string | undefined }) | null>;
  follow(id: string, view: AwaitedView): Promise<readonly FollowedWork[]>;
}

/** Never rejects: a read that fails leaves its states unmarked. */
export async function findObstacles(
  source: Pick<Source, 'list'>,
  entities: Entities,
  halted: readonly Pick<MachineTotal, 'machine'>[],
): Promise<readonly FoundObstacle[]> {
  const found = halted.map(async ({ machine }): Promise<readonly FoundObstacle[]> => {
    const page = await source.list({ machine, isHalted: true, limit: PAGE }).catch(() => null);
    const rows = page?.rows ?? [];
    const kind = machine.slice('entity:'.length);
    const above = rows.slice(0, MAX_FOLLOWED).map(({ key }) => blockedAbove(entities, kind, key));
    return [
      ...rows.map(({ state }): FoundObstacle => ({ machine, state, obstacle: 'halted' })),
      ...(await Promise.all(above)).flat(),
    ];
  });
  return (await Promise.all(found)).flat();
}

/** The ancestors that still wait for a halted entity. */
async function blockedAbove(entities: Entities, kind: string, key: string) {
  const found: FoundObstacle[] = [];
  let view = await entities.viewOf(kind, key);
  for (let level = 0; view?.parent && level < MAX_ANCESTORS; level += 1) {
    const id: string = view.parent;
    const parentKind = id.slice(0, id.indexOf('/'));
    view = await entities.viewOf(parentKind, id.slice(parentKind.length + 1));
    if (view === null) break;
    const work = await entities.follow(id, view);
    const awaited = work.flatMap((each) => (blockersIn([each]).length > 0 ? [each.entity] : []));
    if (awaited.length === 0) break;
    for (const { work: own = [], invokedBy: within } of view.invocations) {
      if (!own.some(({ entity }) => awaited.includes(entity))) continue;
      found.push({
        machine: `entity:${parentKind}`,
        state: view.state,
        within,
        obstacle: 'blocked',
      });
    }
  }
  return found;
}
