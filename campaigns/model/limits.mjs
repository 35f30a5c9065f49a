// Adds `limit()` to a run: kinds whose steps share one limit, and the rules for that limit. A
// leaked permit is found by other rules, as an invocation that never ends.

const CONCURRENCY = 6;
const RATES = [
  { count: 4, perMs: 1_000 },
  { count: 11, perMs: 3_000 },
];
const GROUP_RATE = { count: 3, perMs: 1_000 };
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

const tenantOf = (step) => `tenant ${step % 3}`;

/** Release 0.2.0 has only one window, and neither rates for groups nor priorities. */
export const hasGroupRates = (chartmesh) => chartmesh.limits !== undefined;

export function limitOptions(chartmesh) {
  const { limit } = chartmesh;
  const group = ({ input }) => tenantOf(input.step);
  if (!hasGroupRates(chartmesh)) {
    return { limit: limit('model', { concurrency: CONCURRENCY, rate: RATES[0] }), group };
  }
  return {
    limit: limit('model', { concurrency: CONCURRENCY, rate: RATES, groupRate: GROUP_RATE }),
    group,
    priority: ({ input }) => input.step % 2,
  };
}

/** Returns the number of attempts that had the limit. */
export function judgeLimit({ diary, weather, find }) {
  const attempts = diary.attempts.filter(({ hasLimit }) => hasLimit);
  for (const [index, { id, at, step, hasAllRates }] of attempts.entries()) {
    const earlier = attempts.slice(0, index + 1);
    const exceeds = (starts, { count, perMs }) =>
      starts.filter((each) => at - each.at < perMs).length > count;
    if ((hasAllRates ? RATES : [RATES[0]]).some((rate) => exceeds(earlier, rate))) {
      find('wrong', 'a rate was exceeded', id, `at ${at}`);
    }
    const ofGroup = earlier.filter((each) => tenantOf(each.step) === tenantOf(step));
    if (hasAllRates && exceeds(ofGroup, GROUP_RATE))
      find('wrong', "a group's rate was exceeded", id, `at ${at}`);
    const open = earlier.filter(
      (each) =>
        at < Math.min(each.at + each.ms, each.abortedAt ?? Number.POSITIVE_INFINITY) &&
        (at - each.at < GRACE_MS - 2 * HEARTBEAT_MS || !weather.hasFault(each.at, at)),
    );
    if (open.length > CONCURRENCY) find('wrong', 'a concurrency was exceeded', id, `at ${at}`);
  }
  return attempts.length;
}
