// Plays seeds on a bundle of play.ts.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { seedsIn } from '../seeds.mjs';

/** The outcomes of the seeds, up to the first one that breaks a rule or throws. */
export async function playUntilFailure(file, ranges) {
  const { play } = await import(pathToFileURL(file).href);
  const outcomes = [];
  for (const seed of seedsIn(ranges)) {
    try {
      outcomes.push({ seed, ...play(seed) });
    } catch (error) {
      outcomes.push({ seed, finding: 'the run throws', detail: error.stack });
    }
    if (outcomes.at(-1).finding !== null) break;
    // Pending promises would keep each finished simulation in memory.
    await nextTurn();
  }
  return outcomes;
}

export async function firstFailure(file, seeds) {
  const { seed, finding, detail = '' } = (await playUntilFailure(file, [seeds])).at(-1);
  return finding === null ? null : { seed, findings: [[finding, detail]] };
}
