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
import { type Outline, outlinedMachine } from './outlines.ts';
import { eventFor, machineOf, reorderRegions } from './plain.ts';

const ROUNDS = 8;
const ROUND_MS = 12_000;
/** The delays of a round have fired by then. */
const MOVE_AT_MS = 7_000;

interface Subject {
  readonly name: string;
  readonly seed: number;
  machineOn(clock: Clock): AnyStateMachine;
}

export function generated(seed: number): Subject {
  return { name: `seed-${seed}`, seed, machineOn: () => machineOf(seed, ROUND_MS) };
}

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

function runsOf({ name, seed, machineOn }: Subject, clock: Clock): Run[] {
  const machine = machineOn(clock);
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

export async function compare(subjects: readonly Subject[]) {
  const nodes = Array.from({ length: ROUNDS + 2 }, (_, at) => ({
    name: `n${at}`,
    seeds: at === 0 ? [] : [`n${at - 1}`],
  }));
  const sim = createSimulation({
    seed: 1,
    nodes,
    network: { latencyMs: { min: 1, max: 1 } },
    maxTraceLines: 1,
  });
  const { clock } = sim;
  const result = { differences: [] as string[], comparisons: 0, cutShort: 0 };
  const runs = new Set(subjects.flatMap((subject) => runsOf(subject, clock)));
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
    await sim.advance(500);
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
    const actor = createActor(run.machine, { clock });
    // A room or entity refuses the event on which a plain actor fails, so the comparison ends there.
    actor.subscribe({ error: () => cutShort(run) });
    return actor.start();
  }

  const advanceTo = (offsetMs: number) => sim.advance(offsetMs - (clock.now() % ROUND_MS));
  const { warn } = console;
  // XState warns of each event for a child that has ended.
  console.warn = () => {};
  try {
    await join('n0');
    await advanceTo(ROUND_MS);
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
      await advanceTo(MOVE_AT_MS);
      await join(`n${round + 1}`);
      await sim.settle(sim.node(`n${round}`).cluster.stop());
      sim.kill(`n${round}`);
      for (const [run, actor] of plain) if (!reorderRegions(actor, run.form)) cutShort(run);
      await each(round, async (handle, run) => {
        const actual = viewOf(await handle.get('key').snapshot());
        const expected = viewOf(plain.get(run)?.getSnapshot());
        result.comparisons += 1;
        if (isDeepStrictEqual(actual, expected)) return;
        throw new Error(`it has ${JSON.stringify(actual)}, and XState ${JSON.stringify(expected)}`);
      });
      await advanceTo(ROUND_MS);
    }
    return result;
  } finally {
    await sim.dispose();
    console.warn = warn;
  }
}
