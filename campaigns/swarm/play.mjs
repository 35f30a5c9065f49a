// Plays a plan in five phases: a quiet start, operations and faults, a drain, the repair of halted
// jobs, and a quiet end. Each oracle runs in the phase that it judges.
import { editPage } from './app/debounced.mjs';
import { steady } from './app/services.mjs';
import { Faults } from './faults.mjs';
import { judgeAttempts } from './oracles/attempts.mjs';
import { judgeAvailability, judgeTopics } from './oracles/cluster.mjs';
import { judgeCounts } from './oracles/counts.mjs';
import { judgeDebounced } from './oracles/debounced.mjs';
import { judgeMistake, judgeRefusals } from './oracles/deploys.mjs';
import { judgeEvents } from './oracles/events.mjs';
import { endOf } from './oracles/excuses.mjs';
import { judgeHalts } from './oracles/halts.mjs';
import { judgeLimits } from './oracles/limits.mjs';
import { judgeVisits } from './oracles/pages.mjs';
import { judgeProgress } from './oracles/progress.mjs';
import { judgeRecords } from './oracles/records.mjs';
import { judgeRequests } from './oracles/requests.mjs';
import { judgeRest } from './oracles/rest.mjs';
import { judgeChats } from './oracles/rooms.mjs';
import { judgeServices } from './oracles/services.mjs';
import { judgeShares } from './oracles/shares.mjs';
import { featuresOf } from './plan/features.mjs';
import { consoleProblems, measureLoad } from './probes.mjs';
import { chat } from './users/chats.mjs';
import { pause, publish, setMetadata } from './users/cluster.mjs';
import { operateOnJobs, repair } from './users/jobs.mjs';
import { visit } from './users/visits.mjs';
import { World } from './world.mjs';

const POLL_SECONDS = 10;
/** From then on each call succeeds at once, so that backlogs end. */
const PROVIDER_WELL_AT_MS = 140_000;
/** Longer than any call, delay or backoff of a plan. */
const STUCK_MS = 150_000;
/** Longer than any retention of a plan, and than an entity stays in memory. */
const COOL_DOWN_MS = 70_000;
/** An entity's node keeps the last request of a watcher, and its timer, for up to 48 s. */
const LAST_WATCH_MS = 50_000;
const MAX_REPAIR_ROUNDS = 8;
const OPERATIONS = { chat, debounced: editPage, pause, publish, setMetadata, steady, visit };
const DIARY_ORACLES = [
  judgeAttempts,
  judgeLimits,
  judgeShares,
  judgeRequests,
  judgeChats,
  judgeVisits,
  judgeEvents,
  judgeRefusals,
];

/** Resolves to pairs of a broken rule and its first case, and to counts. `print` gets the trace. */
export async function play(chartmesh, plan, print) {
  const world = new World(chartmesh, plan, print);
  const onRejection = (error) => world.find('a rejection is unhandled', `${error?.stack}`);
  process.on('unhandledRejection', onRejection);
  try {
    await world.sim.settle(playPhases(world), { withinMs: 3_600_000 });
    for (const { handler } of world.workers) handler?.close();
    // Disposal checks that the nodes stop cleanly. It is slow, so only some seeds pay for it.
    if (world.findings.size === 0 && plan.seed % 4 === 0) await world.sim.dispose();
  } catch (error) {
    world.find(
      `the run throws ${error.reason ?? error.name}`,
      `${error.cause?.stack ?? ''} ${error.stack}`,
    );
  } finally {
    process.off('unhandledRejection', onRejection);
  }
  world.count('jobs: calls of steps', world.diary.calls.length);
  for (const name of featuresOf(plan)) world.count(`plans with: ${name}`);
  return { seed: plan.seed, findings: [...world.findings], counts: world.counts };
}

async function playPhases(world) {
  world.sim.start(['api', ...world.plan.workers]);
  await world.sleep(15_000);
  const baseline = await measureLoad(world);
  await playOperations(world);
  await pauseSchedules(world);
  const blocked = await drain(world);
  if (blocked) {
    judgeHalts(world, blocked);
    await judgeCounts(world);
  }
  const hasEnded = await repairAll(world, blocked);
  for (const judge of DIARY_ORACLES) judge(world);
  if (!hasEnded) return;
  await judgeDebounced(world);
  await world.sleep(COOL_DOWN_MS);
  judgeTopics(world);
  judgeServices(world);
  judgeAvailability(world);
  await judgeRecords(world);
  await endWatches(world);
  await judgeRest(world, baseline);
  await judgeMistake(world);
}

async function endWatches(world) {
  const open = world.diary.watches.filter(({ subscription }) => !subscription.closed);
  for (const { subscription } of open) subscription.unsubscribe();
  if (open.length > 0) await world.sleep(LAST_WATCH_MS);
}

async function playOperations(world) {
  const faults = new Faults(world);
  const operate = (each) => (OPERATIONS[each.type] ?? operateOnJobs)(world, each);
  let isOver = false;
  const all = Promise.all([
    ...world.plan.operations.map((each) => world.sleep(each.at).then(() => operate(each))),
    ...world.plan.faults.map((each) => world.sleep(each.at).then(() => faults.inject(each))),
  ]).finally(() => {
    isOver = true;
  });
  while (!isOver) await poll(world);
  await all;
  world.sim.restore();
  world.slowDown();
  await poll(world);
}

async function pauseSchedules(world) {
  const { chartmesh, api, plan, sim } = world;
  world.diary.schedulesPausedAt = world.now();
  for (const { name } of plan.kinds.filter(({ options }) => options.schedule)) {
    const schedulers = chartmesh.entities(
      api.cluster,
      { name: `${name}.schedule` },
      { store: sim.store },
    );
    await schedulers.get('main').post({ type: 'pause' });
  }
}

/** Waits, and resolves to the unfinished jobs, or to null if they cannot be listed. */
async function poll(world) {
  for (let second = 0; second < POLL_SECONDS; second += 1) {
    await world.sleep(1_000);
    judgeAvailability(world);
  }
  const at = world.now();
  world.isProviderWell ||= at > PROVIDER_WELL_AT_MS;
  // An open console polls the cluster, which must disturb nothing.
  void consoleProblems(world);
  const lists = await Promise.all(
    ['active', 'halted'].map((status) => world.list({ status })),
  ).catch(() => null);
  if (lists === null) return null;
  world.diary.polls.push({ at, endedAt: world.now(), jobs: lists.flat() });
  judgeProgress(world);
  return lists.flat();
}

/**
 * Waits until only halted jobs and their waiting parents are unfinished, and resolves to these.
 * Resolves to null if another job is stuck.
 */
async function drain(world) {
  const { calls } = world.diary;
  let last = { state: null };
  // The deadline of `settle` bounds this loop.
  for (;;) {
    const jobs = await poll(world);
    const state = `${calls.length} ${jobs?.map(({ name, revision }) => `${name} ${revision}`)}`;
    if (state !== last.state || calls.some((call) => endOf(call) === Infinity)) {
      last = { state, at: world.now() };
      continue;
    }
    const isBlocked = (job) =>
      job?.halted ||
      job?.questions?.some(({ entity }) => isBlocked(jobs.find(({ name }) => name === entity)));
    if (jobs?.every(isBlocked)) return jobs;
    if (world.now() - last.at < STUCK_MS) continue;
    world.find(
      'a job never ends',
      jobs ? describe(jobs.findLast((job) => !isBlocked(job))) : 'lists fail',
    );
    return null;
  }
}

/** Resolves to whether all jobs have ended. */
async function repairAll(world, blocked) {
  Object.assign(world, { isBugFixed: true, isProviderWell: true });
  let jobs = blocked;
  for (let round = 0; jobs?.length > 0 && round < MAX_REPAIR_ROUNDS; round += 1) {
    await Promise.all(jobs.map((job) => repair(world, job)));
    jobs = await drain(world);
  }
  if (jobs?.length > 0)
    world.find('a job cannot be repaired', describe(jobs.find(({ halted }) => halted)));
  return jobs?.length === 0;
}

function describe({ name, value, halted, steps, questions }) {
  return `${name} ${JSON.stringify({ value, halted, steps, questions })}`;
}
