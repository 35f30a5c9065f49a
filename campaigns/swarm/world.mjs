// The simulated cluster of a plan, and the diary that the oracles read. A node here is one process:
// a restart makes a new one with the same name.
import { slowDown } from '../slow-links.ts';
import { serveIndex } from './app/debounced.mjs';
import { serveKinds } from './app/kinds.mjs';
import { listen, recordEvent } from './app/listeners.mjs';
import { serveRooms } from './app/rooms.mjs';
import { serveServices } from './app/services.mjs';
import { deletionJudge } from './oracles/retention.mjs';
import { idOf } from './plan/jobs.mjs';
import { countStoreCalls, releaseClearedTimers } from './probes.mjs';

const PAGE = 1_000;

export class World {
  /** The release of the application that new processes run. */
  release = 1;
  isProviderWell = false;
  isBugFixed = false;
  /** The latest process of each name. */
  nodes = new Map();
  /** The first finding of each rule. */
  findings = new Map();
  counts = {};
  diary = {
    nodes: [],
    faults: [],
    events: [],
    calls: [],
    requests: [],
    polls: [],
    watches: [],
    feed: [],
    chats: [],
    visits: [],
    published: [],
    serviceJobs: [],
    serviceCalls: [],
    edits: [],
    indexings: [],
    /** The inputs of the jobs that `ifFailed` has started, by the key of their step. */
    notices: new Map(),
    done: new Set(),
  };

  constructor(chartmesh, plan, print) {
    const { storeMs, slowLinks } = plan.options;
    this.chartmesh = chartmesh;
    this.plan = plan;
    this.log = (line) => print?.(`${(this.now() / 1_000).toFixed(3).padStart(8)} ${line}`);
    this.sim = chartmesh.createSimulation({
      seed: plan.seed,
      nodes: ['api', ...plan.workers, 'spare'].map((name) => ({ name })),
      maxTraceLines: 20,
      ...(slowLinks && { network: slowLinks }),
      ...(storeMs && { store: { latencyMs: { min: storeMs / 5, max: storeMs } } }),
      ports: ({ name }, { clock }) => {
        releaseClearedTimers(clock);
        return {
          warn: (message, code) => recordEvent(this, name, { type: 'warning', code, message }),
        };
      },
      onStart: (simulated) => this.#launch(simulated),
    });
    this.sim.clock.checksInvariants = true;
    this.slowDown();
    this.sim.store.onCommit(({ values }) => this.diary.feed.push(values));
    countStoreCalls(this, deletionJudge(this));
  }

  get api() {
    return this.nodes.get('api');
  }

  /** The workers that have neither exited nor begun to stop. */
  get workers() {
    return [...this.nodes.values()].filter((node) => node.isWorker && node.leftAt === Infinity);
  }

  /** The workers in which the application's code can run now. */
  get readyWorkers() {
    return this.workers.filter((node) => !node.isFrozen && node.cluster.getStatus() === 'running');
  }

  /** The largest one-way latency of a plan with slow links, and otherwise 0. */
  get latencyMs() {
    const { slowLinks, slowNode } = this.plan.options;
    return (slowNode?.conditions ?? slowLinks)?.latencyMs.max ?? 0;
  }

  /** Applies the latency of the slow node, unless `--shrink` has removed that node. */
  slowDown() {
    const { slowNode: slow } = this.plan.options;
    if (this.sim.nodes.some(({ name }) => name === slow?.name)) slowDown(this.sim, { slow });
  }

  callerOf({ options }) {
    return this.readyWorkers.find(({ name }) => name === options.from) ?? this.api;
  }

  now() {
    return this.sim.clock.now();
  }

  /** The wall-clock time at which `now()` was 0. */
  get epoch() {
    return Math.round(this.sim.clock.wallNow() - this.now());
  }

  sleep(ms) {
    return new Promise((resolve) => this.sim.clock.setTimeout(resolve, ms));
  }

  find(rule, detail) {
    if (!this.findings.has(rule)) this.findings.set(rule, detail);
  }

  count(what, amount = 1) {
    this.counts[what] = (this.counts[what] ?? 0) + amount;
  }

  /** Reads jobs from the store, which wakes none of them. */
  async list(filter, kinds = this.plan.kinds) {
    const jobs = [];
    for (const kind of kinds) {
      let page;
      do {
        page = await this.api.kinds[kind.name].list({
          ...filter,
          limit: PAGE,
          after: page?.at(-1).key,
        });
        for (const job of page)
          jobs.push({
            ...job,
            kind,
            name: `${kind.name}/${job.key}`,
            id: idOf(kind.name, job.context?.input),
          });
      } while (page.length === PAGE);
    }
    return jobs;
  }

  #launch({ name, cluster, clock }) {
    const node = {
      name,
      cluster,
      clock,
      isWorker: name !== 'api',
      release: this.release,
      startedAt: this.now(),
      leftAt: Infinity,
      exitedAt: Infinity,
      onExit: new Set(),
      messages: [],
      gaps: [],
    };
    this.nodes.set(name, node);
    this.diary.nodes.push(node);
    listen(this, node);
    Object.assign(node, { kinds: serveKinds(this, node) }, serveRooms(this, node));
    Object.assign(node, serveServices(this, node), serveIndex(this, node));
    if (node.isWorker || !this.plan.options.console) return;
    node.console = this.chartmesh.consoleHandler(cluster, {
      basePath: '/ops',
      user: () => ({ id: 'ada', may: [] }),
    });
  }
}
