// Turns what a run has seen into numbers. Each is named "subject: measure", and lower is better.
import { CHANGED_ID } from './ledger.mjs';
import { isQueued } from './plan.mjs';

const countOf = (list, isCounted) => list.filter(isCounted).length;

export function measure(plan, seen, notes) {
  const measures = {};
  const add = (subject, values) => {
    for (const [name, value] of Object.entries(values)) measures[`${subject}: ${name}`] = value;
  };
  for (const caller of plan.callers) {
    add(caller.name, ofCaller(caller, seen.calls[caller.name], startsOf(caller, notes)));
  }
  for (const [name, failures] of Object.entries(seen.visits)) {
    add(`bystander ${name}`, { 'failed visits': countOf(failures, Boolean) });
  }
  for (const { kind, replica, beganAt, endedAt = seen.endedAt } of seen.stops) {
    add(`${kind} of replica ${replica}`, { duration: endedAt - beganAt });
  }
  const pauses = Array.from({ length: plan.replicas }, (_, at) => longestPause(at, seen, notes));
  add('cluster', {
    standstill: Math.max(...pauses),
    'false nodeDown': countOf(notes, ({ kind }) => kind === 'down'),
    crashes: seen.crashes,
  });
  return measures;
}

/** An entity may repeat the action of an event that it has taken only once, which is not a start. */
function startsOf({ name }, notes) {
  const own = notes.filter(({ caller }) => caller === name);
  const firstLike = ({ id, taken }) => own.find((each) => each.id === id && each.taken === taken);
  return own.filter((note) => note.taken === undefined || firstLike(note) === note);
}

/** The number of posts and jobs that were accepted, and have not run yet. */
export function queuedCalls(plan, calls, notes) {
  const counts = plan.callers.map((each) => queued(each, calls[each.name], startsOf(each, notes)));
  return counts.reduce((sum, count) => sum + count, 0);
}

function queued(caller, outcomes, starts) {
  if (!isQueued(caller)) return 0;
  const ran = new Set(starts.map(({ id }) => id));
  const missing = countOf(outcomes, ({ id, end }) => end === 'succeeded' && !ran.has(id));
  return Math.max(0, missing - countOf(starts, ({ id }) => id === CHANGED_ID));
}

function ofCaller(caller, outcomes, starts) {
  const intact = starts.filter(({ id }) => id !== CHANGED_ID);
  const ran = new Set(intact.map(({ id }) => id));
  const failed = outcomes.filter(({ end }) => end === 'failed');
  const unfinished = caller.count - outcomes.length + queued(caller, outcomes, starts);
  const isDenied = ({ id, delivered }) => delivered === 'no' && ran.has(id);
  return {
    failed: failed.length / caller.count,
    unfinished: unfinished / caller.count,
    'ran but failed': countOf(failed, ({ id }) => ran.has(id)) / caller.count,
    'ran but reported as not delivered': countOf(outcomes, isDenied),
    duplicates: intact.length - ran.size,
    'wrong values': starts.length - intact.length,
    ...(caller.by === 'key' ? orderOf(intact, caller.keys) : {}),
  };
}

/** Counts the calls that started after a newer call with their key. A call may count in both ways. */
function orderOf(starts, keys) {
  const countLate = (isWhere) =>
    countOf(starts, (call, at) =>
      starts
        .slice(0, at)
        .some(
          ({ id, replica }) =>
            id > call.id && id % keys === call.id % keys && isWhere(replica, call),
        ),
    );
  return {
    'reversed within one replica': countLate((replica, call) => replica === call.replica),
    'overtaken on another replica': countLate((replica, call) => replica !== call.replica),
  };
}

/** The longest time for which the timers of a replica did not fire, until its process exited. */
function longestPause(index, { beganAt, endedAt, stops }, notes) {
  const exit = stops.find(({ kind, replica }) => kind === 'signal' && replica === index);
  const ticks = notes.filter(({ kind, replica }) => kind === 'tick' && replica === index);
  const during = ticks.map(({ at }) => at).filter((at) => at > beganAt);
  const times = [beganAt, ...during, exit?.endedAt ?? endedAt];
  return Math.max(...times.slice(1).map((time, at) => time - times[at]));
}
