// A search index whose jobs are debounced, and the authors who edit its pages.

/** An author repeats the last edit until it is acknowledged. No fault outlasts these attempts. */
const MAX_REPEATS = 30;
/** An operator retries a page this often while it is edited, with these pauses in turn. */
const REPAIRS = 12;
const REPAIR_GAPS_MS = [30, 700, 2_500];

export const hasEdits = (plan) => plan.operations.some(({ type }) => type === 'debounced');

export function serveIndex(world, node) {
  const { chartmesh, plan, diary, sim } = world;
  if (!hasEdits(plan)) return {};
  if (!node.isWorker)
    return {
      soon: chartmesh.entities(node.cluster, { name: 'index.debounced' }, { store: sim.store }),
      indexJobs: chartmesh.entities(node.cluster, { name: 'index' }),
    };
  // Processes alternate between two builds, so a restart may be a deploy or a rollback.
  const minorVersion = plan.options.minorVersion ? diary.nodes.length % 2 : 0;
  const index = async ({ input: { page, edit, ms, isBroken }, key }) => {
    const call = { page, edit, key, node, at: world.now() };
    diary.indexings.push(call);
    world.log(`${node.name} indexes edit ${edit} of ${page}`);
    await new Promise((resolve) => node.clock.setTimeout(resolve, ms));
    call.endedAt = world.now();
    if (isBroken) throw Object.assign(new Error('planned'), { retryable: false });
  };
  // The first job of two in three edits fails, so that its key becomes stale.
  const publish = ({ input: { page, edit } }) => {
    const calls = diary.indexings.filter((call) => call.page === page && call.edit === edit);
    if (edit % 3 !== 0 && new Set(calls.map(({ key }) => key)).size === 1)
      throw Object.assign(new Error('planned'), { retryable: false });
  };
  const first = chartmesh.sequence().step('index', index);
  const steps = plan.options.rerun ? first.step('publish', publish, { mayFail: true }) : first;
  const machine = steps.done();
  const job = chartmesh.defineKind({ name: 'index', machine, minorVersion });
  for (const kind of [job, chartmesh.debounced(job, { quietMs: plan.options.quietMs })])
    chartmesh.entities(node.cluster, kind);
  return { minorVersion };
}

export async function editPage(world, operation) {
  const page = `p${operation.number}`;
  await Promise.all([
    makeEdits(world, page, operation),
    world.plan.options.rerun && repairMeanwhile(world, page),
  ]);
}

/** Retries the key and its failed jobs in turn, including those that are superseded. */
async function repairMeanwhile(world, page) {
  const { soon, indexJobs } = world.api;
  for (let round = 0; round < REPAIRS; round += 1) {
    await world.sleep(REPAIR_GAPS_MS[round % REPAIR_GAPS_MS.length]);
    if (round % 2 === 0) await rerun(world, soon, page);
    else {
      const failed = await indexJobs.list({ in: 'failed', keyPrefix: `${page}.` }).catch(() => []);
      await Promise.all(failed.map(({ key }) => rerun(world, indexJobs, key)));
    }
  }
}

/** Resolves to the result of the retry, or to its error. */
export async function rerun(world, handle, key) {
  const outcome = await handle.retry(key, { failed: true }).catch((error) => error);
  world.log(`api retries ${key}: ${outcome.message ?? outcome}`);
  if (outcome === true) world.count('debounced: repairs');
  if (outcome.reason === 'unexpected') world.count('debounced: refused repairs');
  return outcome;
}

/** Makes the edits of one page, one after the other. The last one is never broken. */
async function makeEdits(world, page, { edits, ms }) {
  for (const [edit, { call, gapMs, isBroken }] of edits.entries()) {
    const isLast = edit === edits.length - 1;
    const event = { type: 'run', input: { page, edit, ms, isBroken: isBroken && !isLast } };
    await world.sleep(gapMs);
    for (let left = isLast ? MAX_REPEATS : 1; left > 0; left -= 1) {
      const error = await world.api.soon
        .get(page)
        [call](event)
        .then(
          () => null,
          (thrown) => thrown,
        );
      world.diary.edits.push({ page, edit, delivered: error ? error.delivered : 'yes' });
      world.log(`api ${call}s edit ${edit} of ${page}: ${error?.message ?? 'ok'}`);
      if (!error) break;
      await world.sleep(2_000);
    }
  }
}
