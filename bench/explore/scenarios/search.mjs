// Searches the correct version of one scenario with two faults, and prints the cost as JSON. It
// uses the chartmesh of the package in which this folder lies.
//   node search.mjs NAME SECONDS
import { explore } from 'chartmesh/testing';

const [name, seconds] = process.argv.slice(2);
const { scenario } = await import(`./${name}.mjs`);
const before = process.cpuUsage();
const cpuSeconds = () => Object.values(process.cpuUsage(before)).reduce((a, b) => a + b) / 1e6;
const cap = new AbortController();
let runs = 0;
const onProgress = (progress) => {
  runs = progress.runs + 1;
  if (runs % 10 === 0 && cpuSeconds() > Number(seconds)) cap.abort();
};

await explore(scenario(false), { faults: 2, signal: cap.signal, onProgress }).catch((error) => {
  if (error !== cap.signal.reason) throw error;
});
console.log(JSON.stringify({ runs, seconds: cpuSeconds(), isComplete: !cap.signal.aborted }));
