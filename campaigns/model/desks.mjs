// Adds a phase (act) that tests deferred events, with entities called desks that open and shut
// while `note` events arrive. A desk accepts notes only while it is open, and defers them
// otherwise. It accepts `bid` events in any state, and has one deadline. Its context logs what has
// run, and rules/desks.mjs judges that log. One desk gets a burst of notes, of which some wait in
// the store (`maxDeferred`).

const ACT_MS = 65_000;
const DEADLINE_MS = 9_000;
const DESKS = 4;
const CALLS = 30;
const BURST = 140;
const TYPES = ['note', 'note', 'note', 'note', 'open', 'shut', 'bid'];
const RETRIED = { retries: Number.POSITIVE_INFINITY };
const OF_PROCESS = ['kill', 'deploy', 'freeze'];
const OTHERS = ['cut', 'cut', 'lostReply', 'outage', 'badStore'];

/** Appends this phase to the plan. It has its own `random`, so the earlier phases stay the same. */
export function withDesks(plan, random) {
  const pick = (list) => list[Math.floor(random.float() * list.length)];
  const from = plan.endsAt;
  const createdAt = from + 3_000;
  const callsOf = (key, index) => {
    const call = (at, type, how = 'post') => ({ key, at, type, how, node: pick(plan.nodes) });
    const some = Array.from({ length: CALLS }, () => {
      const type = pick(TYPES);
      const at = createdAt + 1_000 + random.float() * 12_000;
      return call(at, type, type === 'note' ? pick(['post', 'post', 'ask']) : 'post');
    });
    const lastBids = [400, 30, 8].map((ms) => call(createdAt + DEADLINE_MS - ms, 'bid'));
    const end = index === 0 ? [call(createdAt + 11_000, 'end')] : [];
    return [call(createdAt, 'hello'), ...some, ...lastBids, ...end].flatMap((each, number) => {
      const first = { ...each, id: `${key}-${number}` };
      const again = { ...first, at: first.at + pick([1, 300, 5_000]), node: pick(plan.nodes) };
      return first.type === 'note' && random.float() < 0.3 ? [first, again] : [first];
    });
  };
  const keys = Array.from({ length: DESKS }, (_, index) => `d${index}`);
  const faults = [OF_PROCESS, OTHERS, OTHERS].map((types) => {
    const node = pick(plan.nodes);
    return {
      type: pick(types),
      node,
      others: plan.nodes.filter((other) => other !== node),
      isOneWay: false,
      at: createdAt + 2_000 + random.float() * 10_000,
      forMs: pick([50, 1_500, 7_000]),
    };
  });
  return {
    ...plan,
    desks: { from, keys, calls: keys.flatMap(callsOf) },
    faults: [...plan.faults, ...faults],
    endsAt: from + ACT_MS,
  };
}

/** Adds a desk that is shut while the burst arrives, and opens and shuts during the faults. */
export function withBurst(plan, random) {
  const { from, keys, calls } = plan.desks;
  const post = (type, afterMs) => {
    const node = plan.nodes[Math.floor(random.float() * plan.nodes.length)];
    return { key: 'burst', at: from + afterMs, type, how: 'post', node };
  };
  const burst = [
    post('hello', 3_000),
    ...Array.from({ length: BURST }, () => post('note', 4_000 + random.float() * 3_000)),
    ...['open', 'shut', 'open'].map((type) => post(type, 7_000 + random.float() * 8_000)),
  ].map((call, number) => ({ ...call, id: `burst-${number}` }));
  const repeated = burst
    .filter(({ type }) => type === 'note' && random.float() < 0.2)
    .map((call) => ({ ...call, at: call.at + 2_000 }));
  const all = [...calls, ...burst, ...repeated];
  return { ...plan, desks: { from, keys: [...keys, 'burst'], calls: all } };
}

/** Whether this chartmesh has the option `maxDeferred`. */
export function hasMaxDeferred({ xstate, defineKind }) {
  try {
    defineKind({ name: 'desks', machine: xstate.setup({}).createMachine({}), maxDeferred: 1 });
    return true;
  } catch {
    return false;
  }
}

export function deskKind(chartmesh, clock, diary) {
  const { xstate, defineKind, reply, step } = chartmesh;
  const { setup, assign } = xstate;
  const log = (entryOf) => assign({ log: (args) => [...args.context.log, entryOf(args.event)] });
  const machine = setup({
    actors: { unlock: step(() => new Promise((done) => clock.setTimeout(done, 300)), RETRIED) },
    actions: { log: log(({ id }) => id), logDeadline: log(() => 'deadline') },
  }).createMachine({
    context: () => ({ log: [], deadline: diary.now() + DEADLINE_MS }),
    initial: 'shut',
    after: { [DEADLINE_MS]: { actions: 'logDeadline' } },
    on: { hello: {}, open: {}, shut: {}, bid: { actions: 'log' }, end: '.ended' },
    states: {
      shut: { meta: { defer: ['note'] }, on: { open: 'opening' } },
      opening: { meta: { defer: ['note', 'shut'] }, invoke: { src: 'unlock', onDone: 'open' } },
      open: {
        on: {
          note: { actions: ['log', reply(({ context }) => context.log.length)] },
          shut: { target: 'shut', actions: 'log' },
        },
      },
      ended: { type: 'final' },
    },
  });
  const limit = hasMaxDeferred(chartmesh) && { maxDeferred: 1_000 };
  return defineKind({ name: 'desks', machine, input: () => undefined, idleMs: 500, ...limit });
}

/** Each event has its id as its idempotency key, so a repeated call must not run it again. */
export async function callDesk(desks, diary, planned) {
  const { key, how, type, id } = planned;
  const call = { ...planned, at: diary.now() };
  diary.deskCalls.push(call);
  try {
    call.value = await desks.get(key)[how]({ type, id }, { once: id });
    call.storedBy = diary.now();
  } catch (error) {
    if (error.delivered === 'yes') call.storedBy = diary.now();
  }
}

/**
 * Opens each desk, so that no note remains deferred, and then reads the final state and the dead
 * letters of each.
 */
export async function readDesks(sim, desks, diary, keys) {
  await sim.settle(Promise.all(keys.map((key) => desks.get(key).post({ type: 'open' }))));
  await sim.advance(20_000);
  for (const key of keys) {
    const reads = [desks.get(key).snapshot(), desks.deadLetters({ key })];
    const [{ value, context }, letters] = await sim.settle(Promise.all(reads));
    diary.desks.push({ key, state: value, ...context, letters });
  }
}
