// The CPU time of `validated` with a schema of zod 4, beside zod's own Standard Schema:
//   npm run bench -- schemas [--rounds 9]
import { z } from 'zod';
import { validated } from '../../dist/index.js';
import { readOptions, whole } from '../../harness/options.mjs';
import { machine } from '../support/machine.mjs';
import { median } from '../support/rounds.mjs';

const [ROWS, FIELDS, CALLS] = [1_500, 20, 50];
const { rounds } = readOptions({ rounds: whole(9, { max: 100 }) });

const rowOf = (text, number) =>
  Object.fromEntries(Array.from({ length: FIELDS }, (_, at) => [`f${at}`, at % 2 ? text : number]));
const rows = JSON.parse(JSON.stringify(Array(ROWS).fill(rowOf('abc', 1))));
const plain = z.array(z.object(rowOf(z.string(), z.number())));
const refined = plain.refine(({ length }) => length > 0);
const checks = {
  "zod's Standard Schema": (input) => refined['~standard'].validate(input),
  'no refinement': validated(plain, () => {}),
  'a refinement': validated(refined, () => {}),
  'a refinement, as a Standard Schema': validated({ '~standard': refined['~standard'] }, () => {}),
};

async function cpuMsOf(check) {
  const before = process.cpuUsage();
  for (let call = 0; call < CALLS; call += 1) await check(rows);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000 / CALLS;
}

const times = Object.values(checks).map(() => []);
for (let round = 0; round < rounds; round += 1) {
  for (const [at, check] of Object.values(checks).entries()) times[at].push(await cpuMsOf(check));
}
const medians = times.map(median);
console.table(
  Object.keys(checks).map((schema, at) => ({
    schema,
    'CPU ms': Number(medians[at].toFixed(2)),
    ratio: Number((medians[at] / medians[0]).toFixed(1)),
  })),
);
console.log(JSON.stringify(machine()));
