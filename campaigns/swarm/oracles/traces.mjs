// The trace that the console shows for a job agrees with the calls that the provider has received.
import { groupBy } from '../lists.mjs';
import { INTERRUPTIONS, isHarsh, isTouched, REPLACEMENTS } from './excuses.mjs';

const MAX_JOBS = 12;
const MAX_STEPS = 5;

const hasFailed = ({ fate, abort, isLate, endedAt }) =>
  ['error', 'refusal', 'retryAfter'].includes(fate) && endedAt && !abort && !isLate;

export async function judgeTraces(world, jobs) {
  if (!world.plan.options.trace) return;
  const handler = world.chartmesh.consoleHandler(world.api.cluster, {
    basePath: '/ops',
    user: () => ({ id: 'ada', may: [] }),
  });
  const byRun = groupBy(world.diary.calls, ({ id }) => id);
  const sequences = jobs.filter(({ kind }) => !kind.options.chart);
  const interestOf = ({ id, value }) =>
    Number(byRun.get(id)?.some(hasFailed) ?? false) + Number(value === 'cancelled');
  for (const job of sequences.sort((a, b) => interestOf(b) - interestOf(a)).slice(0, MAX_JOBS)) {
    const place = new URLSearchParams({ machine: `entity:${job.kind.name}`, key: job.key });
    const response = await handler(new Request(`http://localhost/ops/api/instance?${place}`));
    const trace = (await response.json()).view?.trace;
    if (trace) judgeTrace(world, job, trace, byRun.get(job.id) ?? []);
    else world.find('a job has no trace', job.name);
  }
}

function judgeTrace(world, { id, name, value, context }, trace, calls) {
  const find = (rule) => world.find(rule, `${name}: ${JSON.stringify(trace)}`);
  const { createdAt, cancel, steps, earlier } = trace;
  world.count('jobs: traces checked');
  world.count('jobs: traced steps', steps.length);
  if (createdAt === null) find('a trace lacks the creation');
  if (steps.length > MAX_STEPS) find('a trace is too long');
  if (
    isTouched(
      world,
      id,
      REPLACEMENTS.filter((type) => type !== 'recreate'),
    )
  )
    return;
  if (createdAt - world.epoch > (calls[0]?.at ?? Infinity) + 1)
    find('a job is created after its call');
  if (Boolean(cancel) !== (value === 'cancelled' || context.isCancelling === true))
    find('a trace is wrong about cancel');
  // An attempt can be interrupted before its call, or before its failure is stored.
  if (isHarsh(world) || isTouched(world, id, INTERRUPTIONS)) return;
  const byKey = groupBy(calls, ({ key }) => key);
  const isCalm = world.diary.faults.length === 0 && !cancel;
  for (const step of steps) {
    const own = byKey.get(step.key);
    const failed = own?.find(({ attempt }) => attempt === step.failedAttempt);
    if (!isCalm && !failed) continue;
    if (!failed) find('a trace has an attempt that the job never made');
    else if (hasFailed(failed) && !step.error.includes(`planned ${failed.fate}`))
      find('a trace has another error');
    else if (isCalm && failed.hasSucceeded && !failed.isLate) find('a trace has a false failure');
    else if (isCalm && step.attempts !== own.at(-1).attempt) find('a trace miscounts attempts');
  }
  for (const [key, own] of byKey) {
    // A later attempt shows that the failure was stored.
    const failed = (isCalm ? own : own.slice(0, -1)).findLast(hasFailed);
    const step = steps.find((each) => each.key === key);
    if (failed && (step ? step.failedAttempt < failed.attempt : earlier === 0))
      find('a trace misses a failed attempt');
  }
}
