// What `limit()` adds to a run: kinds whose steps share one limit, and the rules for that limit.
// A leaked permit shows in other rules, as own work that never ends.

const CONCURRENCY = 6;
const RATE = { count: 4, perMs: 1_000 };
/** The default that the manual states. Under faults, longer calls may exceed the concurrency. */
const GRACE_MS = 6_000;
/** The silence of a node counts from its last heartbeat, which may precede a call. */
const HEARTBEAT_MS = 1_000;

/** Gives a limit to a third of the kinds with steps. Its own `random` keeps the rest of the plan. */
export function withLimits(plan, random) {
  const designs = plan.designs.map((design) =>
    design.hasSteps && random.float() < 1 / 3 ? { ...design, hasLimit: true } : design,
  );
  return { ...plan, designs };
}

export function limitOptions({ limit }) {
  return {
    limit: limit('model', { concurrency: CONCURRENCY, rate: RATE }),
    group: ({ input }) => `tenant ${input.step % 3}`,
  };
}

/** Returns the number of attempts that had the limit. */
export function judgeLimit({ diary, weather, find }) {
  const attempts = diary.attempts.filter(({ hasLimit }) => hasLimit);
  for (const [index, { id, at }] of attempts.entries()) {
    const earlier = attempts.slice(0, index + 1);
    const recent = earlier.filter((each) => at - each.at < RATE.perMs);
    if (recent.length > RATE.count) find('wrong', 'a rate was exceeded', id, `at ${at}`);
    const open = earlier.filter(
      (each) =>
        at < Math.min(each.at + each.ms, each.abortedAt ?? Number.POSITIVE_INFINITY) &&
        (at - each.at < GRACE_MS - 2 * HEARTBEAT_MS || !weather.hasFault(each.at, at)),
    );
    if (open.length > CONCURRENCY) find('wrong', 'a concurrency was exceeded', id, `at ${at}`);
  }
  return attempts.length;
}
