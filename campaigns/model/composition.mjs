// Adds a final phase (act) to a run of the model campaign, which tests composed workflows: child
// entities, `resolve`, replacements and more. Each part defines its kinds, plans its calls, reads
// its entities, and has its rules.
import { checkouts } from './checkouts.mjs';
import { claims } from './claims.mjs';
import { families } from './families.mjs';
import { launches } from './launches.mjs';
import { mailings } from './mailings.mjs';
import { payouts } from './payouts.mjs';
import { replacements } from './replacements.mjs';
import { resolutions } from './resolutions.mjs';
import { shares } from './shares.mjs';
import { slowJobs } from './slow-jobs.mjs';
import { workers } from './workers.mjs';

const PARTS = {
  families,
  resolutions,
  replacements,
  payouts,
  launches,
  mailings,
  checkouts,
  claims,
  slowJobs,
  workers,
  shares,
};
export const FIRST_PARTS = ['families', 'resolutions', 'replacements'];
/** These parts count the calls at a provider, and need `atMostOnce` and `hasNoAttempt`. */
export const PROVIDER_PARTS = ['payouts', 'launches', 'mailings'];
/** These parts recover from bugs of the application, and need kept outputs and `reopen`. */
export const RECOVERY_PARTS = ['checkouts', 'claims'];
/** These parts have steps that succeed after the default timeout. */
export const LATE_PARTS = ['slowJobs'];
/** These parts need `perNode`. */
export const WORKER_PARTS = ['workers'];
/** These parts need nodes that keep their shares of a limit. */
export const SHARE_PARTS = ['shares'];
const ACT_MS = 60_000;
/** Faults and calls begin within this time. The rest of the act is for recovery. */
const BUSY_MS = 14_000;
const OF_PROCESS = ['kill', 'kill', 'power', 'deploy', 'freeze'];
const OF_LINKS = ['cut', 'reset'];
const OF_STORE = ['lostReply', 'lostReply', 'outage', 'storeCut', 'badStore'];
/**
 * Calls are planned up to this long before a fault. A call takes a few milliseconds, so a fault
 * hits only the calls that begin just before it.
 */
const LEAD_MS = 20;
const MUTE_MS = 50;

/** Appends this phase to the plan. It has its own `random`, so the earlier phases stay the same. */
export function withComposition(plan, random, parts) {
  const { endsAt: from, nodes } = plan;
  // A part may need time before the faults, and more time after them.
  const leadMs = Math.max(...parts.map((part) => PARTS[part].leadMs ?? 0));
  const actMs = Math.max(...parts.map((part) => PARTS[part].actMs ?? ACT_MS));
  const createdAt = from + leadMs + 3_000;
  const pick = (list) => list[Math.floor(random.float() * list.length)];
  const anyTime = () => createdAt + random.float() * BUSY_MS;
  const faults = [OF_PROCESS, OF_LINKS, OF_STORE, OF_STORE].map((types) => {
    const node = pick(plan.nodes);
    const others = plan.nodes.filter((other) => other !== node);
    const [isOneWay, forMs] = [pick([true, false]), pick([50, 1_500, 7_000])];
    return { type: pick(types), node, others, isOneWay, at: anyTime() + MUTE_MS, forMs };
  });
  // The node's replies are dropped just before it fails, so that its callers retry at the next
  // owner.
  const [ofProcess] = faults;
  const mute = {
    ...ofProcess,
    type: 'cut',
    isOneWay: true,
    at: ofProcess.at - MUTE_MS,
    forMs: MUTE_MS + 1,
  };
  const atFaults = () =>
    faults.map(({ at }, index) => at - random.float() * (index === 0 ? MUTE_MS : LEAD_MS));
  const callsOf = (group) =>
    group
      .filter((part) => parts.includes(part))
      .flatMap((part) =>
        PARTS[part].plan({ pick, nodes, createdAt, anyTime, atFaults }).map((call, number) => ({
          node: pick(nodes),
          ...call,
          part,
          id: `${call.key}-${number}`,
        })),
      );
  const calls = callsOf(FIRST_PARTS);
  const mutes = pick([[mute], [mute], []]);
  // Draw these last, so that a seed has the same faults with and without them.
  calls.push(
    ...[PROVIDER_PARTS, RECOVERY_PARTS, LATE_PARTS, WORKER_PARTS, SHARE_PARTS].flatMap(callsOf),
  );
  return {
    ...plan,
    composition: { from, calls, parts },
    faults: [...plan.faults, ...faults, ...mutes],
    endsAt: from + leadMs + actMs,
  };
}

/** Serves the kinds of all parts, and returns them by name. */
export function serveComposition(chartmesh, { name, cluster, clock }, diary, { parts }) {
  const kinds = parts.flatMap((part) => PARTS[part].kinds(chartmesh, clock, diary, name));
  cluster.events$.subscribe(({ type, entity, error }) => {
    if (type === 'entity.troubled') diary.composed.troubles.push({ entity, text: error.message });
  });
  return Object.fromEntries(kinds.map((kind) => [kind.name, chartmesh.entities(cluster, kind)]));
}

/**
 * Makes a planned call, and records whether it has taken effect as far as its caller knows: yes, no
 * or maybe.
 */
export async function callComposition(served, clock, diary, planned) {
  const call = { ...planned, at: diary.now(), effect: 'maybe' };
  diary.composed.calls.push(call);
  try {
    call.effect =
      (await PARTS[call.part].call(served, call, diary, clock)) === false ? 'no' : 'yes';
  } catch ({ reason, delivered }) {
    Object.assign(call, { reason, effect: delivered === 'no' ? 'no' : 'maybe' });
  }
}

export async function readComposition(sim, served, diary, { parts }) {
  for (const name of parts) {
    const keys = diary.composed.calls.filter((call) => call.part === name).map(({ key }) => key);
    await PARTS[name].read(sim, served, diary, [...new Set(keys)]);
  }
  for (const [kind, entities] of Object.entries(served)) {
    const letters = await sim.settle(entities.deadLetters());
    diary.composed.letters.push(...letters.map((letter) => ({ ...letter, kind })));
  }
}
