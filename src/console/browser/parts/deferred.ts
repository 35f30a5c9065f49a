/** Counts deferred events by type, so that a burst takes one row. */
import type { InstanceView } from '../../protocol/views.ts';

/** `since` is the time of the oldest event. It is unknown if all of them wait in the store. */
export function deferredByType({
  deferred,
  overflow,
}: Pick<InstanceView, 'deferred' | 'overflow'>) {
  const stored = new Map(Object.entries(overflow));
  const types = new Set([...deferred.map(({ event }) => event), ...stored.keys()]);
  return [...types].map((event) => {
    const own = deferred.filter((each) => each.event === event);
    return { event, count: own.length + (stored.get(event) ?? 0), since: own[0]?.at };
  });
}
