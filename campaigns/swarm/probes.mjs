// The only observations of this campaign that go below the public API.

const QUIET_MS = 10_000;

/** Also shows each write to `onWrite`, before the store gets it. */
export function countStoreCalls(world, onWrite) {
  const { sim, nodes } = world;
  const { store } = sim;
  const open = store.open.bind(store);
  store.open = async (cluster, clock) =>
    new Proxy(await open(cluster, clock), {
      get(session, name) {
        if (typeof session[name] !== 'function') return session[name];
        return (...args) => {
          const load = nodes.get(clock.name)?.load;
          if (load) load.storeCalls += 1;
          if (name === 'peek') world.count('reads ahead in the inbox: statements');
          if (name === 'write') onWrite(args[0]);
          return session[name](...args);
        };
      },
    });
}

/** The most store calls, clock events and lasting timers of any process, over some seconds. */
export async function measureLoad(world) {
  const nodes = [world.api, ...world.workers];
  for (const node of nodes) node.load = { storeCalls: 0, events: 0, timers: Infinity };
  const stop = world.sim.onEvent((simulated) => {
    const load = world.nodes.get(simulated?.name)?.load;
    if (!load) return;
    load.events += 1;
    load.timers = Math.min(load.timers, simulated.timerCount);
  });
  await world.sleep(QUIET_MS);
  stop();
  world.log(`load: ${JSON.stringify(nodes.map(({ load }) => load))}`);
  const most = (name) => Math.max(...nodes.map(({ load }) => load[name]));
  return {
    nodes: nodes.length,
    storeCalls: most('storeCalls'),
    events: most('events'),
    timers: most('timers'),
  };
}

export async function kindsWithInboxRows({ sim }) {
  return (await sim.store.open('default', sim.clock)).waitingKinds();
}

export async function consoleProblems({ api }) {
  const response = await api.console?.(new Request('http://localhost/ops/api/overview'));
  return response ? (await response.json()).view?.problems : [];
}

/** The simulated clock holds a cleared callback until it is due, which would look like a leak. */
export function releaseClearedTimers(clock) {
  const [set, clear] = [clock.setTimeout.bind(clock), clock.clearTimeout.bind(clock)];
  const fire = (timer) => timer.callback();
  clock.setTimeout = (callback, ms) => {
    const timer = { callback, handle: null };
    timer.handle = set(fire.bind(null, timer), ms);
    return timer;
  };
  clock.clearTimeout = (timer) => {
    if (!timer) return;
    clear(timer.handle);
    timer.callback = null;
  };
}
