// The start time and the memory of a service with few and with many methods, on five replicas:
//   npm run bench -- services [--rounds 5]
import { withProcesses } from '../../harness/fleet.mjs';
import { readOptions, whole } from '../../harness/options.mjs';
import { machine } from '../support/machine.mjs';
import { median } from '../support/rounds.mjs';

const PROGRAM = new URL('node.mjs', import.meta.url);
const REPLICAS = 5;
const { rounds } = readOptions({ rounds: whole(5, { max: 100 }) });

/** The figures of each replica. The heap is measured after it has called every method. */
function measure(methods) {
  return withProcesses(async (spawn) => {
    const nodes = [];
    for (let index = 0; index < REPLICAS; index += 1) {
      const node = spawn(`replica-${index}`, PROGRAM);
      await node.start({ seeds: nodes.map(({ id }) => id) });
      nodes.push(node);
    }
    const each = async (command) => {
      const answers = [];
      for (const node of nodes) answers.push(await node.ask(command, methods));
      return answers;
    };
    const before = await each('heapKb');
    const times = await each('serve');
    await each('callAll');
    const after = await each('heapKb');
    return times.map((ms, index) => ({ ms, kb: after[index] - before[index] }));
  });
}

const found = { 20: [], 200: [] };
for (let round = 0; round < rounds; round += 1) {
  for (const [methods, all] of Object.entries(found)) all.push(...(await measure(Number(methods))));
}
console.table(
  Object.entries(found).map(([methods, all]) => ({
    methods: Number(methods),
    'serve, ms': Math.round(median(all.map(({ ms }) => ms))),
    'added heap, kB': Math.round(median(all.map(({ kb }) => kb))),
  })),
);
console.log(JSON.stringify(machine()));
