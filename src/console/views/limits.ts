/** The limits of steps, as far as a user may see them. */
import type { LimitStatus } from '../../durable/permits/limit-queries.ts';
import { EntityError } from '../../errors/durable.ts';
import { type ConsoleUser, seesMachine } from '../access/user.ts';
import type { LimitRow } from '../protocol/views.ts';

/** A limit is visible if one of its kinds is. */
export function visibleLimits(all: readonly LimitStatus[], user: ConsoleUser): LimitRow[] {
  const isVisible = (kind: string) => seesMachine(user, `entity:${kind}`);
  // A pause applies to each database that has a limit of its name.
  const shared = new Set(all.flatMap(({ name, kinds }) => (kinds.every(isVisible) ? [] : name)));
  return all
    .map(({ kinds, paused, ...limit }) => ({
      ...limit,
      kinds: kinds.filter(isVisible),
      isShared: shared.has(limit.name),
      paused: paused && { until: paused.until?.getTime() ?? null, by: paused.by },
    }))
    .filter(({ kinds }) => kinds.length > 0);
}

/** A call of `limits` asks every kind, so its error may name one that the user may not see. */
export function visibleError(error: unknown, user: ConsoleUser): unknown {
  if (user.kinds === undefined) return error;
  if (error instanceof EntityError && seesMachine(user, `entity:${error.entity}`)) return error;
  return new Error('the limits cannot be read now: a node or its store does not answer');
}
