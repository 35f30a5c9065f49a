// Backlogs of jobs under two limits: one whose permits the nodes keep between jobs, and one that
// caps each tenant. rules/shares.mjs judges their calls. They cannot share a run with workers.mjs,
// which chooses its limit by a function and has groups. In such a run, nodes do not keep their
// permits under `concurrency` (see src/durable/permits/turns.ts).

export const CONCURRENCY = 6;
/**
 * The duration of a job on each node. If each node got equally many grants, the slow one would hold
 * most of the permits.
 */
export const SYNC_MS = { n1: 1_000, n2: 400, n3: 400 };
/** Longer than all faults together, so that only a dead node loses its permits. */
const GRACE_MS = 25_000;
const UNREST_MS = 60_000;
const ACT_MS = 135_000;

function plan({ pick, nodes, createdAt, anyTime, atFaults }) {
  // The keys differ between seeds, so that other jobs share a shard.
  const salt = Math.floor(anyTime());
  const jobs = (role, length, draw) =>
    Array.from({ length }, (_, n) => ({ role, key: `${role}${salt}-${n}`, ...draw(n) }));
  const at = createdAt + UNREST_MS;
  // This long job keeps a node writing the limit's row, because a dead node's grace period passes
  // only while another node does that.
  const long = {
    role: 'disturbed',
    kind: 'syncs',
    key: 'long',
    at: createdAt + 22_000,
    input: { ms: 30_000 },
  };
  return [
    ...jobs('disturbed', 48, () => ({ kind: 'syncs', at: pick(atFaults()) - 1_000 })),
    long,
    ...jobs('sync', 120, () => ({ kind: 'syncs', at })),
    ...jobs('import', 10, () => ({ kind: 'videos', at, input: { tenant: 'big', ms: 6_000 } })),
    ...jobs('clip', 24, (n) => ({
      kind: 'videos',
      at: at + 2_000 + 1_500 * n,
      input: { tenant: `small${n}`, ms: 100 },
    })),
    // The node that was drawn to create the long job may be dead.
    ...nodes.map((node) => ({ ...long, node, at: long.at + 1_000 })),
  ];
}

function kinds({ xstate: { setup }, defineKind, limit, step }, clock, diary, node) {
  const kindOf = (name, options) => {
    const work = async ({ input: { key, role, tenant, ms = SYNC_MS[node] } }) => {
      const call = { kind: name, key, role, tenant, node, at: diary.now() };
      diary.composed.shareCalls.push(call);
      await new Promise((done) => clock.setTimeout(done, ms));
      call.endedAt = diary.now();
    };
    const machine = setup({ actors: { work: step(work, options) } }).createMachine({
      context: ({ input }) => input,
      initial: 'working',
      states: {
        working: { invoke: { src: 'work', input: ({ context }) => context, onDone: 'done' } },
        done: {},
      },
    });
    return defineKind({ name, machine });
  };
  const encoder = limit('encoder', { perNode: 1, perGroup: 1 });
  return [
    kindOf('syncs', { limit: limit('api', { concurrency: CONCURRENCY, graceMs: GRACE_MS }) }),
    kindOf('videos', { limit: encoder, group: ({ input }) => input.tenant }),
  ];
}

function call(served, { kind, key, role, input }) {
  return served[kind].create(key, { ...input, key, role });
}

async function read(sim, served, diary) {
  for (const created of diary.composed.calls.filter(({ part }) => part === 'shares')) {
    const snapshot = await sim.settle(served[created.kind].get(created.key).snapshot());
    diary.composed.shareJobs.push({ ...created, state: snapshot?.value });
  }
}

export const shares = { plan, kinds, call, read, actMs: ACT_MS };
