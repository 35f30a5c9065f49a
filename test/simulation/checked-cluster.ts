/**
 * The whole simulated cluster: its hosts, the network between them, the injected faults and the
 * checks.
 */
import type { EntityStore } from '../../src/durable/store/entity-store.ts';
import type { NodeClock } from '../../src/testing/clock/node-clock.ts';
import type { SimulatedNode } from '../../src/testing/simulation/simulated-node.ts';
import type { SimulatedStore } from '../../src/testing/simulation/simulated-store.ts';
import { createSimulation, type Simulation } from '../../src/testing/simulation/simulation.ts';
import type { SimulatedConfig } from '../../src/testing/simulation/simulation-options.ts';
import { Agreement } from './agreement.ts';
import { Audit } from './audit.ts';
import { Calls } from './calls.ts';
import { Climate } from './climate.ts';
import { Dials } from './dials.ts';
import { Entities } from './entities/entities.ts';
import { ForgettingCheck } from './forgetting-check.ts';
import { Member } from './member.ts';
import { ANY_NODE, MUTE_NAMES } from './name-server.ts';
import type { Plan } from './plan.ts';
import { PlanExecutor } from './plan-executor.ts';
import type { Breach, Scene } from './scene.ts';
import { Shards } from './shards.ts';
import { Traffic } from './traffic.ts';
import { node, pair, Troubles } from './troubles.ts';
import { Users } from './users.ts';
import type { Watch } from './watch.ts';
import { Witness } from './witness.ts';

const PORT = 4369;
const STRANGER = 'stranger';
/** Links younger than that may belong to a handshake. */
const HANDSHAKE_MS = 5_000;

export class CheckedCluster implements Scene {
  readonly plan: Plan;
  readonly sim: Simulation;
  readonly troubles = new Troubles();
  readonly breaches: Breach[] = [];
  readonly members: readonly Member[];
  readonly dials: Dials;
  readonly forgetting: ForgettingCheck;
  readonly calls: Calls;
  readonly traffic: Traffic;
  readonly shards: Shards;
  readonly entities: Entities;
  readonly climate: Climate;
  readonly witness: Witness;
  readonly executor: PlanExecutor;
  readonly users: Users;
  secrets: readonly string[];
  events = 0;
  readonly #audit: Audit;
  readonly #agreement: Agreement;
  readonly #watches = new Map<number, Watch>();
  readonly #byClock = new Map<NodeClock, Watch>();

  constructor(plan: Plan) {
    this.plan = plan;
    this.secrets = plan.secret === null ? [] : [plan.secret];
    this.dials = new Dials(this);
    this.forgetting = new ForgettingCheck(this);
    this.calls = new Calls(this);
    this.traffic = new Traffic(this);
    this.shards = new Shards(this, () => this.sim.clock.settle());
    this.witness = new Witness(this);
    this.#audit = new Audit(this);
    this.#agreement = new Agreement(this);
    this.members = Array.from({ length: plan.nodes }, (_, index) => new Member(index, plan));
    this.sim = this.#simulation();
    this.sim.clock.checksInvariants = true;
    this.entities = new Entities(this, this.sim);
    this.climate = new Climate(this.sim, plan);
    this.executor = new PlanExecutor(this);
    this.users = new Users(this);
    for (const member of this.members) {
      member.node = this.sim.node(member.name);
      member.addresses.add(member.node.address);
      this.troubles.begin(node(member.index), 'process', 0);
    }
    this.sim.clock.onEvent((clock) => this.#happened(clock));
    if (plan.secret !== null) this.sim.start(STRANGER);
  }

  /** The members that are not left out of the plan. */
  get present(): readonly Member[] {
    const absent = this.plan.absent ?? [];
    return absent.length === 0
      ? this.members
      : this.members.filter(({ index }) => !absent.includes(index));
  }

  readonly now = (): number => this.sim.clock.now();

  watchOf(index: number): Watch | undefined {
    return this.#watches.get(index);
  }

  note(member: Member | null, rule: string, what: string): void {
    const who = member?.name ?? 'world';
    this.breaches.push({ rule, atMs: this.now(), who, what });
    this.sim.note(`BROKEN ${who} ${rule}: ${what}`);
  }

  isHung(a: number, b: number): boolean {
    return this.users.isHung(a, b);
  }

  reunited(a: number, b: number): void {
    this.users.parted.delete(pair(a, b));
    for (const word of this.watchOf(a)?.words.values() ?? []) {
      if (word.index === b) word.hungUid = null;
    }
  }

  /** Advances time to `endMs`, or until an invariant is violated. */
  async advanceTo(endMs: number): Promise<void> {
    const { clock } = this.sim;
    for (let now = this.now(); now < endMs; now = this.now()) {
      const untilMs = Math.min(endMs, now + this.plan.intervalMs);
      while (clock.runNext(untilMs)) {
        if (this.breaches.length > 0) return;
        if (this.calls.isOpen) await this.calls.settle();
        if (this.traffic.isRestless) await this.traffic.settle();
        if (this.shards.isRestless) await this.shards.settle();
        if (this.plan.entities) await this.entities.settle();
      }
      clock.advanceTo(untilMs);
      // Audit idle nodes, too.
      for (const watch of this.#watches.values()) this.#audit.look(watch);
      this.traffic.asks.look();
      this.shards.look();
      this.entities.asks.look();
      this.forgetting.look();
      if (this.plan.isDecoded) this.#agreement.look();
      if (this.breaches.length > 0) return;
    }
  }

  /** Called when the process has ended. */
  forget(member: Member): void {
    const watch = this.#watches.get(member.index);
    if (!watch) return;
    this.#watches.delete(member.index);
    this.forgetting.died(member.node.id);
    this.#byClock.delete(watch.clock);
  }

  start(member: Member, address?: string): void {
    // A running node gets new secrets only by rotation, because starting it again accepts no
    // configuration.
    const isUp = member.node.status === 'running' || member.node.status === 'starting';
    const config =
      isUp || this.plan.secret === null ? {} : { config: { clusterSecret: this.secrets } };
    this.sim.start(member.name, { ...config, ...(address === undefined ? {} : { address }) });
  }

  isConnected(a: number, b: number): boolean {
    return (
      this.watchOf(a)
        ?.up()
        .some(({ index }) => index === b) === true
    );
  }

  /** Whether every node is connected with every other. */
  isMeshed(): boolean {
    return this.present.every(
      ({ index }) => this.watchOf(index)?.up().length === this.present.length - 1,
    );
  }

  /** Why the nodes do not agree, or null. */
  disagreement(): string | null {
    const digests = new Set<string | null>();
    const { present } = this;
    for (const member of present) {
      const watch = this.watchOf(member.index);
      if (!watch?.isRunning) return `${member.name} is not running`;
      const others = present.filter((other) => other !== member).map(({ node }) => node.id);
      const up = watch.up().map(({ id }) => id);
      if (up.join() !== others.sort().join()) return `${member.name} is connected with ${up}`;
      digests.add(watch.tap.digest);
    }
    return digests.size === 1 ? null : `the views differ: ${[...digests]}`;
  }

  /** Nodes whose links do not match their sessions. A handshake also holds a link, briefly. */
  linkLeaks(): readonly string[] {
    const wanted = this.present.length - 1;
    const sinceMs = this.now() - HANDSHAKE_MS;
    const isLeaking = ({ node: { linkCount }, tap }: Member) => {
      const links = [...(tap?.links ?? [])];
      const young = links.filter(({ openedAtMs }) => openedAtMs > sinceMs);
      // Links of dials that the peer has accepted, while its TCP answer is still in transit.
      const unheard = Math.min(tap?.openDials() ?? 0, Math.max(0, linkCount - links.length));
      return linkCount - young.length - unheard !== wanted;
    };
    return this.present.filter(isLeaking).map(({ name }) => name);
  }

  /** Whether all health scores have had time to recover, at one point per interval. */
  isLongCalm(): boolean {
    return this.now() - this.plan.calmMs > 12 * this.plan.intervalMs + this.plan.silenceLimitMs;
  }

  doubtful(): string | undefined {
    return this.present.find(({ index }) => (this.watchOf(index)?.score ?? 0) > 0)?.name;
  }

  linksOf(name: string): string {
    const member = this.members.find((other) => other.name === name);
    const links = [...(member?.tap?.links ?? [])].map(
      ({ remote, dialled, openedAtMs, records }) => {
        const way = dialled === null ? 'from' : 'to';
        return `${way} ${remote.host}:${remote.port} since ${openedAtMs}, ${records} records`;
      },
    );
    return `${name} has ${member?.node.linkCount} links: ${links.join('; ')}`;
  }

  #happened(clock: NodeClock | null): void {
    this.events += 1;
    const watch = clock && this.#byClock.get(clock);
    if (watch && (watch.isDirty || this.now() >= watch.lookAtMs)) this.#audit.look(watch);
  }

  #simulation(): Simulation {
    const { plan } = this;
    const stranger = {
      name: STRANGER,
      address: '10.0.2.1',
      // This node has a wrong secret. Real key exchange is expensive, so it dials only now and
      // then.
      config: {
        clusterSecret: 'a secret of nobody here',
        reconnectBaseDelayMs: 10_000,
        reconnectMaxDelayMs: 60_000,
      },
    };
    const config: SimulatedConfig & { readonly store?: EntityStore } = plan.entities
      ? { store: deferredStore(() => this.entities.store) }
      : {};
    return createSimulation({
      seed: plan.seed,
      nodes: [
        ...this.members.map(({ index, name }) => ({ name, seeds: this.#seedsOf(index), config })),
        ...(plan.secret === null ? [] : [{ ...stranger, seeds: ['n0', 'n1', 'n2'] }]),
      ],
      config: configOf(plan),
      network: { latencyMs: plan.latencyMs },
      ports: (made, defaults) => {
        const member = this.#memberOf(made);
        return member?.ports(defaults, this.executor.listenerFor(member), this.traffic) ?? {};
      },
      onStart: (made) => this.#born(made),
      maxTraceLines: 20_000,
    });
  }

  #seedsOf(index: number): string[] {
    const { seed: number, hasNames, seeds, hasMuteNames } = this.plan;
    if (this.plan.isBalanced) return [`${ANY_NODE}:${PORT}`];
    const prefix = (seed: number) => (number % 3 === 0 ? `n${seed}@` : '');
    const own = (seeds[index] ?? []).map((seed) =>
      hasNames ? `${prefix(seed)}n${seed}:${PORT}` : `n${seed}`,
    );
    // The names that never resolve come first, to test that lookups of the other seeds do not wait
    // for them.
    return hasMuteNames ? [...MUTE_NAMES.map((name) => `${name}:${PORT}`), ...own] : own;
  }

  #born(made: SimulatedNode): void {
    const member = this.#memberOf(made);
    if (!member?.tap || !member.actors) return;
    this.forget(member);
    const watch = this.witness.watch(member, member.tap);
    this.#watches.set(member.index, watch);
    this.#byClock.set(watch.clock, watch);
    this.traffic.born(watch, member.actors);
    this.shards.born(watch, member.actors);
    this.entities.born(watch);
    const { secrets } = this;
    watch.cluster.onStatusChange((status) => {
      if (status === 'running' && this.secrets !== secrets) watch.cluster.setSecrets(this.secrets);
    });
  }

  #memberOf({ name }: SimulatedNode): Member | undefined {
    return this.members.find((member) => member.name === name);
  }
}

/** The store needs the clock of the simulation, so it is made after the options that name it. */
function deferredStore(store: () => SimulatedStore): EntityStore {
  return {
    name: 'memory',
    get simulation() {
      return store().simulation;
    },
    open: (cluster, clock) => store().open(cluster, clock),
    addressOf: (cluster) => store().addressOf(cluster),
    records: (...args) => store().records(...args),
    clustersWith: (kind) => store().clustersWith(kind),
    retentionOf: (cluster, kind) => store().retentionOf(cluster, kind),
    leasesOf: (cluster) => store().leasesOf(cluster),
  };
}

function configOf(plan: Plan): SimulatedConfig {
  return {
    port: PORT,
    heartbeatIntervalMs: plan.intervalMs,
    heartbeatMissThreshold: plan.threshold,
    reconnectBaseDelayMs: plan.reconnectBaseDelayMs,
    reconnectMaxDelayMs: plan.reconnectMaxDelayMs,
    flapDamping: plan.flapDamping,
    phiAccrual: plan.rhythm ?? false,
    limits: plan.limits,
    ...(plan.secret === null ? {} : { clusterSecret: plan.secret }),
  };
}
