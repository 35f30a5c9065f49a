/**
 * Runs random jobs, commands and faults in a simulation, and logs all that can be observed. The log
 * depends only on the seed, so it must be the same on each path, down to the order of its lines.
 */
import { inspect } from 'node:util';
import { expect } from 'vitest';
import { debounced, entities } from '../../../../src/durable/index.ts';
import { fieldsOf } from '../../../../src/fields.ts';
import { createSimulation } from '../../../../src/testing/index.ts';
import { FUNCTIONS, type Job, KIND_SETS, type Note, randomKinds, WAYS } from './random-kinds.ts';
import { startedActors } from './started-actors.ts';

/** An inspector keeps all jobs on `actors`. For `changing`, one is attached at random moments. */
type Path = 'actors' | 'direct' | 'changing';

const serve = (cluster: Parameters<typeof entities>[0], kind: Kind) => entities(cluster, kind);
type Kind = ReturnType<typeof randomKinds>[number];
type Jobs = ReturnType<typeof serve>;

const COMMANDS: readonly ((jobs: Jobs, job: Job) => Promise<unknown>)[] = [
  (jobs, { id }) => jobs.deliver(id, { type: 'cancel' }),
  (jobs, { id }) => jobs.get(id).post({ type: 'cancel', abort: true }),
  (jobs, { id }) => jobs.deliver(id, { type: 'unknown' }),
  (jobs, { id }) => jobs.forget(id),
  (jobs, { id }) => jobs.get(id).snapshot(),
  (jobs, { id }) => jobs.get(id).result({ timeoutMs: 8_000 }),
  (jobs, { id }) => jobs.retry(id, { now: true, resetAttempts: true }),
  (jobs, { id }) => jobs.retry(id, { restart: true }),
  (jobs, { id }) => jobs.retry(id, { failed: true }),
  (jobs, { id }) => jobs.resolve(id, 'x', { output: 'by hand' }),
  (jobs, job) => jobs.create(job.id, job, { wait: false }).then(() => {}),
  (jobs, job) => jobs.create(job.id, job, { ifExists: 'replaceFinished' }).then(() => {}),
];

function diceOf(seed: number) {
  let state = seed * 7_919;
  const below = (bound: number) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
  return { below, pick: <T>(all: readonly T[]) => all[below(all.length)] as T };
}

function exact(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const raw = this[name];
  if (raw instanceof Uint8Array) return Buffer.from(raw).toString('latin1');
  if (raw instanceof Error) return String(raw);
  return raw instanceof Map || typeof raw === 'bigint' ? inspect(raw) : value;
}

async function play(seed: number, count: number, path: Path, phases: Set<string>) {
  const { below, pick } = diceOf(seed);
  const [changes, rarity] = [diceOf(seed + 1), pick([5, 20, 80])];
  const log: string[] = [];
  const served = new Map<string, Jobs>();
  const inspectors = new Map<string, (moment: string) => void>();
  let runSoon = (_job: Job) => Promise.resolve();
  const noteOf =
    (node: string): Note =>
    (what, ...values) => {
      log.push(`${sim.clock.now()} ${node} ${what} ${JSON.stringify(values, exact)}`);
      if (path === 'changing' && changes.below(rarity) === 0) inspectors.get(node)?.(what);
    };
  const options = { idleMs: pick([20, 60_000]), ...pick([{}, { history: { keepMs: 3_600_000 } }]) };
  // Most of a simulation's time goes to the shards of its kinds, so each seed has only a few.
  const names = KIND_SETS[seed % KIND_SETS.length] ?? [];
  const sim = createSimulation({
    seed,
    nodes: 2,
    maxTraceLines: 1,
    store: { latencyMs: { min: 0, max: pick([0, 4, 30]) } },
    onStart: ({ cluster, clock, name }) => {
      const note = noteOf(name);
      const seen = new Set<string>();
      if (path === 'actors') cluster.attachInspector(() => {});
      inspectors.set(name, (moment) => {
        const detach = cluster.attachInspector((event) => {
          // Only an actor that starts now gets this event, and so has just left the direct path.
          if (event.type === '@xstate.event') seen.add(event.actorRef.sessionId);
          if (event.type !== '@xstate.snapshot' || !seen.delete(event.actorRef.sessionId)) return;
          const { status } = fieldsOf(fieldsOf(event.snapshot).step);
          if (status) phases.add(`while ${status}`).add(`at ${moment}`);
        });
        detach();
      });
      cluster.events$.subscribe((event) => 'entity' in event && note('report', event));
      const minorVersion = name === 'n2' ? seed % 2 : 0;
      for (const kind of randomKinds(clock, note, names, { ...options, minorVersion })) {
        served.set(`${name} ${kind.name}`, serve(cluster, kind));
        if (kind.name !== 'late') continue;
        const soon = entities(cluster, debounced(kind, { quietMs: 100 }));
        if (name === 'n1') runSoon = (input) => soon.get('key').post({ type: 'run', input });
      }
    },
  });
  const note = noteOf('n1');
  const open = sim.store.open.bind(sim.store);
  sim.store.open = async (...args) =>
    new Proxy(await open(...args), {
      get: (session, name) => {
        const member = Reflect.get(session, name);
        if (name !== 'write') return typeof member === 'function' ? member.bind(session) : member;
        return (row: unknown) => {
          note('write', row);
          return member.call(session, row).finally(() => note('written'));
        };
      },
    });
  const follow = (id: string, call: Promise<unknown>) =>
    call.then(
      (value) => note('reply', id, value),
      (error) => note('refusal', id, error),
    );
  const later = (ms: number, run: () => unknown) => sim.clock.setTimeout(run, ms);
  const faults = [
    () => sim.store.loseReply(),
    () => {
      sim.store.cut();
      later(1 + below(10_000), () => sim.store.heal());
    },
    () => {
      sim.start('n2');
      later(below(4_000), () => (below(2) ? sim.stop('n2') : sim.kill('n2')));
    },
  ].map((run) => ({ run, at: below(2 * count) }));
  sim.start('n1');
  await sim.advance(1_000);
  const kinds = [...served.values()];
  const rarely = (all: readonly string[]) => (below(3) === 0 ? pick(all) : 'ok');
  for (let index = 0; index < count; index += 1) {
    const job: Job = {
      id: `j${index}`,
      ms: 1 + below(400),
      ways: [rarely(WAYS), rarely(WAYS), rarely(WAYS)],
      throws: rarely(FUNCTIONS),
      mutates: rarely(FUNCTIONS),
      listens: below(2) === 0,
      list: [],
    };
    const [jobs, command] = [pick(kinds), COMMANDS[below(2 * COMMANDS.length)]];
    const create = () => jobs.create(job.id, job, { wait: below(2) === 0 }).then(() => {});
    void follow(job.id, below(10) === 0 ? runSoon(job) : create());
    if (command) later(below(pick([12, 900, 3_000])), () => follow(job.id, command(jobs, job)));
    for (const { run, at } of faults) if (at === index) run();
    await sim.advance(below(60));
  }
  await sim.advance(names.includes('late') ? 70_000 : 20_000);
  // Calls of a minute may still run, and `dispose` would report their timers as a leak.
  if (names.includes('late')) sim.kill([...inspectors.keys()]);
  inspectors.clear();
  await sim.dispose();
  return log;
}

/** Expects the same log on each path. Adds the phases in which jobs have changed their path. */
export async function comparePaths(seed: number, count: number, phases = new Set<string>()) {
  const started = startedActors();
  const expected = await play(seed, count, 'actors', phases);
  const all = new Set(started.splice(0)).size;
  for (const path of ['direct', 'changing'] as const) {
    const log = await play(seed, count, path, phases);
    const at = [...expected, undefined].findIndex((line, index) => line !== log[index]);
    const around = (lines: readonly string[]) => lines.slice(Math.max(0, at - 2), at + 2);
    if (at >= 0) expect(around(log), `seed ${seed}, ${path}`).toEqual(around(expected));
    if (path === 'direct') expect(new Set(started).size, 'jobs with actors').toBeLessThan(all);
  }
}
