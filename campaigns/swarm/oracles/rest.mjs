// After all jobs have ended, the cluster holds no permits, inbox rows or jobs in memory, and does
// no more work than before its first job.
import { groupBy } from '../lists.mjs';
import { consoleProblems, kindsWithInboxRows, measureLoad } from '../probes.mjs';
import { isAlive, isHarsh } from './excuses.mjs';
import { nameOf } from './names.mjs';

/** The problems that the application itself leaves behind. */
const PLANNED_PROBLEMS = /dead|failing|failed|paused|note/;
/**
 * The number of recent events that a node keeps for `doctor`. The stack of an error in such an
 * event keeps its entity in memory.
 */
const KEPT_EVENTS = 24;
/** The last runs of a step may stay reachable. A leak retains more. */
const MAX_RETAINED = 2;

export async function judgeRest(world, baseline) {
  const load = await measureLoad(world);
  const joined = load.nodes - baseline.nodes;
  const margins = { storeCalls: 10, events: 40 + 40 * joined, timers: 6 + 4 * joined };
  for (const [name, margin] of Object.entries(margins))
    if (load[name] > 1.2 * baseline[name] + margin)
      world.find(`an idle node has more ${name}`, `${load[name]}, from ${baseline[name]}`);
  const waiting = await kindsWithInboxRows(world);
  if (waiting.length > 0) world.find('inbox rows are left', JSON.stringify(waiting));
  for (const limit of await world.chartmesh.limits(world.api.cluster).list())
    if (limit.running || limit.queued) world.find('permits are left', JSON.stringify(limit));
  for (const { kind, title, detail } of await consoleProblems(world))
    if (!PLANNED_PROBLEMS.test(kind) && !isHarsh(world) && !isTrueTimeout(world, title))
      world.find('the console shows a problem', `${kind}: ${title}: ${detail}`);
  judgeHeap(world);
}

/** The console is right to report timeouts that callers have had. requests.mjs judges each of them. */
function isTrueTimeout({ diary }, title) {
  const [, name] = /^(\w+): \d+ of \d+ recent calls have timed out$/.exec(title) ?? [];
  return diary.requests.some(({ kind, reason }) => name && kind === name && reason === 'timeout');
}

/** A step's input is part of its entity's state, so a retained entity retains that input. */
function judgeHeap(world) {
  globalThis.gc();
  const retained = world.diary.calls.filter(
    (call) => isAlive(call.node) && call.input.deref() && !hasKeptEvent(world, call),
  );
  for (const calls of groupBy(
    retained,
    ({ node, kind, part }) => `${node.name} ${kind.name} ${part.name}`,
  ).values()) {
    if (new Set(calls.map(({ id }) => id)).size > MAX_RETAINED)
      world.find('ended jobs stay in the heap', calls.map(nameOf).join(', '));
  }
}

/** Of consecutive events with one subject, a node keeps the last. It may skip routine events. */
function hasKeptEvent({ diary }, { node, key }) {
  const events = diary.events.filter(({ nodeName }) => nodeName === node.name);
  const subjects = events.map(
    ({ type, entity, step }) => `${type} ${step ? `${entity.split('/')[0]} ${step}` : entity}`,
  );
  return events
    .filter(({ isRoutine }, index) => !isRoutine && subjects[index] !== subjects[index + 1])
    .slice(-KEPT_EVENTS)
    .some(({ entity }) => key.startsWith(`${entity}/`));
}
