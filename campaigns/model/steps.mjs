// What `step` adds to a run: kinds whose promises are steps, an act that keeps many steps running
// while nodes stop and return, a fault that locks the records, and a log of the leases.

const ACT_MS = 65_000;
/** Long enough for a deployed node to return, and to get its shards back. */
const WORK_MS = 25_000;
const JOBS = 80;
const KEYS = 30;
/**
 * The durations of jobs. Some end within the time that a stopping node waits for them, and some
 * outlast it. None reaches `timeoutMs`.
 */
const JOB_MS = [60, 400, 2_000, 2_000, 4_000, 8_000];
const OF_PROCESS = ['deploy', 'handOver'];
const OF_STORE = ['lock', 'lock', 'lock', 'lostReply', 'outage', 'badStore'];
/** PostgreSQL cancels a statement that has waited for a lock this long. */
const LOCK_WAIT_MS = 900;

/** Gives steps to half of the kinds. It has its own `random`, so the earlier acts stay the same. */
export function withSteps(plan, random) {
  const pick = (list) => list[Math.floor(random.float() * list.length)];
  const designs = plan.designs.map((design) =>
    design.isKind && random.float() < 0.5 ? { ...design, hasSteps: true } : design,
  );
  const stepping = designs.filter(({ hasSteps }) => hasSteps);
  if (stepping.length === 0) return plan;
  const { name, servedBy } = pick(stepping);
  const calls = Array.from({ length: JOBS }, (_, index) => ({
    at: plan.endsAt + (index * WORK_MS) / JOBS,
    node: pick(plan.nodes),
    how: 'ask',
    entity: `${name}/job${Math.floor(random.float() * KEYS)}`,
    event: { type: 'work', id: `job${index}`, amount: 1, ms: pick(JOB_MS) },
  }));
  const faults = [OF_PROCESS, OF_STORE, OF_STORE].map((types) => ({
    type: pick(types),
    node: pick(servedBy),
    kind: name,
    at: plan.endsAt + 2_000 + random.float() * (types === OF_PROCESS ? 5_000 : 15_000),
    forMs: pick([50, 1_500, 2_000, 7_000]),
  }));
  return {
    ...plan,
    designs,
    calls: [...plan.calls, ...calls],
    faults: [...plan.faults, ...faults],
    endsAt: plan.endsAt + ACT_MS,
  };
}

/** Wraps the simulated store, to log the leases of the nodes and to simulate a table lock. */
export class StoreTap {
  #lockedUntil = 0;
  #diary;
  #StoreError;

  /** `processOf(node)`: the name of the present process of a node. */
  constructor({ StoreError }, store, diary, processOf) {
    this.#diary = diary;
    this.#StoreError = StoreError;
    const open = store.open.bind(store);
    store.open = async (cluster, clock, ...rest) => {
      const process = processOf(clock.name);
      const session = await open(cluster, clock, ...rest);
      this.#logLeases(session, process);
      for (const method of ['read', 'write']) this.#obeyLock(session, method, clock);
      return session;
    };
  }

  /** Blocks reads and writes of records, as a table lock does. Renewals of leases go on. */
  lock(forMs) {
    this.#lockedUntil = Math.max(this.#lockedUntil, this.#diary.now() + forMs);
  }

  #logLeases(session, process) {
    const diary = this.#diary;
    const [join, renew, end] = ['join', 'renew', 'end'].map((name) => session[name].bind(session));
    const confirmed = (life, sentAt) =>
      diary.renewals.push({ process, life, sentAt, at: diary.now() });
    session.join = async (life, ...rest) => {
      const sentAt = diary.now();
      const answer = await join(life, ...rest);
      // A further `join` adds a kind, and renews nothing.
      if (!diary.renewals.some((each) => each.life === life)) confirmed(life, sentAt);
      return answer;
    };
    session.renew = async (life, ...rest) => {
      const sentAt = diary.now();
      const renewal = await renew(life, ...rest);
      if (renewal.isMine) confirmed(life, sentAt);
      return renewal;
    };
    session.end = (life, beat) => {
      if (beat === null) diary.releases.push({ process, life, at: diary.now() });
      return end(life, beat);
    };
  }

  #obeyLock(session, method, clock) {
    const run = session[method].bind(session);
    const leftMs = () => this.#lockedUntil - this.#diary.now();
    const runLater = async (request) => {
      const isCancelled = leftMs() > LOCK_WAIT_MS;
      await new Promise((resolve) => clock.setTimeout(resolve, Math.min(leftMs(), LOCK_WAIT_MS)));
      if (isCancelled) throw new this.#StoreError('memory', 'timeout', 'undone');
      return run(request);
    };
    session[method] = (request) => (leftMs() > 0 ? runLater(request) : run(request));
  }
}
