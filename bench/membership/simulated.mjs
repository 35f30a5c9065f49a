// A simulated cluster: node --expose-gc simulated.mjs <nodes>. Times are virtual, except for those
// of the processor.
import { createSimulation } from '../../dist/testing/index.js';

const IDLE_MS = 60_000;
const LIMIT_MS = 300_000;
const size = Number(process.argv[2]);
const newcomer = `n${size + 1}`;

const cpuMs = () => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
};
const heapBytes = () => {
  globalThis.gc();
  return process.memoryUsage().heapUsed;
};

const emptyBytes = heapBytes();
let falseDowns = 0;
const onStart = ({ cluster }) => cluster.onNodeDown(() => falseDowns++);
const sim = createSimulation({ seed: 1, nodes: size + 1, maxTraceLines: 1, onStart });
const met = async (begin) => {
  const from = sim.clock.now();
  begin();
  await sim.waitForConvergence({ withinMs: LIMIT_MS });
  return Math.round(sim.clock.now() - from);
};

const meshMs = await met(() => {
  for (const { name } of sim.nodes) if (name !== newcomer) sim.start(name);
});
const heapKiB = Math.round((heapBytes() - emptyBytes) / size / 1_024);
const before = cpuMs();
sim.run(IDLE_MS);
const idleCpuMs = cpuMs() - before;
const joinMs = await met(() => sim.start(newcomer));
const cpuPercent = Math.round((idleCpuMs / IDLE_MS / size) * 100_000) / 1_000;
console.log(JSON.stringify({ nodes: size, meshMs, heapKiB, cpuPercent, joinMs, falseDowns }));
process.exit();
