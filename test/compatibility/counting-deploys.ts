/** Replaces real processes one by one, while each of them calls a singleton and rooms. */
import { onTestFinished } from 'vitest';
import type { ClusterConfig } from '../../src/index.ts';
import { type Build, Member, type Scene } from './member.ts';

const KEYS = ['singleton', ...Array.from({ length: 24 }, (_, at) => `room ${at}`)];

export interface Slot {
  readonly config: Partial<ClusterConfig>;
  readonly namespace?: string;
}

interface Tally {
  /** The key and the count of each acknowledged event. */
  readonly counts: [string, number][];
  readonly faults: string[];
  /** When each run of the singleton began and ended. */
  readonly runs: { from: number; until: number }[];
}

interface Caller {
  addToAll(): Promise<unknown>;
  stop(): Promise<Tally>;
}

async function serveAndCall(
  { cluster, rooms, xstate, machine: { reply } }: Scene,
  config: ClusterConfig,
  keys: string[],
) {
  const tally: Tally = { counts: [], faults: [], runs: [] };
  const count = xstate.assign({ count: ({ context }) => context.count + 1 });
  const counter = xstate.createMachine({
    context: { count: 0 },
    invoke: { id: 'run', src: 'run' },
    on: {
      add: {
        actions: [count, reply(({ context }: { context: { count: number } }) => context.count)],
      },
    },
  });
  const timed = xstate.fromCallback(() => {
    const run = { from: Date.now(), until: Infinity };
    tally.runs.push(run);
    return () => void Object.assign(run, { until: Date.now() });
  });
  cluster.events$.subscribe((event) => {
    if (event.type === 'warning' && event.code === 'CHARTMESH_STATE_LOST')
      tally.faults.push(event.message);
  });
  await cluster.start(config);
  const machine = counter.provide({ actors: { run: xstate.fromCallback(() => {}) } });
  const lots = rooms(cluster, { name: 'lots', machine, input: () => ({}) });
  cluster.actors.behaviors.register('tally', counter.provide({ actors: { run: timed } }));
  const singleton = await cluster.actors.singleton('tally', { handOver: true });
  await lots.list();
  const counterOf = (
    key: string,
  ): { ask(event: { type: 'add' }, options: object): Promise<unknown> } =>
    key === 'singleton' ? singleton : lots.get(key);
  const add = (key: string) =>
    counterOf(key)
      .ask({ type: 'add' }, { timeoutMs: 30_000 })
      .then(
        (counted) => tally.counts.push([key, Number(counted)]),
        (error) => tally.faults.push(`${key}: ${error.message}`),
      );
  let isCalling = true;
  const loops = keys.map(async (key) => {
    while (isCalling) {
      await add(key);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  });
  const caller: Caller = {
    addToAll: () => Promise.all(keys.map(add)),
    stop: async () => {
      isCalling = false;
      await Promise.all(loops);
      await cluster.stop();
      return tally;
    },
  };
  Reflect.set(globalThis, 'caller', caller);
  await caller.addToAll();
  return cluster.getLocalNodeId();
}

/**
 * Starts a node of each build in turn, in the next slot. Once three run, each further one replaces
 * the oldest. Resolves to what went wrong, and to the numbers of events and of runs of the singleton.
 */
export async function countingDeploys(builds: readonly Build[], slots: readonly Slot[]) {
  const running: { member: Member; id: string }[] = [];
  const tallies: Tally[] = [];
  const stopOldest = async () => {
    const { member } = running.shift() ?? {};
    const tally = await member?.run(() => (Reflect.get(globalThis, 'caller') as Caller).stop());
    if (tally) tallies.push(tally);
    await member?.kill();
  };
  for (const [at, build] of builds.entries()) {
    const { config, namespace } = slots[at % slots.length] ?? {};
    const member = await Member.fork(build, namespace);
    onTestFinished(() => member.kill());
    const seeds = running.map(({ id }) => id);
    const clusterSecret = 'a secret for deploys under calls';
    const whole = { nodeName: `n${at}`, seeds, clusterSecret, ...config };
    running.push({ member, id: await member.run(serveAndCall, whole, KEYS) });
    if (running.length > 3) await stopOldest();
  }
  while (running.length > 1) await stopOldest();
  await running[0]?.member.run(() => (Reflect.get(globalThis, 'caller') as Caller).addToAll());
  const faults = tallies.flatMap((tally) => tally.faults);
  // The last node has no successor, so its stop reports lost states.
  await stopOldest();
  faults.push(
    ...(tallies.at(-1)?.faults.filter((fault) => !/Start the new node/.test(fault)) ?? []),
  );
  const counts = tallies.flatMap((tally) => tally.counts);
  for (const [key, own] of Map.groupBy(counts, ([key]) => key)) {
    const sorted = own.map(([, count]) => count).sort((a, b) => a - b);
    if (sorted.some((count, at) => count !== at + 1))
      faults.push(`${key} has lost or repeated events`);
  }
  const runs = tallies.flatMap((tally) => tally.runs).sort((a, b) => a.from - b.from);
  if (runs.some(({ from }, at) => from < (runs[at - 1]?.until ?? 0)))
    faults.push('two singletons overlap');
  return { faults, events: counts.length, runs: runs.length };
}
