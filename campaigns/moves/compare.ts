/**
 * Runs machines as rooms, as entities and in plain XState, and replaces their node after each event.
 * The machines of one call share the simulation, since starting nodes costs the most.
 */
import { isDeepStrictEqual } from 'node:util';
import { type AnyStateMachine, createActor } from 'xstate';
import type { RolledEvent } from '../../harness/generated-chart.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import type { Clock } from '../../src/ports.ts';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { drawLinks, drawPauseMs, pick, slowDown } from '../slow-links.ts';
import { type Outline, outlinedMachine } from './outlines.ts';
import { eventFor, inChartOrder, machineOf, reorderRegions } from './plain.ts';

const ROUNDS = 8;
const ROUND_MS = 12_000;
/** The delays of a round have fired by `moveAtMs`. The rest is for a join and a stop. */
const FAST = { roundMs: ROUND_MS, moveAtMs: 7_000 };
const SLOW = { roundMs: 25_000, moveAtMs: 10_000 };

interface Subject {
  readonly name: string;
  readonly seed: number;
  machineOn(clock: Clock, isSlow: boolean): AnyStateMachine;
}

export function generated(seed: number): Subject {
  const machineOn = (_: Clock, isSlow: boolean) =>
    machineOf(seed, (isSlow ? SLOW : FAST).roundMs, false, isSlow);
  return { name: `seed-${seed}`, seed, machineOn };
}

/** Its delays are 40 ms apart, so it needs fast links. */
export function outlined(name: string, seed: number, outline: Outline): Subject {
  return { name, seed, machineOn: (clock) => outlinedMachine(outline, clock, ROUND_MS) };
}

type Seen = { status: string; value: unknown; context: { trace?: unknown } } | null | undefined;
const viewOf = (state: Seen) => state && [state.status, state.value, state.context.trace];

interface Run {
  readonly name: string;
  readonly form: 'room' | 'entity';
  readonly machine: AnyStateMachine;
  readonly random: ReturnType<typeof seededRandom>;
  serve(cluster: Parameters<typeof rooms>[0]): Rooms;
  handle?: Rooms;
}

function runsOf({ name, seed, machineOn }: Subject, clock: Clock, isSlow: boolean): Run[] {
  const machine = machineOn(clock, isSlow);
  const kind: unknown = Reflect.apply(defineKind, null, [{ name: `stored-${name}`, machine }]);
  const run = (form: Run['form'], serve: Run['serve']) => ({
    name,
    form,
    machine,
    serve,
    random: seededRandom(seed),
  });
  return [
    run('room', (cluster) => rooms(cluster, { name, machine })),
    run('entity', (cluster) => Reflect.apply(entities, null, [cluster, kind])),
  ];
}

/** With `slowSeed`, that seed draws the latencies, a slow node, and pauses during the moves. */
export async function compare(subjects: readonly Subject[], slowSeed?: number) {
  const nodes = Array.from({ length: ROUNDS + 2 }, (_, at) => ({
    name: `n${at}`,
    seeds: at === 0 ? [] : [`n${at - 1}`],
  }));
  const slowness = seededRandom(slowSeed ?? 1).fork('links');
  const names = nodes.map(({ name }) => name);
  const links = slowSeed === undefined ? null : drawLinks(slowness, names);
  const { roundMs, moveAtMs } = links ? SLOW : FAST;
  const sim = createSimulation({
    seed: slowSeed ?? 1,
    nodes,
    network: links?.network ?? { latencyMs: { min: 1, max: 1 } },
    maxTraceLines: 1,
  });
  sim.clock.checksInvariants = true;
  if (links) slowDown(sim, links);
  const { clock } = sim;
  const result = { differences: [] as string[], comparisons: 0, cutShort: 0 };
  const runs = new Set(subjects.flatMap((subject) => runsOf(subject, clock, links !== null)));
  const cutShort = (run: Run) => {
    if (runs.delete(run)) result.cutShort += 1;
  };

  async function join(node: string) {
    sim.start(node);
    await sim.until(() => sim.node(node).status === 'running');
    const { cluster } = sim.node(node);
    cluster.events$.subscribe((event) => {
      if (event.type === 'warning' && event.code === 'CHARTMESH_CANNOT_MOVE')
        result.differences.push(event.message);
    });
    for (const run of runs) run.handle = run.serve(cluster);
  }

  function pause(node: string, afterMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const freeze = () => {
      sim.freeze(node);
      clock.setTimeout(resolve, drawPauseMs(slowness));
    };
    clock.setTimeout(freeze, afterMs);
    return promise.then(() => sim.thaw(node));
  }

  /**
   * On slow links, one of the two nodes may pause. The successor does so before it has claimed
   * anything, because a pause while a state is on its way would lengthen the room's delays
   * (docs/cluster/rooms.md).
   */
  async function replace(node: string, successor: string) {
    await join(successor);
    const paused = links && pick(slowness, [node, successor, null]);
    const afterMs = paused === node ? slowness.float() * 2_000 : 0;
    const thawed = paused && pause(paused, afterMs);
    await sim.advance(500);
    const stop = async () => {
      if (sim.node(node).isFrozen) await thawed;
      await sim.node(node).cluster.stop();
    };
    await sim.settle(Promise.all([stop(), thawed]));
    sim.kill(node);
  }

  /** Calls each room and entity. Each is removed from the comparison at its first difference. */
  function each(round: number, call: (handle: Rooms, run: Run) => unknown) {
    const calls = [...runs].map(async (run) => {
      try {
        await call(run.handle as Rooms, run);
      } catch (error) {
        if (runs.delete(run))
          result.differences.push(`${run.name} as ${run.form}, round ${round}: ${error}`);
      }
    });
    return sim.settle(Promise.all(calls));
  }

  function startPlain(run: Run) {
    const actor = inChartOrder(createActor(run.machine, { clock }));
    // A room or entity refuses the event on which a plain actor fails, so the comparison ends there.
    actor.subscribe({ error: () => cutShort(run) });
    return actor.start();
  }

  const advanceTo = (offsetMs: number) => sim.advance(offsetMs - (clock.now() % roundMs));
  const { warn } = console;
  // XState warns of each event for a child that has ended.
  console.warn = () => {};
  try {
    await join('n0');
    await advanceTo(roundMs);
    const plain = new Map([...runs].map((run) => [run, startPlain(run)]));
    await each(0, (handle) => handle.create('key', undefined));
    for (let round = 0; round <= ROUNDS; round += 1) {
      const events = new Map<Run, RolledEvent>();
      for (const [run, actor] of round === 0 ? [] : plain) {
        const event = eventFor(actor.getSnapshot(), run.random.float());
        if (!event) continue;
        events.set(run, event);
        actor.send(event);
      }
      await each(round, (handle, run) => {
        const event = events.get(run);
        return event && handle.get('key').ask({ ...event });
      });
      await advanceTo(moveAtMs);
      await replace(`n${round}`, `n${round + 1}`);
      for (const [run, actor] of plain) if (!reorderRegions(actor, run.form)) cutShort(run);
      await each(round, async (handle, run) => {
        const actual = viewOf(await handle.get('key').snapshot());
        const expected = viewOf(plain.get(run)?.getSnapshot());
        result.comparisons += 1;
        if (isDeepStrictEqual(actual, expected)) return;
        throw new Error(`it has ${JSON.stringify(actual)}, and XState ${JSON.stringify(expected)}`);
      });
      await advanceTo(roundMs);
    }
    return result;
  } finally {
    await sim.dispose();
    console.warn = warn;
  }
}
