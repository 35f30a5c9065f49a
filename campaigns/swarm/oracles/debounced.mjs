// No debounced key ends with a stale input, and each runs one job at a time. The jobs run on the
// workers with the highest `minorVersion`.
import { hasEdits, rerun } from '../app/debounced.mjs';
import { groupBy } from '../lists.mjs';
import { endOf, isHarsh } from './excuses.mjs';
import { timeOf } from './names.mjs';

/** Together these polls outlast several of a key's checks for a halted job. */
const MAX_POLLS = 30;
const POLL_MS = 10_000;
/** A new worker has announced its kinds and taken their shards after this time. */
const MOVE_MS = 10_000;

export async function judgeDebounced(world) {
  if (!hasEdits(world.plan)) return;
  await awaitIdleKeys(world);
  const { edits, indexings, events } = world.diary;
  world.count('debounced: edits', edits.length);
  world.count('debounced: calls of the job', indexings.length);
  world.count(
    'debounced: superseded jobs',
    events.filter(({ code }) => code === 'JOB_SUPERSEDED').length,
  );
  for (const [page, own] of groupBy(edits, (each) => each.page))
    judgePage(
      world,
      own,
      indexings.filter((call) => call.page === page),
    );
  for (const call of indexings) judgeWorker(world, call);
}

async function awaitIdleKeys(world) {
  let busy;
  for (let poll = 0; poll < MAX_POLLS; poll += 1) {
    const keys = await world.api.soon.list();
    busy = keys.find(({ value }) => value !== 'idle');
    if (!busy) return;
    for (const { key } of keys.filter(({ value }) => value === 'stale')) {
      const outcome = await rerun(world, world.api.soon, key);
      if (outcome !== true) world.find('a stale key cannot be repaired', `${key}: ${outcome}`);
    }
    await world.sleep(POLL_MS);
  }
  world.find('a debounced key never rests', JSON.stringify(busy));
}

function judgePage(world, edits, calls) {
  const [{ page }] = edits;
  // A job may repeat its call after a fault, under the same idempotency key.
  const jobs = [...groupBy(calls, ({ key }) => key).values()];
  const ran = jobs.map(([{ edit }]) => edit);
  const wanted = edits.at(-1).edit;
  // An event whose call has failed with an unknown outcome may be stored after a later one.
  const mayBeLate = (number) =>
    edits.some(({ edit, delivered }) => edit === number && delivered === 'maybe');
  if (ran.some((edit, index) => edit < ran[index - 1] && !mayBeLate(edit)))
    world.find('an old input runs after a newer one', `${page} has run ${ran}`);
  if (ran.at(-1) !== wanted && !mayBeLate(ran.at(-1)))
    world.find('a key ends with a stale input', `${page} has run ${ran}, and not ${wanted}`);
  for (const [index, [{ at }]] of jobs.entries()) {
    const running = jobs[index - 1]?.find((call) => endOf(call) > at);
    if (running && !isHarsh(world, running.at, at))
      world.find('a key runs two jobs at once', `${page} at ${timeOf(at)}`);
  }
}

function judgeWorker(world, { node, page, at }) {
  const newer = world.diary.nodes.find(
    (each) =>
      each.minorVersion > node.minorVersion && each.startedAt + MOVE_MS < at && at < each.leftAt,
  );
  if (newer && !isHarsh(world, at, at))
    world.find(
      'a lower minorVersion runs a job',
      `${page} on ${node.name} beside ${newer.name} at ${timeOf(at)}`,
    );
}
