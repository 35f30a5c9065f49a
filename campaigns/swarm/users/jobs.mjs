// The operations on jobs.
import { times } from '../lists.mjs';
import { idOf, kindOf, rootOf } from '../plan/jobs.mjs';
import { follow, request } from './request.mjs';

const SEARCHES = 6;
const SEARCH_GAP_MS = 5_000;
const FAILURE_WITHIN_MS = 60_000;

export async function operateOnJobs(world, operation) {
  const { type, number, options } = operation;
  const kind = kindOf(world.plan, operation.kind);
  if (!kind || (type === 'note' && !kind.options.chart)) return;
  if (operation.awaitsFailure) await nextBackoff(world, kind);
  for (const job of await targetsOf(world, operation)) {
    const inbox = options.inbox || type === 'rescan';
    void act(world, type, kind, job, {
      node: world.callerOf(operation),
      inbox,
      tag: `${job.key}~${number}`,
    });
    if (options.gapMs) await world.sleep(options.gapMs);
  }
}

/** Most backoffs are shorter than the gap between two searches, so the operator watches the log. */
async function nextBackoff(world, { name }) {
  const from = world.now();
  const isBackoff = ({ entity, retryAt, at }) =>
    retryAt && at >= from && entity.startsWith(`${name}/`);
  do await world.sleep(300);
  while (!world.diary.events.some(isBackoff) && world.now() < from + FAILURE_WITHIN_MS);
}

/** A single list would rarely meet a halted or failed job, so the operator keeps looking. */
async function targetsOf(world, { kind, batch, target, count }) {
  if (!target) return times(count, (index) => ({ key: `${batch}-${index}` }));
  const filter = { [target === 'failed' ? 'in' : 'status']: target, limit: count };
  for (let search = 0; search < SEARCHES; search += 1) {
    const { value } = await request(world, { type: 'list', kind }, () =>
      world.api.kinds[kind].list(filter),
    );
    if (value?.length > 0) return value;
    await world.sleep(SEARCH_GAP_MS);
  }
  return [];
}

/** `job` is listed, or has only a key. `tag` identifies what the call adds: a run or an event. */
export function act(world, type, kind, job, { node = world.api, inbox, tag } = {}) {
  const { key, context } = job;
  const id = context && idOf(kind.name, context.input);
  const fields = { type, kind: kind.name, key, id, root: rootOf(id ?? key), job, tag, inbox, node };
  const call = { ...fields, world, kind, jobs: node.kinds[kind.name] };
  return request(world, fields, () => CALLS[type](call));
}

const CALLS = {
  create: (call) => create(call, { id: call.tag }),
  recreate: (call) => create(call, { id: call.tag }, 'replaceFinished'),
  cancel: (call) => send(call, { type: 'cancel' }),
  abort: (call) => send(call, { type: 'cancel', abort: true }),
  note: (call) => send(call, { type: 'note', id: call.tag }, { once: call.tag }),
  retry: ({ jobs, key }) => jobs.retry(key, {}),
  retryFailed: ({ jobs, key }) => jobs.retry(key, { failed: true }),
  useOutputs: ({ jobs, key }) => jobs.retry(key, { outputs: 'use' }),
  restart: ({ jobs, key }) => jobs.retry(key, { restart: true }),
  async runNow({ jobs, key }) {
    const hasEffect = await jobs.retry(key, { now: true });
    return { hasEffect, after: await jobs.get(key).snapshot() };
  },
  resolve: (call) => resolve(call, { output: {} }),
  giveUp: (call) => resolve(call, { error: 'planned resignation' }),
  forget: ({ jobs, key }) => jobs.forget(key),
  result: ({ jobs, key }) => jobs.get(key).result(),
  watch: ({ world, node, kind, jobs, key }) =>
    world.diary.watches.push(Object.assign(follow(node, jobs.get(key)), { kind: kind.name })),
  /** A periodic scan adds a job again, with the input that it was created with. */
  rescan(call) {
    const { isMigrated: _, ...input } = call.job.context.input;
    return create(call, input, 'replaceFinished');
  },
  async reopen({ jobs, key, kind, job, tag }) {
    const options = { from: job.value, to: job.context.end?.step ?? kind.parts[0].name, once: tag };
    const { applied } = await jobs.reopen(key, options).catch((error) => {
      if (!error.plan) throw error;
      return jobs.reopen(key, { ...options, accept: error.plan.risks.map(({ name }) => name) });
    });
    return applied;
  },
};

async function create({ jobs, key, inbox }, input, ifExists) {
  await jobs.create(key, input, { wait: !inbox, ifExists });
}

function send({ jobs, key, inbox }, event, options) {
  return jobs.get(key)[inbox ? 'post' : 'ask'](event, options);
}

function resolve({ jobs, key, job }, outcome) {
  return jobs.resolve(key, (job.steps?.[0] ?? job.questions?.[0])?.id ?? 'p0', outcome);
}

/** Follows the runbook: retries a halted job, and resolves the steps that cannot be retried. */
export async function repair(world, halted) {
  const { kind, key } = halted;
  let job = halted;
  for (let turn = 0; job?.halted && turn < 12; turn += 1) {
    await act(world, turn === 0 ? 'useOutputs' : 'resolve', kind, { ...job, key });
    await world.sleep(500);
    job = await world.api.kinds[kind.name].get(key).snapshot();
  }
}
