// Measures rooms: the CPU time of an ask beside a request to `actorHandler`, the heap of a room, and
// a stop that hands observed rooms to another process. Also compares asks and keyed requests with
// the last release.
//   node bench/rooms/run.mjs [--rounds 5] [--ms 1000] [--unpinned] [--brief]
// `--brief` measures only an ask beside the release, and the move of a room with a million values.
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { fork } from '../../harness/child-process.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { machine } from '../support/machine.mjs';
import { ofRelease } from '../support/release.mjs';
import { duels, median, rowsOf, short } from '../support/rounds.mjs';

const { rounds, ms, unpinned, brief } = readOptions({
  rounds: whole(5, { max: 100 }),
  ms: whole(1_000, { min: 50, max: 60_000 }),
  unpinned: flag,
  brief: flag,
});
const file = (name) => fileURLToPath(new URL(name, import.meta.url));

/** `fails` marks a goal whose miss is a wrong result or a regression. */
function judge(isMet, text, { fails = false } = {}) {
  console.log(`${isMet ? 'ok' : 'MISSED'}: ${text}`);
  if (!isMet && fails) process.exitCode = 1;
}

async function startNode(nodeName, seeds, options) {
  const child = fork(file('node.mjs'), options.parts ? [options.parts] : [], {
    execArgv: ['--expose-gc'],
  });
  const answer = async () =>
    (await once(child, 'message', { signal: AbortSignal.timeout(120_000) }))[0].value;
  const order = (message) => {
    child.send(message);
    return answer();
  };
  await answer();
  return { child, order, id: await order({ type: 'start', nodeName, seeds, ...options }) };
}

/** The CPU time of these processes during `work`, in microseconds. */
async function cpuUsOf(nodes, work) {
  const read = async () =>
    (await Promise.all(nodes.map(({ order }) => order({ type: 'cpuUs' })))).reduce((a, b) => a + b);
  const before = await read();
  await work();
  return (await read()) - before;
}

/** A server with 1,000 warm rooms, and a caller in another process. */
async function startPair(way, parts) {
  const server = await startNode('server', [], { way, parts });
  const caller = await startNode('caller', [server.id], { way, parts, serves: false });
  const asks = 30 * ms;
  const say = () => caller.order({ type: 'say', count: 1_000, asks });
  await say();
  return {
    askUs: async () => (await cpuUsOf([server, caller], say)) / asks,
    async heapBytes() {
      const before = await server.order({ type: 'heapBytes' });
      await caller.order({ type: 'say', count: 6_000 });
      return ((await server.order({ type: 'heapBytes' })) - before) / 5_000;
    },
    nodes: [server, caller],
  };
}

/**
 * Stops one of two nodes, each with about `count` rooms, all of which a third process follows. The
 * CPU time is that of all three, until each subscriber has seen one more event.
 */
async function handOver(count, kindCount) {
  const leaveTimeoutMs = count > 1_000 ? 60_000 : undefined;
  const next = await startNode('next', [], { kindCount });
  const former = await startNode('former', [next.id], { kindCount, leaveTimeoutMs });
  const caller = await startNode('caller', [next.id, former.id], { kindCount, serves: false });
  for (const type of ['say', 'follow']) await caller.order({ type, count: 2 * count });
  const run = {};
  run.cpuUs = await cpuUsOf([next, former, caller], async () => {
    const began = performance.now();
    await former.order({ type: 'stop' });
    run.stopMs = performance.now() - began;
    await next.order({ type: 'touchShards' });
    run.servedMs = performance.now() - began;
    run.lost = await caller.order({ type: 'sayAgain', count: 2 * count });
  });
  for (const { child } of [caller, next, former]) child.disconnect();
  return run;
}

async function compareAsks(parts) {
  const ratios = [];
  // Each round has new processes, since the same code differs by some percent between processes.
  for (let round = 0; round < rounds; round += 1) {
    const pairs = [await startPair('rooms'), await startPair('rooms', parts)];
    const us = [0, 0];
    for (const at of [0, 1, 1, 0]) us[at] += await pairs[at].askUs();
    ratios.push(us[0] / us[1]);
    for (const { child } of pairs.flatMap(({ nodes }) => nodes)) child.disconnect();
  }
  const all = ratios.map((ratio) => ratio.toFixed(2)).join(', ');
  judge(
    median(ratios) <= 1.05,
    `an ask: ${median(ratios).toFixed(2)} of the CPU time of ${LAST_RELEASE} (${all}), goal 1.05`,
  );
}

/** The time from the stop of a large room's node until the next node has answered an ask. */
async function moveLargeRoom() {
  const nodes = [await startNode('a', [], {})];
  nodes.push(await startNode('b', [nodes[0].id], {}));
  await nodes[0].order({ type: 'say', count: 1 });
  const owner = await nodes[0].order({ type: 'fill', values: 999_900 });
  const [former, next] = nodes[0].id === owner ? nodes : nodes.toReversed();
  await next.order({ type: 'say', count: 1 });
  const began = performance.now();
  await former.order({ type: 'stop' });
  const lost = await next.order({ type: 'say', count: 1, expected: 3 });
  const servedMs = performance.now() - began;
  for (const { child } of nodes) child.disconnect();
  return { lost, servedMs };
}

console.log(machine());
for (const { parts } of ofRelease([{}])) await compareAsks(parts);
const moves = [];
for (let round = 0; round < rounds; round += 1) moves.push(await moveLargeRoom());
judge(
  moves.every(({ lost }) => lost === 0),
  `a room with a million values: served ${Math.round(median(moves.map(({ servedMs }) => servedMs)))} ms after its node began to stop`,
  { fails: true },
);
if (brief) process.exit();

const keyed = { file: file('../sharding/keyed.mjs'), carrier: 'mesh', isAssigned: true };
const released = ofRelease([{ name: LAST_RELEASE, ...keyed }]);
if (released.length > 0) {
  const shared = { rounds, isPinned: !unpinned, ms, payloads: ['small'], phases: ['1', '64'] };
  const [today] = rowsOf(
    await duels([{ name: 'today', ...keyed }, ...released], shared),
    ['small'],
    LAST_RELEASE,
  );
  for (const metric of ['x1 asks/s', 'x64 asks/s']) {
    const ratio = today.ratios[metric];
    judge(
      ratio >= 0.9,
      `${metric}: ${short(today.medians[metric])}, ${ratio.toFixed(2)} of ${LAST_RELEASE}, goal 0.9`,
      { fails: true },
    );
  }
}

const [ofRooms, ofHandler] = [await startPair('rooms'), await startPair('actorHandler')];
const ratios = [];
for (let round = 0; round < rounds; round += 1) {
  ratios.push((await ofRooms.askUs()) / (await ofHandler.askUs()));
}
judge(
  median(ratios) <= 1.1,
  `an ask: ${median(ratios).toFixed(2)} of the CPU time of actorHandler, goal 1.1`,
);
const heaps = [await ofRooms.heapBytes(), await ofHandler.heapBytes()].map(Math.round);
console.log(`heap with 2 kB of context: ${heaps[0]} bytes a room, ${heaps[1]} with actorHandler`);
for (const { child } of [...ofRooms.nodes, ...ofHandler.nodes]) child.disconnect();

const perRoomUs = [];
for (const [count, kindCount] of [
  [1_000, 1],
  [10_000, 1],
  [1_000, 20],
]) {
  const runs = [];
  for (let round = 0; round < rounds; round += 1) runs.push(await handOver(count, kindCount));
  const [stopMs, servedMs, cpuUs] = ['stopMs', 'servedMs', 'cpuUs'].map((field) =>
    Math.round(median(runs.map((run) => run[field]))),
  );
  const lost = runs.reduce((sum, run) => sum + run.lost, 0);
  perRoomUs.push(Math.round(cpuUs / count));
  judge(
    lost === 0,
    `${short(count)} observed rooms, kinds: ${kindCount}: stopped after ${stopMs} ms, served after ${servedMs} ms, ${lost} lost in all rounds`,
    { fails: true },
  );
}
const [few, many, ofKinds] = perRoomUs;
judge(many <= few, `CPU time for each room: ${few} us of 1,000, and ${many} us of 10,000`);
console.log(`20 kinds: ${(ofKinds / few).toFixed(2)} of the CPU time of one kind`);
