// Sends malformed frames and random bytes to one node of a working cluster of three nodes.
import { setTimeout as wait } from 'node:timers/promises';
import { systemKeys } from '../../dist/parts.js';
import { seededRandom } from '../../dist/testing/index.js';
import { report } from '../../harness/report.mjs';
import { Barrage, PATIENCE_MS } from './support/barrage.mjs';
import { goal, losses, MEBIBYTE, mib, ms } from './support/goals.mjs';
import { Malformed } from './support/malformed.mjs';
import { SECRET } from './support/member.mjs';
import { Mesh } from './support/mesh.mjs';
import { options } from './support/options.mjs';
import { stepBack, stepBackAtOnce } from './support/priority.mjs';
import { recordHandshake } from './support/recording.mjs';

const chosen = options({
  full: {
    ...{ frames: 1_000_000, noise: 256, rate: 1_000, requests: 1_000 },
    ...{ base: 10, warm: 20, rounds: 10 },
  },
  short: { frames: 1_500, noise: 4, rate: 1_000, base: 1.5, warm: 0.5, rounds: 1 },
});
const NOISE_BYTES = 65_536;
const NOISE_SUPPLY_BYTES = 8 * MEBIBYTE;
const SETTLE_MS = 30_000;
const MAX_GROWTH_BYTES = 4 * MEBIBYTE;
/** With the default limits, the same frames would take more than an hour. */
const OPEN_DOORS = {
  acceptsPerSecond: 1_000_000,
  acceptBurst: 1_000_000,
  maxFailuresPerAddress: 1_000_000,
};

const random = seededRandom(chosen.seed);

async function attacked(mesh) {
  const { port } = mesh.victim;
  const psk = systemKeys.stretch(Buffer.from(SECRET), 'default');
  const recorded = [];
  for (let n = 0; n < 8; n += 1) recorded.push(await recordHandshake(port, psk));
  const malformed = new Malformed(random.fork('frames'), recorded);
  const barrage = new Barrage(port);
  const isIdle = !chosen.isShort && stepBackAtOnce();
  if (chosen.isShort) stepBack();
  // In the first seconds, Node.js compiles frequent code, and memory pools grow once.
  await mesh.startRequests(chosen.requests);
  await barrage.fire(chosen.rate * chosen.warm, chosen.rate, () => malformed.next());
  const bare = chosen.rounds > 1 ? new Barrage(await mesh.victim.ask('listenBarely')) : null;
  await bare?.fire(chosen.rate * chosen.warm, chosen.rate, () => malformed.next());
  await mesh.takeRequests();
  const quiet = [await mesh.watchRequests(() => wait(chosen.base * 1_000))];
  const memoryBefore = await memory(mesh);
  const enough = memoryBefore + MAX_GROWTH_BYTES;
  await mesh.reset();
  const noisy = (chosen.noise * MEBIBYTE) / NOISE_BYTES;
  const all = chosen.frames + noisy;
  // Random bytes, created once and cut at any place. Creating new bytes would cost more than the
  // whole attack.
  const noise = random.fork('noise');
  const supply = noise.bytes(NOISE_SUPPLY_BYTES);
  const piece = () => {
    const at = Math.floor(noise.float() * (NOISE_SUPPLY_BYTES - NOISE_BYTES));
    return { says: [supply.subarray(at, at + NOISE_BYTES)] };
  };
  let shots = 0;
  // Mixes both kinds evenly.
  const either = () => {
    shots += 1;
    const isNoise = Math.floor((shots * noisy) / all) > Math.floor(((shots - 1) * noisy) / all);
    return isNoise ? piece() : malformed.next();
  };
  let seconds = 0;
  const attacks = [];
  const bareAttacks = [];
  // The speed of a shared machine changes with time, so each comparison uses adjacent measurements.
  for (let round = 1; round <= chosen.rounds; round += 1) {
    if (round > 1) quiet.push(await mesh.watchRequests(() => wait(chosen.base * 1_000)));
    const attack = async () => {
      seconds += await barrage.fire(Math.ceil(all / chosen.rounds), chosen.rate, either);
      if (round === chosen.rounds) await barrage.fire(noisy, chosen.rate / 4, piece);
    };
    const bareAttack = () =>
      bare.fire(chosen.rate * chosen.base, chosen.rate, () => malformed.next());
    if (bare) bareAttacks.push(await mesh.watchRequests(bareAttack));
    attacks.push(await mesh.watchRequests(attack));
  }
  const base = together(quiet);
  const during = together(attacks);
  const [figures] = await mesh.figures();
  const after = await settled(mesh, enough);
  await mesh.stopRequests();
  const lost = await mesh.losses();
  const failures = [...base.failures, ...during.failures];
  // The short form uses the typical 99th percentile of short intervals, because one burst of
  // another process would determine the overall percentile.
  const name = chosen.isShort ? 'typicalP99Ms' : 'p99Ms';
  const allowedMs = Math.max(2 * base[name], chosen.isShort ? 25 : 0);
  const ratio = during[name] / base[name];
  return {
    rows: [
      losses('crashes, nodeDown, sessions lost', lost),
      losses(`of ${during.count} requests during the attack, failed`, failures),
      goal('proofs accepted', 'none', barrage.accepted, barrage.accepted === 0),
      goal(
        `connections not ended within ${PATIENCE_MS / 1_000} s`,
        'none',
        barrage.open,
        barrage.open === 0,
      ),
      goal(
        `99 % of requests${chosen.isShort ? ' of half the spells of 250 ms' : ''} are answered within`,
        `at most ${ms(allowedMs)}, twice the base${chosen.isShort ? ' or 25 ms' : ''}`,
        `${ms(during[name])}, ${ratio.toFixed(2)} times the base`,
        during[name] <= allowedMs,
      ),
      ...(bare ? [besideBare(together(bareAttacks), base)] : []),
      goal(
        'longest stall',
        'at most 150 ms',
        ms(figures.longestStallMs),
        figures.longestStallMs <= 150,
      ),
      goal(
        'heap after a collection',
        `at most ${mib(enough)}, from ${mib(memoryBefore)} before`,
        mib(after.bytes),
        after.bytes <= enough,
      ),
    ],
    notes: [
      `${chosen.frames} frames of ${malformed.classes} classes at ${Math.round(chosen.frames / seconds)} per second, and ${chosen.noise} MiB of noise in pieces of 64 KiB among them; as much noise again at the end, alone.`,
      `Three processes exchange ${chosen.requests} round trips per second between all pairs; the attackers run ${isIdle ? 'only when a core is idle' : 'at the lowest priority'} and come from 5,000 loopback addresses.`,
      `The limits acceptsPerSecond, acceptBurst and maxFailuresPerAddress are raised to 1,000,000, or most frames would be refused unread.`,
      ...(chosen.rounds > 1
        ? [
            `The attack has ${chosen.rounds} parts, with ${chosen.base} quiet seconds before each; the medians of the parts are compared with those of the quiet spans. 99 % of requests, in ms: quiet ${series(quiet)}; attacked ${series(attacks)}.`,
            `The barest listener is in the same process, gets the same frames for ${chosen.base} s before each part, answers greetings with as many bytes and checks proofs with as much cryptography, and does nothing else: ${series(bareAttacks)}.`,
          ]
        : []),
      `Base: median ${ms(base.p50Ms)}, longest ${ms(base.longestMs)}; during: median ${ms(during.p50Ms)}, longest ${ms(during.longestMs)}. The heap was measured after ${ms(after.afterMs)}; the RSS at the end of the attack was ${mib(figures.rssBytes)}.`,
    ],
  };
}

/** Compares the same attack on a minimal listener. For information only, without a goal. */
function besideBare({ p99Ms }, base) {
  const times = (p99Ms / base.p99Ms).toFixed(2);
  const what = 'the same beside the barest listener there can be';
  return goal(what, 'none set', `${ms(p99Ms)}, ${times} times the base`, true);
}

function series(spans) {
  return spans.map(({ p99Ms }) => p99Ms.toFixed(2)).join(', ');
}

/** Combines several measurements: the median of each quantile, and the longest time of all. */
function together(spans) {
  const middle = (name) => {
    const values = spans.map((span) => span[name]).sort((a, b) => a - b);
    return values[values.length >> 1];
  };
  return {
    count: spans.reduce((sum, { count }) => sum + count, 0),
    failures: spans.flatMap(({ failures }) => failures),
    p50Ms: middle('p50Ms'),
    p99Ms: middle('p99Ms'),
    typicalP99Ms: middle('typicalP99Ms'),
    longestMs: Math.max(...spans.map(({ longestMs }) => longestMs)),
  };
}

/** The live heap. The RSS would also count the space that V8 keeps in reserve. */
async function memory(mesh) {
  const [{ heldBytes }] = await mesh.figures(true);
  return heldBytes;
}

/** Waits until the memory is low enough, or until the time limit. */
async function settled(mesh, enoughBytes) {
  const startedAt = performance.now();
  for (;;) {
    const bytes = await memory(mesh);
    const afterMs = performance.now() - startedAt;
    if (bytes <= enoughBytes || afterMs > SETTLE_MS) return { bytes, afterMs };
    await wait(250);
  }
}

const { rows, notes } = await Mesh.with({ limits: OPEN_DOORS }, attacked);
report({
  name: 'hostile-frames',
  title: 'A million malformed frames and noise against a node that works',
  seeds: String(chosen.seed),
  rows,
  notes,
});
