// Each acknowledged or scheduled job has run once, with all its parts.
import { groupBy } from '../lists.mjs';
import { idOf, innerId, itemsOf, kindOf, SCHEDULES } from '../plan/jobs.mjs';
import { isDisturbed, isTouched, mayFail, REPLACEMENTS } from './excuses.mjs';
import { retentionOf } from './retention.mjs';

const MINUTE_MS = 60_000;

export async function judgeRuns(world, jobs) {
  const { plan, diary, api } = world;
  const successes = diary.calls.filter(({ hasSucceeded }) => hasSucceeded);
  const facts = {
    records: groupBy(jobs, ({ id }) => id),
    succeeded: new Set(successes.map(({ id, part, item }) => innerId(id, part, item))),
    tallied: (await api.kinds.tally?.get('all').snapshot())?.context.ids ?? [],
  };
  for (const { type, kind, tag, isAcknowledged, delivered } of diary.requests) {
    if (type !== 'create') continue;
    if (isAcknowledged) judgeRun(world, facts, kindOf(plan, kind), tag);
    if (delivered === 'no' && facts.records.has(tag)) world.find('a refused creation has run', tag);
  }
  for (const kind of plan.kinds.filter(({ options }) => options.schedule))
    judgeSchedule(world, facts, kind);
}

function judgeSchedule(world, facts, kind) {
  const { cron, isDue } = SCHEDULES[kind.options.schedule];
  let previous = world.epoch;
  for (let at = MINUTE_MS; at < world.diary.schedulesPausedAt; at += MINUTE_MS) {
    const scheduledAt = world.epoch + at;
    const id = idOf(kind.name, { scheduledAt });
    if (!isDue(scheduledAt / MINUTE_MS)) {
      if (facts.records.has(id)) world.find('a schedule runs at a wrong time', id);
      continue;
    }
    if (!isDisturbed(world, at, at)) judgeRun(world, facts, kind, id);
    if (
      kind.options.nextCronTime &&
      world.chartmesh.nextCronTime(...cron, previous) !== scheduledAt
    )
      world.find('nextCronTime differs from the schedule', id);
    previous = scheduledAt;
  }
}

function judgeRun(world, facts, kind, id) {
  if (isTouched(world, id, [...REPLACEMENTS, 'resolve'])) return;
  const records = facts.records.get(id) ?? [];
  const [record] = records;
  const isHealthy = !mayFail(world, id);
  const endings = isHealthy ? ['done'] : ['done', 'failed', 'cancelled'];
  const mayBeDeleted = endings.some((state) => retentionOf(kind, state) < Infinity);
  if (records.length !== 1 && !mayBeDeleted)
    world.find('a job is not stored once', `${id}: ${records.length}`);
  if (isHealthy && !world.diary.done.has(id))
    world.find('a healthy job is not done', `${id}: ${JSON.stringify(record?.output)}`);
  if (record ? record.value !== 'done' : !isHealthy) return;
  for (const part of kind.parts.filter(({ options }) => !options.deadlineMs)) {
    for (const inner of itemsOf(part).map((item) => innerId(id, part, item))) {
      if (part.kind) judgeRun(world, facts, kindOf(world.plan, part.kind), inner);
      if (part.type === 'step' && !facts.succeeded.has(inner))
        world.find('a job is done without its call', inner);
      if (part.type === 'tally' && facts.tallied.filter((each) => each === inner).length !== 1)
        world.find('a message does not run once', inner);
    }
  }
}
