// No process exceeds its `perNode`, moving a shard loses and repeats no job, and a node with a free
// slot takes over waiting jobs.
import { SLOTS } from '../workers.mjs';

/**
 * Within this time, a node with a free slot has learned of a backlog, and has started one of its
 * jobs.
 */
const TAKE_OVER_MS = 2_000;
/** The number of jobs that may be late because they wait for a running job in their shard. */
const MAX_STRANDED = 3;

export function judgeWorkers({ workerJobs, workerCalls }, findAt) {
  for (const { kind, key, state, effect, isCalm } of workerJobs) {
    const calls = workerCalls.filter((call) => call.key === key);
    const find = (fault, rule) => findAt(fault, rule, `${kind}/${key}`, JSON.stringify(calls));
    const ends = kind === 'prints' && !isCalm ? ['done', 'unknown'] : ['done'];
    if (state === undefined ? effect === 'yes' : !ends.includes(state))
      find('loss', 'a job under perNode did not succeed');
    if (calls.some(({ node, running }) => running > SLOTS[node]))
      find('wrong', 'a node exceeded its perNode');
    if (calls.length > 1 && isCalm) find('doubling', 'a move repeated running code');
    else if (calls.length > 1 && kind === 'prints')
      find('doubling', 'an atMostOnce call under perNode was repeated');
  }
  const steps = workerCalls.filter(({ running }) => running !== undefined);
  const renders = workerJobs.filter(({ kind, isCalm }) => isCalm && kind === 'renders');
  const starts = steps.filter(({ key }) => renders.some((job) => job.key === key));
  for (const { key, node, endedAt } of starts) {
    const until = endedAt + TAKE_OVER_MS;
    const isReused = steps.some(
      (next) => next.node === node && next.at >= endedAt && next.at < until,
    );
    const waiting = starts.filter(({ at }) => at >= until).length;
    if (isReused || waiting <= MAX_STRANDED) continue;
    const detail = `${waiting} jobs beside ${node} at ${until}`;
    findAt('stalling', 'jobs waited beside a free slot', `renders/${key}`, detail);
  }
}
