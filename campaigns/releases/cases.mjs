// A case is a plan with a name, and the options that select it. Kept cases are files in kept/. Each
// contains its whole plan, so that a change of the generator does not change it.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { drawPlan } from './plan.mjs';

const KEPT = new URL('kept/', import.meta.url);

export function keptCases() {
  const files = readdirSync(KEPT).filter((file) => file.endsWith('.json'));
  return files.sort().map((file) => {
    const name = file.slice(0, -'.json'.length);
    const content = JSON.parse(readFileSync(new URL(file, KEPT), 'utf8'));
    return { ...content, name, options: `--kept ${name}` };
  });
}

/** A seed whose plan is kept runs as that kept case, so that the case's exceptions apply to it. */
export function casesOf(seeds, selected, kept) {
  const drawn = seeds.map((seed) => {
    const plan = drawPlan(seed);
    const fresh = { name: `seed ${seed}`, options: `--seeds ${seed}`, plan, exceptions: [] };
    return kept.find((each) => isDeepStrictEqual(each.plan, plan)) ?? fresh;
  });
  return [...new Set([...selected, ...drawn])];
}

/** Refuses to overwrite a file, which may contain exceptions. */
export function keep(name, seed) {
  const content = JSON.stringify({ exceptions: [], plan: drawPlan(seed) }, null, 2);
  writeFileSync(new URL(`${name}.json`, KEPT), `${content}\n`, { flag: 'wx' });
}
