/**
 * Starts, stops and kills nodes with random retentions and clocks. The test's oracle uses only
 * which retentions the nodes had and when, and shares no code with the implementation.
 */
import { expect, test } from 'vitest';
import { allOrFew } from '../../support/cases.ts';
import {
  DAY_MS,
  type Datum,
  HOUR_MS,
  MINUTE_MS,
  type Retention,
  RetentionNodes,
} from './retention-nodes.ts';

const NODES = ['n1', 'n2', 'n3'];
const VALUES = [90, 90, 20_000, 10 * MINUTE_MS, 5 * HOUR_MS, 3 * DAY_MS, Infinity, Infinity];
const LEADS = [MINUTE_MS, 6 * HOUR_MS, 4 * DAY_MS];
const STEPS = 30;

/** The time in which one node had a retention. `endedAt` is Infinity while it runs. */
interface Run extends Record<Datum['data'], number> {
  readonly node: string;
  readonly startedAt: number;
  endedAt: number;
}

/**
 * Returns a run that should have prevented the deletion of the datum. Each run protects a datum for
 * the run's own retention, and after the run's end for at most the grace period.
 */
function protectorOf({ data, at, deletedAt }: Datum, runs: readonly Run[]): Run | undefined {
  if (deletedAt === null) return undefined;
  return runs.find((run) => {
    const graceEnd = run.endedAt + Math.min(run.endedAt - at, DAY_MS);
    return run.startedAt < deletedAt && deletedAt + 1 < Math.min(at + run[data], graceEnd);
  });
}

async function play(seed: number) {
  const site = new RetentionNodes(seed);
  const { sim } = site;
  const runs: Run[] = [];
  let state = seed * 2_654_435_761;
  const pick = <T>(items: readonly T[]): T => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return items[Math.floor((state / 2 ** 32) * items.length)] ?? expect.unreachable();
  };
  const end = (nodes: readonly string[]) => {
    for (const run of runs)
      if (nodes.includes(run.node)) run.endedAt = Math.min(run.endedAt, site.now);
  };
  const begin = (node: string, { forgetAfterMs = Infinity, history }: Retention) => {
    const values = { entities: forgetAfterMs, history: history?.keepMs ?? 0 };
    runs.push({ node, ...values, startedAt: site.now, endedAt: Infinity });
  };
  const deploy = async (retention: Retention, node: string) => {
    end([node]);
    await site.deploy(retention, node);
    begin(node, retention);
  };
  const anyRetention = (): Retention => {
    const [entitiesMs, keepMs] = [pick(VALUES), pick([...VALUES, 0])];
    const forgetAfterMs = entitiesMs === Infinity ? undefined : entitiesMs;
    return { forgetAfterMs, history: keepMs === 0 ? undefined : { keepMs } };
  };
  let keys = 0;
  const write = async () => {
    await site.send('close', `o${++keys}`, `o${++keys}`);
    await site.send('touch', pick(['a', 'b', 'c']));
  };
  const actions = [
    write,
    write,
    () => deploy(anyRetention(), pick(NODES)),
    async () => {
      const retention = anyRetention();
      for (const node of [...site.running.keys()]) await deploy(retention, node);
    },
    async () => {
      const node = pick(NODES);
      end([node]);
      await pick([async () => site.kill(node), () => site.stop(node)])();
    },
    async () => {
      const retention = site.running.values().next().value ?? {};
      const forever = { history: { keepMs: Infinity } };
      end(NODES);
      await site.serveByOlder(forever);
      begin('older', forever);
      end(['older']);
      await deploy(retention, pick(NODES));
    },
    async () => sim.jumpWall(pick([...site.running.keys()]), pick(LEADS)),
    () => sim.advance(pick([2_000, 30_000, 70_000])),
    async () => {
      await sim.skip(pick([10 * MINUTE_MS, 3 * HOUR_MS, 20 * HOUR_MS, 2 * DAY_MS]));
      await sim.advance(70_000);
    },
  ];
  await deploy({ history: { keepMs: Infinity } }, 'n1');
  await write();
  for (let step = 0; step < STEPS; step += 1) {
    await pick(actions)();
    if (site.running.size === 0) await deploy(anyRetention(), pick(NODES));
  }
  const deletedInPlay = site.tables.data.filter(({ deletedAt }) => deletedAt !== null).length;

  // A short retention that stays deployed must apply to all data within a day, whatever came
  // before.
  const short = { forgetAfterMs: MINUTE_MS, history: { keepMs: MINUTE_MS } };
  for (const node of [...site.running.keys()]) await deploy(short, node);
  const changedAt = site.now;
  const left = () => site.tables.data.filter(({ deletedAt }) => deletedAt === null);
  await site.skip(DAY_MS + 5 * MINUTE_MS);
  const late = left().filter(({ at }) => at <= changedAt);
  // Data that a fast clock has dated in the future is deleted once that date has passed.
  const lastAt = Math.max(site.now, ...left().map(({ at }) => at));
  if (left().length > 0) await site.skip(lastAt - site.now + 5 * MINUTE_MS);
  const early = site.tables.data.flatMap((datum) => {
    const protector = protectorOf(datum, runs);
    return protector ? { datum, protector } : [];
  });
  return { faults: { seed, early, late, keptForGood: left() }, deletedInPlay };
}

test('under random deploys and clock jumps, no data is deleted before its retention and grace period allow, and none is kept forever', {
  timeout: 600_000,
}, async () => {
  let deleted = 0;
  for (let seed = 1; seed <= allOrFew(20, 1); seed += 1) {
    const { faults, deletedInPlay } = await play(seed);
    expect(faults).toEqual({ seed, early: [], late: [], keptForGood: [] });
    deleted += deletedInPlay;
  }
  expect(deleted).toBeGreaterThan(0);
});
