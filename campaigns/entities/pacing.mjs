// How the campaigns of steps create their jobs, and wait for them.
import { timeNow } from '../../harness/fleet.mjs';
import { pause } from './service.mjs';

/** Jobs are created at this rate at most, which two cores can serve beside the database. */
const JOBS_PER_SECOND = 125;
/** However few jobs a phase has, their creation takes this long. */
const MIN_PHASE_MS = 1_500;
/**
 * The timeout for a creation, and for the end of all jobs. It is long enough even on a busy
 * machine.
 */
export const PATIENCE_MS = 40_000;

/** Creates jobs at a steady rate, without waiting for each, so a slow creation delays no other. */
export async function createSteadily(create, from, to) {
  const gapMs = Math.max(1_000 / JOBS_PER_SECOND, MIN_PHASE_MS / (to - from));
  const creations = [];
  for (let number = from; number < to; number += 1) {
    creations.push(create(number));
    await pause(gapMs);
  }
  await Promise.all(creations);
}

/**
 * Polls until the condition holds. It does not throw on a timeout, since the report then shows what
 * is missing.
 */
export async function until(isReached, everyMs = 10) {
  const deadline = timeNow() + PATIENCE_MS;
  while (!(await isReached()) && timeNow() < deadline) await pause(everyMs);
}
