// A job halts only for a cause, and its node reports that.
import { COMMANDS, isHarsh, isTouched, mayFail } from './excuses.mjs';

const CAUSES = /planned|timed out|timeout|interrupted|not repeated|deleted|forgotten|removed/;

export function judgeHalts(world, jobs) {
  for (const { id, name, kind, halted, value } of jobs.filter((job) => job.halted)) {
    const find = (rule) => world.find(rule, `${name}: ${halted}`);
    world.count('jobs: halted until the repair');
    if (!mayFail(world, id) || !CAUSES.test(halted)) find('a job halts without a cause');
    const options = kind.parts.find((part) => part.name === value)?.options;
    if (options?.mayFail === 'always' && !options.atMostOnce && !halted.includes('bug'))
      find('a job halts despite mayFail');
    const isReported = world.diary.events.some(
      ({ type, entity }) => type === 'entity.halted' && entity === name,
    );
    if (!isReported && !isHarsh(world) && !isTouched(world, id, COMMANDS))
      find('a job halts silently');
  }
}
