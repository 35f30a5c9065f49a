// Each failure of a run with `ifFailed` starts one job, unless the run has received `cancel`.
import { groupBy } from '../lists.mjs';
import { isTouched, REPLACEMENTS } from './excuses.mjs';

export function judgeNotices(world, jobs) {
  const { notices, requests } = world.diary;
  const byRun = groupBy([...notices.values()], ({ id }) => id);
  world.count('jobs: started by ifFailed', notices.size);
  for (const { id, name, kind, value, context } of jobs) {
    const { ifFailed } = kind.options;
    if (!ifFailed || isTouched(world, id, REPLACEMENTS)) continue;
    const started = byRun.get(id) ?? [];
    const retries = requests.filter((each) => each.type === 'retryFailed' && each.id === id);
    // A retry that has succeeded proves an earlier failure. One without a response may have too.
    const proven = context.isCancelling ? [] : retries.filter((each) => each.value === true);
    const last = value === 'failed' && !context.isCancelling ? 1 : 0;
    const bounded = (count) => (ifFailed === 'once' ? Math.min(count, 1) : count);
    // Concurrent retries of one failure may all resolve to true.
    const least = bounded(last + Math.min(proven.length, 1));
    const most = bounded(last + retries.length);
    const detail = `${name} is ${value}, and has started ${JSON.stringify(started)}`;
    if (started.length < least) world.find('a failure starts no job', detail);
    if (started.length > most) world.find('a job starts without its own failure', detail);
    // A migration may have renamed the step.
    if (last && retries.length === 0 && started.some(({ step }) => !isSame(step, context.end.step)))
      world.find('ifFailed gets another failure', detail);
  }
}

function isSame(step, other) {
  return step.startsWith(other) || other.startsWith(step);
}
