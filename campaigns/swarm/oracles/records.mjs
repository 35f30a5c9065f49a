// After all jobs have ended, the store agrees with what callers, subscribers and feeds were told.
import { groupBy } from '../lists.mjs';
import { isAlive, isTouched, REPLACEMENTS } from './excuses.mjs';
import { judgeField } from './fields.mjs';
import { judgeNotices } from './notices.mjs';
import { retentionOf } from './retention.mjs';
import { judgeRuns } from './runs.mjs';
import { judgeTraces } from './traces.mjs';

const SECOND_ENDINGS = [...REPLACEMENTS, 'retryFailed'];

export async function judgeRecords(world) {
  const jobs = await world.list({});
  const byName = new Map(jobs.map((job) => [job.name, job]));
  for (const { kind, name, status, value, context } of jobs) {
    if (world.readyWorkers.every(({ release }) => release === 2))
      judgeField(world, kind, context, `lists ${name}`);
    if (status !== 'done') world.find('work appears after the drain', name);
    else if (retentionOf(kind, value) < Infinity) world.find('retention leaves a job', name);
  }
  await judgeRuns(world, jobs);
  judgeNotices(world, jobs);
  await judgeTraces(world, jobs);
  await judgeAnswers(world, byName);
  await judgeDeadLetters(world);
  judgeWatches(world, byName);
  judgeFeeds(world, byName);
}

async function judgeAnswers(world, byName) {
  for (const request of world.diary.requests) {
    const { type, kind, key, tag } = request;
    const name = `${kind}/${key}`;
    const job = byName.get(name);
    if (request.endedAt === Infinity && isAlive(request.node))
      world.find(`${type} never settles`, name);
    if (!job || !request.isAcknowledged || isTouched(world, job.id, SECOND_ENDINGS)) continue;
    if (type === 'result' && request.value.outcome !== job.output?.outcome)
      world.find('a result differs from the record', name);
    if (type !== 'note') continue;
    const letters = request.inbox ? await world.api.kinds[kind].deadLetters({ key }) : [];
    const ids = [...job.context.notes, ...letters.map(({ event }) => event.id)];
    if (ids.filter((id) => id === tag).length !== 1)
      world.find('an event does not run once', `${tag} in ${ids}`);
  }
}

async function judgeDeadLetters(world) {
  if (world.diary.requests.some(({ type }) => type === 'forget')) return;
  for (const { name } of world.plan.kinds) {
    const letter = (await world.api.kinds[name].deadLetters()).find(({ by }) => by !== null);
    if (letter)
      world.find('a message of a job is a dead letter', `${name} ${JSON.stringify(letter)}`);
  }
}

function judgeWatches(world, byName) {
  for (const { kind, key, node, states, end } of world.diary.watches) {
    const [job, last] = [byName.get(`${kind}/${key}`), states.at(-1)];
    if (!isAlive(node) || isTouched(world, key, SECOND_ENDINGS) || (!job && !last)) continue;
    if (end !== 'complete' || (job && last?.value !== job.value))
      world.find(
        'a subscriber of a job is stale',
        `${kind}/${key} on ${node.name}: ${JSON.stringify({ last, end })}`,
      );
  }
}

/** The committed entries of each run count up from 1, and end in the stored state. */
function judgeFeeds(world, byName) {
  const feeds = groupBy(world.diary.feed, ([name]) => name);
  for (const [name, { kind }] of byName)
    if (kind.options.feed && !feeds.has(name)) world.find('a feed misses a job', name);
  for (const [name, entries] of feeds) {
    const find = (rule) =>
      world.find(rule, `${name}: ${entries.map(([, seq, type]) => `${seq} ${type}`)}`);
    let last = { seq: 0 };
    for (const [, seq, type, state] of entries) {
      if (seq !== last.seq + 1) find('a feed is out of order');
      last = type === 'chartmesh.forget' ? { seq: 0 } : { seq, state };
    }
    if (last.state !== JSON.stringify(byName.get(name)?.value))
      find('a feed ends unlike the record');
  }
}
