// Judges the soak by its samples, and by the table in which the workers note what they have done.
import { atLeast, atMost, exactly } from '../../harness/goals.mjs';
import { lastShare, slope } from '../../harness/slope.mjs';
import { scriptOf } from './jobs.mjs';

/** Tombstones and expired receipts stay for an hour, so a shorter run cannot show a plateau. */
export const FULL_MINUTES = 90;
/** A retained job takes several kilobytes. This allows for noise, and for V8's metadata. */
const MAX_BYTES_PER_JOB = 100;

export async function outcomeRows(pool, jobs) {
  const noted = async (type) => {
    const { rows } = await pool.query(
      `select number, count(*)::int, string_agg(state, ' ' order by id) as states
        from audit where type = $1 group by number`,
      [type],
    );
    return new Map(rows.map((row) => [row.number, row]));
  };
  const [endings, effects, minutes] = await Promise.all(['ending', 'effect', 'minute'].map(noted));
  const wrong = (field, measure) =>
    jobs.filter((number) => {
      const isWrong = measure(number) !== scriptOf(number)[field];
      if (isWrong) console.error(`job ${number} has the ${field} ${measure(number)}`);
      return isWrong;
    }).length;
  const due = Math.max(...minutes.keys()) - Math.min(...minutes.keys()) + 1;
  const ranOnce = [...minutes.values()].filter(({ count }) => count === 1).length;
  return [
    atLeast('acknowledged jobs', 1, jobs.length),
    exactly(
      'jobs with a wrong ending',
      0,
      wrong('endings', (job) => endings.get(job)?.states),
    ),
    exactly(
      'jobs with a lost or repeated effect',
      0,
      wrong('effects', (job) => effects.get(job)?.count ?? 0),
    ),
    exactly('scheduled runs that were missed or repeated', 0, due - ranOnce),
  ];
}

/**
 * The script of a job counts attempts. An attempt that is interrupted, as by a lost lease, is
 * repeated beyond the step's `retries`. A job that is scripted to fail may then succeed, and its
 * page and its ending look wrong although chartmesh has kept its promises. This row explains that.
 */
export function interruptionRow({ nodes }) {
  const count = nodes.reduce((total, { interruptions }) => total + interruptions, 0);
  return exactly('interrupted attempts, which let a job outlast its script', 0, count);
}

/** `samples` were taken once a minute, under load. */
export function growthRows(samples) {
  if (samples.length < FULL_MINUTES) return [];
  const perJob = (part, read) => slope(part.map((each) => ({ x: each.jobs, y: read(each) })));
  const heaps = samples[0].nodes.map((_, at) =>
    perJob(lastShare(samples, 0.5), ({ nodes }) => nodes[at].bytes),
  );
  const plateaus = ['tombstones', 'receipts'].map((name) => {
    const [early, late] = [samples.slice(0, 60), samples.slice(-20)].map((part) =>
      perJob(part, ({ rows }) => rows[name]),
    );
    const what = `growth of ${name} in the last 20 minutes, to that of the first hour`;
    return atMost(what, 10, (100 * late) / early, '%');
  });
  return [
    atMost(
      'growth of a heap per job, in the second half',
      MAX_BYTES_PER_JOB,
      Math.max(...heaps),
      'bytes',
    ),
    ...plateaus,
  ];
}

/** Compares samples from before the load, and from after the retention of its last job. */
export function remainderRows(before, after) {
  const handles = after.nodes.map((node, at) => node.handles - before.nodes[at].handles);
  const deaf = after.nodes.filter(({ announcements }) => announcements !== after.jobs);
  return [
    exactly('nodes with a lost or repeated message of the topic', 0, deaf.length),
    // Some added handles are allowed, because the connection pool has grown.
    atMost('added handles of a process', 15, Math.max(...handles)),
    // A few rows may remain, because the scheduled job keeps running.
    atMost('remaining inbox rows', 1, after.rows.inbox),
    atMost('added history rows', 20, after.rows.history - before.rows.history),
    atMost('remaining index rows', 20, after.rows.fields),
  ];
}
