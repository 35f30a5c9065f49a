// Serves the planned kinds on a worker. The API process only gets their handles.
import { groupOf, idOf, partsOf, SCHEDULES } from '../plan/jobs.mjs';
import { chartOf } from './chart.mjs';
import { noticeMachineOf } from './notices.mjs';
import { sequenceOf } from './sequence.mjs';

export function serveKinds(world, node) {
  const { plan, sim, chartmesh } = world;
  const handles = {};
  const serve = (name, define) => {
    handles[name] = node.isWorker
      ? chartmesh.entities(node.cluster, chartmesh.defineKind({ name, ...define() }))
      : chartmesh.entities(node.cluster, { name }, { store: sim.store });
  };
  for (const kind of plan.kinds) {
    serve(kind.name, () => definitionOf({ world, node, kind }));
    if (node.isWorker && kind.options.feed) consumeFeed(world, handles[kind.name], kind);
  }
  if (partsOf(plan).some(({ type }) => type === 'tally'))
    serve('tally', () => ({ machine: tallyOf(chartmesh), input: () => ({}) }));
  if (plan.kinds.some(({ options }) => options.ifFailed))
    serve('notices', () => ({ machine: noticeMachineOf(world) }));
  return handles;
}

function definitionOf(site) {
  const { world, node, kind } = site;
  const {
    chart,
    schedule,
    nextCronTime: _nextCronTime,
    ifFailed: _ifFailed,
    feed,
    history,
    index,
    migration,
    newField,
    ...plain
  } = kind.options;
  const change = node.release > 1 && (newField === 'migration' ? 'field' : migration);
  const isNew = node.release === 2;
  const renamed = change === 'rename' && !chart && kind.parts.find(({ type }) => type === 'step');
  const renames = renamed ? { [renamed.name]: `${renamed.name}New` } : {};
  const group = ({ context }) => groupOf(world.plan, idOf(kind.name, context.input));
  return {
    ...plain,
    machine: chart ? chartOf(site) : sequenceOf(site, isNew ? renames : {}),
    ...(schedule && { schedule: world.chartmesh.cron(...SCHEDULES[schedule].cron) }),
    ...(feed && { feeds: ['log'] }),
    ...(history && { history: { keepMs: 3_600_000 } }),
    ...(index && { index: { group } }),
    ...(isNew && world.plan.options.minorVersion && { minorVersion: 1 }),
    ...(change &&
      isNew && { version: 2, migrate: { 1: renamed ? renaming(renames) : migrationOf(change) } }),
    ...(change &&
      !isNew && {
        migrate: { 2: renamed ? renaming({ [`${renamed.name}New`]: renamed.name }) : {} },
      }),
  };
}

function migrationOf(change) {
  if (change === 'field') return { context: (old) => ({ stamp: 'old', ...old }) };
  if (change !== 'context') return {};
  return { context: (old) => ({ ...old, input: { ...old.input, isMigrated: true } }) };
}

function renaming(renames) {
  const context = (old) => {
    const results = Object.entries(old.results).map(([name, value]) => [
      renames[name] ?? name,
      value,
    ]);
    return { ...old, results: Object.fromEntries(results) };
  };
  return { states: renames, actors: renames, context };
}

/** One entity that all jobs ask, and that lists their messages. */
function tallyOf({ xstate: { assign, createMachine }, reply }) {
  const add = assign({ ids: ({ context, event }) => [...context.ids, event.id] });
  return createMachine({
    context: { ids: [] },
    on: { add: { actions: [add, reply(({ context }) => context.ids.length)] } },
  });
}

function consumeFeed(world, handle, { name, options: { feed } }) {
  let calls = 0;
  const write = async (entries, tx) => {
    for (const { key, seq, event, to } of [entries].flat())
      await tx.query('insert', [`${name}/${key}`, seq, event.type, JSON.stringify(to)]);
    calls += 1;
    if (feed === 'failing' && !world.isProviderWell && calls % 7 === 0) throw new Error('planned');
  };
  handle.feed('log', write, feed === 'batch' ? { batch: 20 } : {});
}
