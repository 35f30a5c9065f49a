// Runs one load under callgrind:  node bench/instructions/process.mjs LOAD WARM_UP_ROUNDS ROUNDS
import './slow-time.mjs';
import { getPriority } from 'node:os';
import { run } from '../../harness/child-process.mjs';

const { LOADS } = await import('./loads.mjs');
const [name, warmUp, rounds] = process.argv.slice(2);
const { size, batches, start } = LOADS[name];
const work = await start();

async function runRounds(count) {
  for (let round = 0; round < count; round += 1) {
    for (let batch = 0; batch < batches; batch += 1)
      await Promise.all(Array.from({ length: size }, (_, index) => work(index)));
    // Callgrind writes its counts to a new file at each call of this function.
    getPriority();
  }
}

await runRounds(Number(warmUp));
// callgrind_control needs this process to run code, and Valgrind may be unable to wake it.
let isCounting = false;
const spin = () => isCounting || setImmediate(spin);
spin();
const control = await run('callgrind_control', ['--instr=on', `${process.pid}`]);
if (control.status !== 0) throw new Error(`callgrind_control has failed: ${control.stderr}`);
isCounting = true;
// The first file has the count of this switch.
getPriority();
await runRounds(Number(rounds));
console.log(size * batches);
process.exit();
