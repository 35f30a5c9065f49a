// Races calls of `create` with `ifExists: 'keep'` during the faults of a run. They have a kind of
// their own, whose entities only keep their input: the number of the call that has created them.

export const CREATED = 'created';
const CALLS_PER_KEY = 3;

/** Adds races around each fault, to a third of the plans. */
export function withCreations(plan, random) {
  if (random.float() >= 1 / 3) return plan;
  const moments = [plan.endsAt / 2, ...plan.faults.map(({ at }) => at)];
  const creations = moments.flatMap((moment, race) =>
    Array.from({ length: CALLS_PER_KEY }, () => ({
      key: `k${race}`,
      node: plan.nodes[Math.floor(random.float() * plan.nodes.length)],
      at: Math.max(0, Math.floor(moment + 30 * (random.float() - 0.5))),
    })),
  );
  return { ...plan, creations };
}

export function createdKind({ defineKind, xstate }) {
  const machine = xstate.createMachine({ context: ({ input }) => input });
  return defineKind({ name: CREATED, machine });
}

/** Notes whether the call has succeeded, and which creator the entity shows afterwards. */
export async function create(served, key, diary) {
  const call = { key, number: diary.creations.length };
  diary.creations.push(call);
  try {
    const entity = await served.create(key, { creator: call.number }, { ifExists: 'keep' });
    call.isDone = true;
    call.seen = (await entity.snapshot())?.context.creator ?? null;
  } catch (error) {
    call.reason = error.reason;
  }
}

/** `diary.creators` has the last stored creator of each key. */
export function judgeCreations({ diary, find }) {
  for (const { key, isDone, seen, reason } of diary.creations) {
    const wrong = (kind, rule, detail) => find(kind, rule, `${CREATED}/${key}`, detail);
    const creator = diary.creators.get(key);
    if (reason === 'exists') wrong('wrong', 'a creation with ifExists was refused', reason);
    if (isDone && creator === undefined) wrong('loss', 'a created entity is missing', key);
    if (seen !== undefined && seen !== creator) {
      wrong('doubling', 'an entity was created again', `by ${seen} and by ${creator}`);
    }
  }
}
