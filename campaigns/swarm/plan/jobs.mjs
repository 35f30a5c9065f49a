// What a plan implies for a job, for both the application and the oracles.
//
// Each run of a job has an id: `KEY~OPERATION`, and then `/PART.ITEM` for each level of children.
import { times, total } from '../lists.mjs';

export const DEFAULT_TIMEOUT_MS = 60_000;

/** `isDue` takes the minute in UTC. Kathmandu is 345 minutes ahead of it. */
export const SCHEDULES = {
  minutely: { cron: ['* * * * *', 'UTC'], isDue: () => true },
  oddMinutes: { cron: ['*/2 * * * *', 'Asia/Kathmandu'], isDue: (minute) => minute % 2 === 1 },
};

export const idOf = (kindName, input) => input?.id ?? `${kindName}@${input?.scheduledAt}~`;
export const innerId = (id, part, item) => `${id}/${part.name}.${item}`;
export const rootOf = (id) => id.split('~')[0];
export const itemsOf = (part) => times(part.options.width ?? 1);
export const timeoutOf = (part) => part.options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
export const partsOf = (plan) => plan.kinds.flatMap(({ parts }) => parts);
export const kindOf = (plan, name) => plan.kinds.find((kind) => kind.name === name);

/** Maps a string to 0, 1 or 2. */
export const thirdOf = (text) => total([...text], (char) => char.charCodeAt(0)) % 3;

/** A batch belongs to one large tenant, to a tenant for each job, or to three equal ones. */
export function groupOf(plan, id) {
  const creation = plan.operations.find(
    ({ type, batch }) => type === 'create' && id.startsWith(`${batch}-`),
  );
  return { one: 'g0', each: rootOf(id) }[creation?.options.tenants] ?? `g${thirdOf(id)}`;
}

/** A limit that has lost all its bounds in shrinking counts as none. */
export function limitOf(plan, part) {
  return plan.limits.find(
    ({ name, options }) =>
      name === part.options.limit && (options.concurrency || options.perNode || options.rate),
  );
}
