// Measures keyed requests to automatically assigned shards beside release 0.4.0, and how long a
// stop takes to hand its rooms to another process: 1,000 with the default `leaveTimeoutMs`, and
// 10,000.
//   node bench/rooms/run.mjs [--rounds 5] [--ms 1000] [--unpinned]
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { fork } from '../../campaigns/support/child-process.mjs';
import { flag, readOptions, whole } from '../../campaigns/support/options.mjs';
import { machine } from '../support/machine.mjs';
import { ofRelease } from '../support/release.mjs';
import { duels, median, rowsOf, short } from '../support/rounds.mjs';

const { rounds, ms, unpinned } = readOptions({
  rounds: whole(5, { max: 100 }),
  ms: whole(1_000, { min: 50, max: 60_000 }),
  unpinned: flag,
});
const file = (name) => fileURLToPath(new URL(name, import.meta.url));

function judge(isMet, text) {
  console.log(`${isMet ? 'ok' : 'MISSED'}: ${text}`);
  if (!isMet) process.exitCode = 1;
}

async function startNode(nodeName, seeds, leaveTimeoutMs) {
  const child = fork(file('node.mjs'));
  const answer = async () =>
    (await once(child, 'message', { signal: AbortSignal.timeout(120_000) }))[0].value;
  const order = (message) => {
    child.send(message);
    return answer();
  };
  await answer();
  return { child, order, id: await order({ type: 'start', nodeName, seeds, leaveTimeoutMs }) };
}

/** `servedMs` ends when the next owner has answered for every shard. */
async function handOver(count) {
  const next = await startNode('next', []);
  const former = await startNode('former', [next.id], count > 1_000 ? 30_000 : undefined);
  const keys = await former.order({ type: 'keys', count });
  await former.order({ type: 'say', keys });
  const began = performance.now();
  await former.order({ type: 'stop' });
  const stopMs = performance.now() - began;
  await next.order({ type: 'touchShards' });
  const servedMs = performance.now() - began;
  const counts = await next.order({ type: 'say', keys });
  for (const { child } of [next, former]) child.disconnect();
  return { stopMs, servedMs, lost: count - counts.filter((each) => each === 2).length };
}

console.log(machine());
const keyed = { file: file('../sharding/keyed.mjs'), carrier: 'mesh', isAssigned: true };
const released = ofRelease([{ name: '0.4.0', ...keyed }], 'fb84526c');
if (released.length > 0) {
  const shared = { rounds, isPinned: !unpinned, ms, payloads: ['small'], phases: ['1', '64'] };
  const [today] = rowsOf(
    await duels([{ name: 'today', ...keyed }, ...released], shared),
    ['small'],
    '0.4.0',
  );
  for (const metric of ['x1 asks/s', 'x64 asks/s']) {
    const ratio = today.ratios[metric];
    judge(
      ratio >= 0.9,
      `${metric}: ${short(today.medians[metric])}, ${ratio.toFixed(2)} of 0.4.0, goal 0.9`,
    );
  }
}

const perRoomUs = [];
for (const count of [1_000, 10_000]) {
  const runs = [];
  for (let round = 0; round < rounds; round += 1) runs.push(await handOver(count));
  const [stopMs, servedMs] = ['stopMs', 'servedMs'].map((field) =>
    Math.round(median(runs.map((run) => run[field]))),
  );
  const lost = runs.reduce((sum, run) => sum + run.lost, 0);
  perRoomUs.push(Math.round((servedMs / count) * 1_000));
  judge(
    lost === 0,
    `${short(count)} rooms: stopped after ${stopMs} ms, served after ${servedMs} ms, ${lost} lost in all rounds`,
  );
}
judge(perRoomUs[1] <= perRoomUs[0], `time for each room: ${perRoomUs.join(' us, then ')} us`);
