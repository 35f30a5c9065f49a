// Three nodes serve entities under load, while nodes and the store fail:
//   node campaigns/entities/run.mjs [--seconds 60] [--faults kill,freeze] [--store sqlite] [--busy]
// With `--links auto`, five nodes share nothing but PostgreSQL.
import { timeNow } from '../../harness/fleet.mjs';
import { atLeast, atMost, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { Load } from './load.mjs';
import { LATEST_MS, Reminders } from './reminders.mjs';
import { LINKS, pause, recordName, withService } from './service.mjs';

/** Longer than a silent node stays the owner of its entities. */
const FREEZE_MS = 7_000;
const LOSS_RATE = 0.02;
/**
 * How often the fault `cut` resets the links. Some of the resets hit links that have only just been
 * opened.
 */
const CUTS = 5;
/** The time within which another node must serve the entities. Other faults have no such limit. */
const TAKE_OVER_MS = { kill: 500, freeze: 6_000 };
const SLOWEST_TAKE_OVER_MS = 6_000;

const FAULTS = {
  kill: async ({ nodes, start }, name) => {
    await nodes[name].end();
    await pause(1_000);
    await start(name);
  },
  freeze: async ({ nodes }, name) => {
    const frozen = nodes[name].ask('freeze');
    await pause(FREEZE_MS);
    nodes[name].kill('SIGCONT');
    await frozen;
  },
  nap: async ({ nodes }, name) => {
    nodes[name].kill('SIGSTOP');
    await pause(1_000);
    nodes[name].kill('SIGCONT');
  },
  cut: async ({ nodes }, name) => {
    for (let count = 0; count < CUTS; count += 1) {
      await nodes[name].ask('cutLinks');
      await pause(100);
    }
  },
  leave: async ({ nodes, start }, name) => {
    await nodes[name].leave();
    await start(name);
  },
  store: ({ interruptStore }) => interruptStore(),
  /** The store loses replies from the start to the end. */
  loss: () => pause(1_000),
};

const values = readOptions({
  seconds: whole(60, { min: 5 }),
  faults: text(Object.keys(FAULTS).join(','), `some of ${Object.keys(FAULTS).join(',')}`, (names) =>
    names.split(',').every((name) => Object.hasOwn(FAULTS, name)),
  ),
  store: text('postgres', 'postgres or sqlite', (name) => ['postgres', 'sqlite'].includes(name)),
  links: LINKS,
  // Other programs use the processor, so speed is not judged.
  busy: flag,
  record: flag,
});
const kinds = values.faults.split(',');
const isPostgres = values.store === 'postgres';
/**
 * Whether all faults are graceful stops. Then no effect may repeat, because each finishes before
 * the hand-over. Crashes and bad events can repeat effects.
 */
const isPlanned = kinds.every((kind) => kind === 'leave');

const lossRate = kinds.includes('loss') ? LOSS_RATE : 0;
await withService({ store: values.store, links: values.links, lossRate }, run);

async function run(service) {
  const reminders = new Reminders(service.orders, values.seconds * 1_000);
  await reminders.plan();
  const load = await Load.start(service.orders, service.customers, {
    badShare: isPlanned ? 0 : 0.5,
  });
  const until = timeNow() + values.seconds * 1_000;
  const waits = new Map();
  for (let step = 0; step < kinds.length || timeNow() < until; step += 1) {
    await pause(1_500);
    const kind = kinds[step % kinds.length];
    const from = timeNow();
    await FAULTS[kind](service, service.serving[step % service.serving.length]);
    await pause(1_000);
    waits.set(kind, Math.max(waits.get(kind) ?? 0, load.longestWait(from)));
  }
  const { acknowledged, badEvents, notes, rows } = await load.finish();
  const delays = await reminders.finish(service.effects);
  const effects = service.effects();
  const repeated = effects.filter(
    ({ key }, at) => effects.findIndex((effect) => effect.key === key) < at,
  );

  report({
    name: recordName(nameOf(kinds), values.links),
    title: `Nodes and stores of entities fail under load: ${values.faults}`,
    seeds: null,
    rows: [
      atLeast('events acknowledged', 100, acknowledged),
      ...[...rows, ...delays.rows],
      ...(isPlanned
        ? [exactly('effects that ran twice', 0, repeated.length)]
        : [
            atLeast('bad events that failed alone among good ones', 1, badEvents),
            unjudged(`of ${effects.length} effects, repeated`, repeated.length),
          ]),
      ...[...waits].map(([kind, ms]) => waitRow(`longest wait of an ask: ${kind}`, kind, ms)),
      atMost(
        'the latest delay',
        values.busy ? LATEST_MS : SLOWEST_TAKE_OVER_MS,
        delays.latestMs,
        'ms',
      ),
    ],
    notes: [
      ...[...notes, ...delays.notes],
      ...repeated.slice(0, isPlanned ? 5 : 0).map((effect) => JSON.stringify(effect)),
    ],
  });
}

function waitRow(what, kind, ms) {
  // The store does not report a killed process, so the others wait for its lease as after a freeze.
  const limitMs = TAKE_OVER_MS[kind === 'kill' && values.links !== 'tcp' ? 'freeze' : kind];
  const isJudged = !values.busy && limitMs !== undefined;
  return isJudged ? atMost(what, limitMs, ms, 'ms') : unjudged(what, ms, 'ms');
}

/**
 * The name under which the results are recorded. A run with a single kind of fault has its own
 * name.
 */
function nameOf([kind, ...others]) {
  if (!isPostgres) return 'entities-sqlite';
  return others.length === 0 ? `entities-${kind}` : 'entities';
}
