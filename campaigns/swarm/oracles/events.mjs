// Nodes report no internal error, and no symptom of a fault that has not happened.
import { isHarsh, lacksWorker } from './excuses.mjs';
import { timeOf } from './names.mjs';

const NEVER =
  /UNEXPECTED|INTERNAL|CHART_FAILED|DEFERRED_MISSING|STORES_DIFFER|FEEDS_DIFFER|LIMITS_DIFFER|CANNOT_MOVE|NOT_STARTED|rewound|observer/;
const ONLY_IN_FAULTS =
  /PROBATION|BLOCKED|STORE_FAILED|store\.failed|STATE_LOST|MESSAGES_WAIT|SCHEDULE_|NO_LINK|_TIMEOUT/;

export function judgeEvents(world) {
  for (const { type, code, entity, message, at, isRoutine } of world.diary.events) {
    if (isRoutine) continue;
    const name = `${type} ${code}`;
    const hasFault = () => isHarsh(world, at - 60_000, at) || lacksWorker(world, at - 30_000, at);
    if (NEVER.test(name) || (ONLY_IN_FAULTS.test(name) && !hasFault()))
      world.find(`a node reports ${code || type}`, `${entity} at ${timeOf(at)}: ${message}`);
  }
}
