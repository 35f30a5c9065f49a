// An application of small jobs, a fifth of which have a schedule.
import { cron, defineKind, entities, sequence } from '../support/build.mjs';

const WEEK_MS = 7 * 86_400_000;

export function kindsOf(count) {
  return Array.from({ length: count }, (_, n) =>
    defineKind({
      name: `send-mail-${n}`,
      machine: sequence()
        .step('run', async () => n)
        .done(),
      forgetAfterMs: WEEK_MS,
      ...(isScheduled(n) && { schedule: cron('0 3 1 7 *', 'UTC') }),
    }),
  );
}

/** Resolves to the handles of the kinds without a schedule, once all kinds have started. */
export async function serve(cluster, kinds) {
  const handles = kinds.map((kind) => entities(cluster, kind));
  await Promise.all(handles.map(({ started }) => started));
  return handles.filter((_, n) => !isScheduled(n));
}

export async function runJob(handle, key) {
  const job = await handle.create(key, undefined, { timeoutMs: 60_000 });
  const { outcome } = await job.result();
  if (outcome !== 'done') throw new Error(`the job ${key} has ended as ${outcome}`);
}

function isScheduled(n) {
  return n % 5 === 4;
}
