// Puts a plan and its findings into words.
import { showValue } from './findings.mjs';

const CALLS = {
  service: 'calls to a service',
  room: 'asks to rooms',
  entity: 'asks to entities',
  inbox: 'posts to entities',
  job: 'new jobs',
};

const HABITS = {
  batch: ({ count, window }) => `${Math.min(window, count)} at a time`,
  burst: () => 'all at once',
  gateway: (_, loadMs) => `evenly over ${loadMs} ms`,
  volleys: ({ window }, loadMs) => `in groups of fewer than ${window} over ${loadMs} ms`,
};

const ACTIONS = {
  signal: 'gets SIGTERM',
  'cluster.stop': 'stops its node',
  'replica.stop': 'calls replica.stop()',
  reload: 'calls serve again',
};

const joined = (separator, ...parts) => parts.filter(Boolean).join(separator);

export function describePlan(plan) {
  const { replicas, heartbeatIntervalMs, notUpgraded, bystanders, bystanderTimeoutMs } = plan;
  return [
    `Replicas: ${replicas}, with heartbeats every ${heartbeatIntervalMs} ms.`,
    notUpgraded.length > 0 && `Still on the old release: ${notUpgraded.join(', ')}.`,
    ...plan.callers.map((caller) => describeCaller(caller, plan.loadMs)),
    ...plan.disturbances.map(describeDisturbance),
    bystanders.length > 0 &&
      `Bystanders on replica 0, with a timeout of ${bystanderTimeoutMs} ms: ${bystanders.join(', ')}.`,
  ].filter(Boolean);
}

function describeCaller(caller, loadMs) {
  const { name, startMs, count, target, habit, by, keys } = caller;
  const calls = joined(
    ', ',
    `From ${startMs} ms, ${name} makes ${count} ${CALLS[target]}`,
    HABITS[habit](caller, loadMs),
    `of ${caller.inputBytes} bytes`,
    by === 'key' ? `by ${keys === 1 ? 'one key of replica 0' : `${keys} keys`}` : by && `by ${by}`,
    caller.streams && 'as streams',
    `with a timeout of ${caller.timeoutMs} ms`,
  );
  const work = joined(
    ', ',
    `The work ${caller.style} (${caller.workMs} ms)`,
    caller.isValidated && 'is validated',
    caller.isNested && 'makes a nested call',
    caller.concurrency > 0 && `has a concurrency of ${caller.concurrency}`,
    caller.replyBytes && `returns ${caller.replyBytes} bytes`,
  );
  const cancels = caller.cancels && 'It cancels some calls';
  const reuses = caller.reusesInput && 'It changes its input object after each call';
  return `${joined('. ', calls, cancels, reuses, work)}.`;
}

function describeDisturbance({ kind, replica, atMs, stallMs }) {
  if (kind === 'join') return `At ${atMs} ms, another replica joins.`;
  const stall = stallMs > 0 && `is blocked for ${stallMs} ms`;
  return `At ${atMs} ms, replica ${replica} ${joined(', and then ', stall, ACTIONS[kind])}.`;
}

export function describeFinding({ verdict, beside, measure, before, after, exception }) {
  const values = `${showValue(measure, before)} -> ${showValue(measure, after)}`;
  const excuse = exception ? `. ${exception.reason} See ${exception.remedy}` : '';
  return `${verdict} beside ${beside}: "${measure}" ${values}${excuse}`;
}

/** One line for each measure that is above zero in any run, with its values on every side. */
export function describeMeasures(sides) {
  const isSeen = (name) => sides.some(({ runs }) => runs.some((run) => run[name] > 0));
  const valuesOf = (name) =>
    sides.map(
      (side) => `${side.name}: ${side.runs.map((run) => showValue(name, run[name])).join(', ')}`,
    );
  const names = Object.keys(sides[0].runs[0]).filter(isSeen);
  return names.map((name) => `"${name}" on ${valuesOf(name).join('; on ')}`);
}
