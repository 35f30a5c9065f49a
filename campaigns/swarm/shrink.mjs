// Makes a failing plan smaller, for as long as it still fails.
import { kindOf } from './plan/jobs.mjs';

/** `kinds` is listed twice, because a kind can be removed only after the parts that start it. */
const COLLECTIONS = [
  'operations',
  'faults',
  'kinds',
  'parts',
  'kinds',
  'fates',
  'workers',
  'options',
];

export async function shrink(original, fails, maxRuns) {
  let [plan, runs] = [original, 0];
  async function adopt(change) {
    const candidate = structuredClone(plan);
    change(candidate);
    if (runs === maxRuns || !isPlayable(candidate)) return false;
    runs += 1;
    if (await fails(candidate)) plan = candidate;
    return plan === candidate;
  }
  async function bisect(paths) {
    if (paths.length === 0) return;
    const isGone = await adopt((candidate) => {
      for (const path of paths) remove(candidate, path);
    });
    if (isGone || paths.length === 1) return;
    const half = Math.floor(paths.length / 2);
    await bisect(paths.slice(0, half));
    await bisect(paths.slice(half));
  }
  // Later members go first, so that the indexes of the others stay valid.
  for (const name of COLLECTIONS) await bisect(membersOf(plan, name).reverse());
  for (const index of plan.operations.keys()) {
    const halve = ({ operations }) => {
      operations[index].count = Math.floor(operations[index].count / 2);
    };
    while (plan.operations[index].count > 1) if (!(await adopt(halve))) break;
  }
  return plan;
}

/** The paths of the members of each collection with this name. */
function membersOf(value, name, path = []) {
  if (typeof value !== 'object') return [];
  return Object.keys(value).flatMap((key) =>
    path.at(-1) === name ? [[...path, key]] : membersOf(value[key], name, [...path, key]),
  );
}

function remove(value, [key, ...rest]) {
  if (rest.length > 0) remove(value[key], rest);
  else if (Array.isArray(value)) value.splice(Number(key), 1);
  else delete value[key];
}

function isPlayable(plan) {
  const isWhole = ({ parts }) =>
    parts.length > 0 && parts.every(({ kind }) => !kind || kindOf(plan, kind));
  return plan.workers.length > 0 && plan.kinds.length > 0 && plan.kinds.every(isWhole);
}
