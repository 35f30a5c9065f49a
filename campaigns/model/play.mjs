// Plays a plan on a simulated cluster, and writes what happens into a diary. Nothing is judged
// here.
import { drawLinks, isSlowSeed, slowDown } from '../slow-links.ts';
import {
  callComposition,
  FIRST_PARTS,
  LATE_PARTS,
  PROVIDER_PARTS,
  RECOVERY_PARTS,
  readComposition,
  SHARE_PARTS,
  serveComposition,
  WORKER_PARTS,
  withComposition,
} from './composition.mjs';
import { CREATED, create, createdKind, withCreations } from './creations.mjs';
import { callDesk, deskKind, hasMaxDeferred, readDesks, withBurst, withDesks } from './desks.mjs';
import { Diary } from './diary.mjs';
import { consume, hasSorts, INDEX, kindOf, listedKeys, wholeHistory, withKinds } from './kinds.mjs';
import { withLimits } from './limits.mjs';
import { machineOf, named } from './machine.mjs';
import { DONE, exceedsMessage } from './model.mjs';
import { LONGEST_DELAY_MS, planOf } from './plan.mjs';
import { StoreTap, withSteps } from './steps.mjs';

/** The nodes have joined by this time. */
const START_MS = 5_000;
/** Longer than the hand-over of entities and the leaving of a node together. */
const STOP_MS = 12_000;
/**
 * How often `rest` waits for inactivity at most. Chains of messages and delays end long before
 * that.
 */
const MAX_WAITS = 20;
/** The most clock events of a run. A run that needs more is repeating something in a busy loop. */
const BUDGET = { forAll: 150_000, perEvent: 30 };
/**
 * The extra budget for each kind that is defined with `defineKind`, because its feed consumers poll
 * on every node and handle every entry.
 */
const KIND_BUDGET = { forAll: 60_000, perEvent: 30 };
const STUCK = ['clock_stuck', 'not_in_time'];
/** The final reads are made in groups of this size, so that they do not overload the nodes. */
const READS_AT_ONCE = 500;

/** Each function starts a fault, and returns the function that ends it. */
const FAULTS = {
  kill: (stage, { node }) => stage.kill(node, { power: true }),
  power: (stage, { node }) => stage.kill(node, { power: false }),
  freeze({ sim }, { node }) {
    sim.freeze(node);
    return () => sim.thaw(node);
  },
  deploy(stage, { node }) {
    stage.sim.stop(node);
    return () => stage.kill(node, { power: true })();
  },
  handOver(stage, { node, kind }) {
    const process = stage.processes.get(node);
    const stopped = process.served.get(kind)?.stop();
    return () => stopped?.then(() => process.serve(kind));
  },
  reset({ sim }, { node, others }) {
    if (others.length > 0) sim.resetLinks(node, others);
  },
  cut({ sim }, { node, others, isOneWay }) {
    if (others.length === 0) return undefined;
    sim.cut(node, others, { oneWay: isOneWay });
    return () => {
      sim.heal(node, others);
      if (isOneWay) sim.resetLinks(node, others);
    };
  },
  slow({ sim, links }, { node, others, isOneWay }) {
    if (others.length === 0) return undefined;
    const conditions = { bytesPerSecond: 20_000, latencyMs: { min: 100, max: 900 } };
    sim.degrade(conditions, node, others, { oneWay: isOneWay });
    return () => {
      sim.degrade({}, node, others);
      if (links) slowDown(sim, links);
    };
  },
  storeCut({ sim }, { node }) {
    sim.store.cut(node);
    return () => sim.store.heal(node);
  },
  outage({ sim }, { forMs }) {
    sim.store.restart({ downMs: forMs });
  },
  lock({ tap }, { forMs }) {
    tap.lock(forMs);
  },
  lostReply({ sim }, { node }) {
    sim.store.loseReply(node);
    // Undoes the fault, because the node may not have written meanwhile, and a later write must not
    // hit it.
    return () => sim.store.restore();
  },
  badStore({ sim }) {
    const latencyMs = { min: 1, max: 40 };
    sim.store.degrade({ latencyMs, lostRequests: 0.05, lateRequests: 0.05, lostReplies: 0.1 });
    return () => sim.store.degrade({});
  },
};

/** The plan of the seed. It includes each part whose features the given build of chartmesh has. */
export function planFor(chartmesh, seed) {
  const { seededRandom, defineKind, limit, withDeferred, runEntity, hasNoAttempt } = chartmesh;
  const plan = planOf(seededRandom(seed).fork('plan'));
  if (!defineKind) return plan;
  const ofKinds = withKinds(plan, seededRandom(seed).fork('kinds'));
  const ofSteps = withSteps(ofKinds, seededRandom(seed).fork('steps'));
  const ofLimits = limit ? withLimits(ofSteps, seededRandom(seed).fork('limits')) : ofSteps;
  const calm = withDeferred ? withDesks(ofLimits, seededRandom(seed).fork('desks')) : ofLimits;
  const ofDesks = hasMaxDeferred(chartmesh)
    ? withBurst(calm, seededRandom(seed).fork('burst'))
    : calm;
  if (!hasSorts(chartmesh)) return ofDesks;
  const sorted = withCreations(
    { ...ofDesks, hasSorts: true },
    seededRandom(seed).fork('creations'),
  );
  if (!runEntity) return sorted;
  const parts = [...FIRST_PARTS, ...(hasNoAttempt ? PROVIDER_PARTS : [])];
  return withComposition(sorted, seededRandom(seed).fork('composition'), parts);
}

/** A plan with only the parts of the last act that call provider.mjs. */
export function providerPlanFor(chartmesh, seed) {
  return singleActFor(chartmesh, seed, 'composition', PROVIDER_PARTS);
}

/**
 * A plan for a second cluster of the seed, in which operators recover from bugs of the machines.
 */
export function recoveryPlanFor(chartmesh, seed) {
  // Two nodes suffice for remote calls and takeovers, and a third makes the run much slower.
  return singleActFor(chartmesh, seed, 'recovery', RECOVERY_PARTS, 2);
}

/** A plan for a third cluster of the seed, whose steps succeed after their timeout. */
export function latePlanFor(chartmesh, seed) {
  return singleActFor(chartmesh, seed, 'late', LATE_PARTS, 2);
}

/** A plan for a fourth cluster of the seed, whose jobs move to nodes with free capacity. */
export function workersPlanFor({ seededRandom }, seed) {
  const nodes = ['n1', 'n2', 'n3'].slice(0, 2 + (seed % 2));
  const empty = { nodes, designs: [], calls: [], faults: [], endsAt: START_MS };
  return withComposition(empty, seededRandom(seed).fork('workers'), WORKER_PARTS);
}

/** A run with only the backlogs of shares.mjs. */
export function sharesPlanFor({ seededRandom }, seed) {
  const nodes = ['n1', 'n2', 'n3'].slice(0, 2 + (seed % 2));
  const empty = { nodes, designs: [], calls: [], faults: [], endsAt: START_MS };
  return withComposition(empty, seededRandom(seed).fork('shares'), SHARE_PARTS);
}

function singleActFor({ seededRandom }, seed, stream, parts, maxNodes) {
  const nodes = planOf(seededRandom(seed).fork('plan')).nodes.slice(0, maxNodes);
  const empty = { nodes, designs: [], calls: [], faults: [], endsAt: START_MS };
  return withComposition(empty, seededRandom(seed).fork(stream), parts);
}

/** Resolves to the diary. */
export async function play(chartmesh, plan, seed) {
  const stage = new Stage(chartmesh, plan, seed);
  const { sim, diary } = stage;
  const events = eventsOf(plan);
  let budget = BUDGET.forAll + BUDGET.perEvent * events.length;
  for (const { name } of plan.designs.filter(({ isKind }) => isKind)) {
    const own = events.filter(({ entity }) => entity.startsWith(`${name}/`));
    budget += KIND_BUDGET.forAll + KIND_BUDGET.perEvent * own.length;
  }
  if (plan.desks) budget += KIND_BUDGET.forAll;
  if (plan.creations) budget += KIND_BUDGET.forAll;
  if (plan.composition) budget += 4 * KIND_BUDGET.forAll;
  sim.onEvent(() => {
    diary.clockEvents += 1;
    const { type, id, entity } = diary.endless ?? {};
    if (id) throw new RangeError(`${entity} computes ${type} ${id} again and again`);
    if (diary.clockEvents > budget) throw new RangeError(`more than ${budget} events of the clock`);
  });
  try {
    await perform(stage, plan);
    await close(stage, plan);
    diary.endedAt = diary.now();
    for (const { watchers } of stage.processes.values()) {
      for (const watcher of watchers) watcher.unsubscribe();
    }
    await sim.dispose();
  } catch (error) {
    // The closing calls meet no faults, so their failure is a finding too.
    if (error.name !== 'SimulationError' && error.name !== 'EntityError') throw error;
    const isStuck = error.cause instanceof RangeError || STUCK.includes(error.reason);
    diary.breakdown = {
      isStuck,
      text: `at ${diary.now()}: ${error.cause?.message ?? error.message.split('\n')[0]}`,
    };
  }
  diary.traceHash = sim.traceHash;
  return diary;
}

async function perform(stage, plan) {
  const { sim } = stage;
  sim.start();
  const cues = [
    ...plan.calls.map((call) => ({ at: call.at, run: () => stage.call(call) })),
    ...(plan.creations ?? []).map((call) => ({ at: call.at, run: () => stage.create(call) })),
    ...plan.faults.flatMap((fault) => cuesOf(stage, fault)),
    ...(plan.desks ? cuesOfDesks(stage, plan.desks) : []),
    ...(plan.composition ? cuesOfComposition(stage, plan.composition) : []),
    { at: plan.endsAt, run: () => {} },
  ];
  for (const { at, run } of cues.sort((a, b) => a.at - b.at)) {
    if (at > sim.clock.now()) await sim.advance(at - sim.clock.now());
    run();
  }
}

function cuesOf(stage, fault) {
  const { type, node, kind, at, forMs } = fault;
  const to = at + forMs + (type === 'deploy' ? STOP_MS : 0);
  let end;
  const begin = () => {
    const process = stage.processes.get(node).name;
    stage.diary.faults.push({ type, node, process, kind, from: at, to });
    end = FAULTS[type](stage, fault);
  };
  return [
    { at, run: begin },
    { at: to, run: () => end?.() },
  ];
}

function cuesOfDesks(stage, { from, calls }) {
  const call = (planned) => {
    const desks = stage.runningOn(planned.node)?.desks;
    if (desks) callDesk(desks, stage.diary, planned);
  };
  return [
    { at: from, run: () => stage.begin('serveDesks') },
    ...calls.map((planned) => ({ at: planned.at, run: () => call(planned) })),
  ];
}

function cuesOfComposition(stage, { from, calls }) {
  const call = (planned) => {
    const composed = stage.runningOn(planned.node)?.composed;
    if (composed)
      callComposition(composed, stage.sim.node(planned.node).clock, stage.diary, planned);
  };
  return [
    { at: from, run: () => stage.begin('serveComposition') },
    ...calls.map((planned) => ({ at: planned.at, run: () => call(planned) })),
  ];
}

/**
 * Retries halted entities, waits without making calls until all entities are idle, and reads them.
 */
async function close(stage, plan) {
  const { sim, diary } = stage;
  const callEach = async (entities, how, more = () => ({})) => {
    const calls = [...new Set(entities)].map((entity) => ({ node: 'n1', how, entity, ...more() }));
    const made = [];
    while (calls.length > 0) {
      const group = calls.splice(0, READS_AT_ONCE).map((call) => stage.call(call));
      made.push(...(await sim.settle(Promise.all(group))));
    }
    return made;
  };
  const entitiesOf = (list) => list.map(({ entity }) => entity);
  await callEach(entitiesOf(diary.fuses), 'retry');
  await rest(stage);
  // Empties large contexts first, because a state can be read only if it fits into a message.
  const large = eventsOf(plan).filter(
    ({ event }) => event.type === 'fill' && exceedsMessage(event.size),
  );
  const emptying = () => ({ event: { type: 'fill', id: `empty ${diary.calls.length}`, size: {} } });
  for (const entity of new Set(entitiesOf(large))) await callEach([entity], 'ask', emptying);
  if (large.length > 0) await rest(stage);
  const reads = await callEach(entitiesOf([...diary.calls, ...diary.steps]), 'snapshot');
  for (const read of reads) diary.last.set(read.entity, read);
  for (const design of plan.designs) if (design.isKind) await readKind(stage, design, plan);
  if (plan.desks) await readDesks(sim, stage.processes.get('n1').desks, diary, plan.desks.keys);
  if (plan.composition)
    await readComposition(sim, stage.processes.get('n1').composed, diary, plan.composition);
  if (!plan.creations) return;
  const created = await sim.settle(stage.processes.get('n1').kinds.get(CREATED).list());
  for (const { key, context } of created) diary.creators.set(key, context.creator);
}

/** Reads the history of each entity, and a list for each state and each value of the index. */
async function readKind({ sim, diary, processes }, { name, states }, plan) {
  const kind = processes.get('n1').kinds.get(name);
  const outcomeOf = (promise) =>
    promise.then(
      (value) => ({ value }),
      (error) => ({ error: factsOf(error) }),
    );
  const read = async (entity) => {
    const ref = kind.get(entity.slice(name.length + 1));
    diary.histories.set(entity, await outcomeOf(wholeHistory(ref)));
  };
  const entities = [...diary.last.keys()].filter((entity) => entity.startsWith(`${name}/`));
  while (entities.length > 0)
    await sim.settle(Promise.all(entities.splice(0, READS_AT_ONCE).map(read)));
  const filters = [
    ...[...Object.keys(states), DONE].map((state) => ({ in: state })),
    ...Object.keys(INDEX).flatMap((field) => [0, 1].map((bit) => ({ where: { [field]: bit } }))),
  ];
  const orders = [
    {},
    { sort: 'all' },
    { sort: 'all', from: -0.5, below: 1.5 },
    { sort: 'all', in: Object.keys(states)[0] },
    { sort: 'byBit', where: { bit0: 1 } },
  ];
  for (const order of plan.hasSorts ? orders : []) {
    filters.push(order, { ...order, descending: true });
  }
  for (const filter of filters) {
    const outcome = await sim.settle(outcomeOf(listedKeys(kind, filter)));
    diary.lists.push({ kind: name, filter, ...outcome });
  }
}

/** Waits until machines, callers and feeds have been silent for the longest delay. */
async function rest({ sim, diary }) {
  for (let waits = 0; waits < MAX_WAITS; waits += 1) {
    const latest = [diary.steps, diary.calls, diary.fed].map((list) => list.at(-1)?.at ?? 0);
    const leftMs = Math.max(...latest) + LONGEST_DELAY_MS + 1_000 - diary.now();
    if (leftMs <= 0) return;
    await sim.advance(Math.ceil(leftMs));
  }
}

function eventsOf({ calls }) {
  const within = ({ entity, to = entity, event }) =>
    event ? [{ entity: to, event }, ...(event.messages ?? []).flatMap(within)] : [];
  return calls.flatMap(within);
}

class Stage {
  /** The present process of each node. */
  processes = new Map();
  sim;
  diary;
  /** The latencies of a slow seed, or null. */
  links;
  /** The `StoreTap`, which exists only if the plan has steps. */
  tap;
  /** The methods of `Process` that serve the kinds of the acts that have begun. */
  #acts = [];

  constructor(chartmesh, { nodes, designs, creations, composition }, seed) {
    const ownStore = chartmesh.memoryStore();
    const storeOf = ({ hasOwnStore }) => (hasOwnStore ? ownStore : this.sim.store);
    this.diary = new Diary(() => this.sim.clock.now());
    // Release 0.1.0-b has no `defineKind`. The seeds that find its known bugs need fast links.
    const isSlow = isSlowSeed(seed) && chartmesh.defineKind !== undefined;
    this.links = isSlow ? drawLinks(chartmesh.seededRandom(seed).fork('links'), nodes) : null;
    this.sim = chartmesh.createSimulation({
      seed,
      ...(this.links && { network: this.links.network }),
      nodes: nodes.map((name) => ({ name, seeds: nodes.filter((other) => other !== name) })),
      // The default suits a few calls at a time, and a burst has more events in one moment.
      maxEventsPerMoment: 1_000_000,
      onStart: (node) => {
        const process = new Process(chartmesh, node, {
          designs,
          composition,
          storeOf,
          diary: this.diary,
        });
        if (creations) {
          process.kinds.set(CREATED, chartmesh.entities(node.cluster, createdKind(chartmesh)));
        }
        this.processes.set(node.name, process);
        for (const serve of this.#acts) process[serve]();
      },
    });
    this.sim.clock.checksInvariants = true;
    if (this.links) slowDown(this.sim, this.links);
    if (designs.some(({ hasSteps }) => hasSteps)) {
      const processOf = (node) => this.processes.get(node).name;
      this.tap = new StoreTap(chartmesh, this.sim.store, this.diary, processOf);
    }
    if (designs.some(({ isKind }) => isKind)) {
      const { diary } = this;
      this.sim.store.onCommit(({ values: [fed] }) => diary.fed.push({ ...fed, at: diary.now() }));
    }
  }

  kill(node, options) {
    const isKilled = this.sim.node(node).status !== 'stopped';
    this.diary.exits.push({
      process: this.processes.get(node).name,
      at: this.diary.now(),
      isKilled,
    });
    this.sim.kill(node, options);
    return () => this.sim.start(node);
  }

  begin(serve) {
    this.#acts.push(serve);
    for (const process of this.processes.values()) process[serve]();
  }

  /** The process of the node; undefined if that does not run, and so makes no call. */
  runningOn(node) {
    const { status, isFrozen } = this.sim.node(node);
    return status === 'running' && !isFrozen ? this.processes.get(node) : undefined;
  }

  create({ node, key }) {
    const served = this.runningOn(node)?.kinds.get(CREATED);
    if (served) void create(served, key, this.diary);
  }

  /** Resolves to the entry in the diary. */
  call(planned) {
    return this.runningOn(planned.node)?.call(planned);
  }
}

/** The program of the user in one process. */
class Process {
  name;
  served = new Map();
  watchers = [];
  kinds = new Map();
  desks;
  serveDesks;
  composed;
  serveComposition;
  #isKind;
  #serve;
  #diary;

  constructor(
    chartmesh,
    { name, lives, cluster, clock },
    { designs, composition, storeOf, diary },
  ) {
    this.name = `${name}.${lives}`;
    this.#diary = diary;
    this.#isKind = (kind) => designs.find((each) => each.name === kind).isKind;
    const refTo = (entity) => this.#refTo(entity);
    const host = { node: name, process: this.name, clock, diary, refTo };
    this.#serve = (kind) => {
      const design = designs.find((each) => each.name === kind);
      const { idleMs, forgetAfterMs } = design;
      const machine = machineOf(chartmesh, design, host);
      if (design.isKind) {
        const served = chartmesh.entities(cluster, kindOf(chartmesh, design, name, machine));
        // The handlers of a program outlast the hand-over of their kind.
        if (!this.served.has(kind)) consume(served, design, name, clock);
        return served;
      }
      const options = { name: kind, machine, input: (key) => ({ key }), idleMs, forgetAfterMs };
      const store = storeOf(design);
      // Release 0.1.0-b, whose known bugs this campaign must find, has no `defineKind`.
      if (!chartmesh.defineKind) return chartmesh.entities(cluster, { ...options, store });
      return chartmesh.entities(cluster, chartmesh.defineKind(options), { store });
    };
    this.serveDesks = () => {
      this.desks = chartmesh.entities(cluster, deskKind(chartmesh, clock, diary));
    };
    this.serveComposition = () => {
      this.composed = serveComposition(chartmesh, { name, cluster, clock }, diary, composition);
    };
    for (const design of designs) {
      this.kinds.set(design.name, chartmesh.entities(cluster, { name: design.name }));
      if (design.servedBy.includes(name)) this.serve(design.name);
    }
    cluster.actors.deadLetters$.subscribe(({ target: entity, message, error }) => {
      const id = message?.split('.')[1];
      diary.letters.push({ entity, id, error: factsOf(error), at: diary.now() });
    });
    cluster.events$.subscribe(({ type, entity, error }) => {
      // These kinds halt by design, and have rules of their own.
      if (type !== 'entity.halted' || /^(payments|payouts|baskets|checkouts)\//.test(entity))
        return;
      diary.halts.push({ entity, error: factsOf(error), at: diary.now() });
    });
  }

  serve(kind) {
    this.served.set(kind, this.#serve(kind));
  }

  async call(planned) {
    const diary = this.#diary;
    const call = { ...planned, number: diary.calls.length, process: this.name, at: diary.now() };
    diary.calls.push(call);
    if (call.how === 'send') return this.#refTo(call.entity).send(named(call.event));
    try {
      call.value = await this.#perform(call);
      diary.saw(call.value?.step);
    } catch (error) {
      call.error = factsOf(error);
    }
    call.endedAt = diary.now();
    return call;
  }

  #perform(call) {
    const { how, entity, event, once } = call;
    const [kind, key] = entity.split('/');
    const ref = this.#refTo(entity);
    const sender = this.#isKind(kind) ? { by: event?.id } : {};
    if (how === 'post') return ref.post(named(event), sender);
    if (how === 'ask') return ref.ask(named(event), { once, ...sender }).then(shortAnswer);
    if (how === 'snapshot') return ref.snapshot().then(shortState);
    if (how === 'watch') return this.#watch(ref, call);
    return this.kinds.get(kind)[how](key);
  }

  #watch(ref, call) {
    call.states = [];
    return new Promise((complete, error) => {
      const next = (state) => {
        call.states.push(shortState(state));
        this.#diary.saw(state.context.step);
      };
      this.watchers.push(ref.snapshots$.subscribe({ next, error, complete }));
    });
  }

  #refTo(entity) {
    const [kind, key] = entity.split('/');
    return this.kinds.get(kind).get(key);
  }
}

function shortAnswer(answer) {
  if (answer?.padding === undefined) return answer;
  const { padding, ...rest } = answer;
  return { ...rest, size: padding.length };
}

function shortState(snapshot) {
  if (snapshot === undefined) return undefined;
  const { step, total, ballast } = snapshot.context;
  return { step, state: snapshot.value, total, ballast: ballast.length };
}

function factsOf(error) {
  const causes = [];
  for (let each = error; each instanceof Error; each = each.cause) causes.push(each);
  const { reason, delivered, retryable } = error ?? {};
  const text = causes.map(({ message }) => message).join(': ');
  return { reason, delivered, retryable, text, codes: causes.map(({ code }) => code) };
}
