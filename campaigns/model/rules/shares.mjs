// Busy nodes hold equal shares of the permits and exceed no limit, and a tenant that has reached
// its own limit delays no other tenant.
import { CONCURRENCY, SYNC_MS } from '../shares.mjs';

/** The first node may take all permits, and returns its surplus within this time. */
const SETTLING_MS = 5_000;
/**
 * The least fraction of the time for which permits must be in use. A permit is idle while the next
 * job is read and its start is written.
 */
const MIN_USE = 0.8;
const TAKE_OVER_MS = 2_500;
/** The number of jobs that may be late because they wait for a running job in their shard. */
const MAX_STRANDED = 2;

export function judgeShares({ shareJobs, shareCalls }, findAt) {
  const find = (fault, rule, { kind, key }, detail) =>
    findAt(fault, rule, `${kind}/${key}`, JSON.stringify(detail));
  const late = [];
  for (const job of shareJobs) {
    const calls = shareCalls.filter(({ key }) => key === job.key);
    if (job.state === undefined ? job.effect === 'yes' : job.state !== 'done')
      find('loss', 'a job under a shared limit did not succeed', job, calls);
    if (calls.length > 1 && job.role !== 'disturbed')
      find('doubling', 'a job ran twice without a fault', job, calls);
    if (job.role === 'clip' && calls[0]?.at > job.at + TAKE_OVER_MS) late.push(calls[0]);
  }
  if (late.length > MAX_STRANDED)
    find('stalling', 'a tenant at its cap delayed others', late[0], late);
  for (const call of shareCalls) {
    const open = shareCalls.filter(
      ({ tenant, at, endedAt }) => tenant === call.tenant && at <= call.at && call.at < endedAt,
    );
    if (open.length > (call.kind === 'syncs' ? CONCURRENCY : 1))
      find('wrong', 'the nodes exceeded a shared limit', call, open);
  }
  judgeBacklog(
    shareCalls.filter(({ kind }) => kind === 'syncs'),
    find,
  );
}

/** `holders` are all calls under the limit, since an earlier job may still run beside the backlog. */
function judgeBacklog(holders, find) {
  const calls = holders.filter(({ role }) => role === 'sync');
  if (calls.length === 0) return;
  const nodes = new Set(calls.map(({ node }) => node));
  const byNode = [...nodes].map((name) => calls.filter(({ node }) => node === name));
  const from = calls[0].at + SETTLING_MS;
  const until = Math.min(...byNode.map((own) => own.at(-1).at));
  if (until - from < SYNC_MS.n1) return;
  const overlapMs = ({ at, endedAt }) => Math.max(0, Math.min(endedAt, until) - Math.max(at, from));
  for (const own of byNode) {
    // A call without an end was in a process that died long before the backlog.
    const held =
      holders
        .filter(({ node, endedAt }) => node === own[0].node && endedAt !== undefined)
        .reduce((sum, call) => sum + overlapMs(call), 0) /
      (until - from);
    if (held < (MIN_USE * CONCURRENCY) / byNode.length)
      find('stalling', 'a busy node did not keep its share', own[0], { held, from, until });
  }
}
