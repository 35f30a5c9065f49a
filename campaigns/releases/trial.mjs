// Runs a plan on several builds at the same moment, so that they share the noise of the host.
import { setTimeout as wait } from 'node:timers/promises';
import { Deployment } from './deployment.mjs';
import { CONFIRMING_RUNS, findingsOf, judge, withException } from './findings.mjs';

const RUN_LIMIT_MS = 120_000;

/**
 * Compares `subject` with each of `olds`. A build has a `name` and a `folder`.
 * Resolves to the findings, the sides with their measures, and the longest wait for the CPU.
 */
export async function tryPlan({ plan, exceptions }, { subject, olds, pool, scratch }) {
  const comparisons = comparisonsOf(plan, subject, olds);
  const sidesOf = (some) => [...new Set(some.flatMap(({ before, after }) => [before, after]))];
  const outcomes = [];
  let suspects = comparisons;
  for (let run = 0; run < CONFIRMING_RUNS && suspects.length > 0; run += 1) {
    outcomes.push(...(await runTogether(sidesOf(suspects), pool, scratch)));
    suspects = suspects.filter(
      ({ before, after }) => findingsOf(before.runs, after.runs).length > 0,
    );
  }
  const findings = comparisons.flatMap(({ before, after }) => {
    // A shared side may have had more runs for another comparison.
    const found = judge(before.runs, after.runs.slice(0, before.runs.length));
    return found.map((each) => ({
      ...withException(each, before.name, exceptions),
      beside: before.name,
    }));
  });
  return {
    findings,
    comparisons,
    sides: sidesOf(comparisons),
    cpuWait: Math.max(...outcomes.map(({ cpuWait }) => cpuWait)),
    errors: [...new Set(outcomes.flatMap(({ errors }) => errors))],
  };
}

/**
 * Each old release is compared with the same cluster after an upgrade, or in the middle of one.
 * Comparisons share the upgraded side where it is the same.
 */
export function comparisonsOf(plan, subject, olds) {
  const upgraded = { name: subject.name, plan, buildOf: () => subject.folder, runs: [] };
  return olds.map((old) => {
    const before = { name: old.name, plan, buildOf: () => old.folder, runs: [] };
    if (plan.notUpgraded.length === 0) return { before, after: upgraded };
    const name = `${subject.name} mixed with ${old.name}`;
    const buildOf = (member) => (plan.notUpgraded.includes(member) ? old : subject).folder;
    return { before, after: { name, plan, buildOf, runs: [] } };
  });
}

async function runTogether(sides, pool, scratch) {
  const deployments = sides.map(
    ({ plan, buildOf }) => new Deployment(plan, buildOf, pool, scratch),
  );
  const onAll = (step) =>
    Promise.all(
      deployments.map((each, at) =>
        each[step]().catch((error) => {
          throw new Error(`on ${sides[at].name}, ${error.message}`);
        }),
      ),
    );
  const playing = onAll('prepare').then(() => onAll('play'));
  try {
    const outcomes = await Promise.race([playing, wait(RUN_LIMIT_MS, null, { ref: false })]);
    if (outcomes === null) throw new Error(`a run has not ended within ${RUN_LIMIT_MS} ms`);
    for (const [at, side] of sides.entries()) side.runs.push(outcomes[at].measures);
    await onAll('finish');
    return outcomes;
  } catch (error) {
    for (const deployment of deployments) deployment.abort();
    throw error;
  }
}
