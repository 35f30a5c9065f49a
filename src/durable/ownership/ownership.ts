/**
 * Decides which node owns which shard of which kind of entity.
 *
 * The store is the judge. Clocks, sessions and messages decide which node should serve a shard,
 * never whether a record is the newest. A node that is wrong about a shard learns this from its
 * next read or write, and reports the answer to `refused`.
 */
import { type Actor, createActor } from 'xstate';
import { chartClock } from '../../node/charts/chart-clock.ts';
import type { Clock, Random } from '../../ports.ts';
import { ByKind } from '../containers/by-kind.ts';
import type { Life, Renewal, StoreSession } from '../store/entity-store.ts';
import { Balancer } from './balancer.ts';
import { Conversation } from './conversation.ts';
import { HandOver } from './hand-over.ts';
import { FIXED_LEASE_MS } from './lease.ts';
import { LifeTable } from './life-table.ts';
import { MissingLinks } from './missing-links.ts';
import { type OwnershipMesh, Peers } from './peers.ts';
import { candidatesFor, isOld } from './ranks.ts';
import { ReachWatch } from './reach-watch.ts';
import { Registration } from './registration.ts';
import { RenewalLoop } from './renewal-loop.ts';
import type { ShardHost, StoreReach } from './shard-host.ts';
import { ShardTable } from './shard-table.ts';
import type { Stall } from './stall-watch.ts';
import { type StandingEvent, standingMachine } from './standing-chart.ts';
import { Strangers } from './strangers.ts';
import { Suspicion } from './suspicion.ts';
import { OWNERSHIP_TIMING, type OwnershipTiming, PATIENCE_SHARE } from './timing.ts';

export interface OwnershipOptions {
  /** The id of this node. */
  readonly node: string;
  /** The caller closes the session after `leave`. */
  readonly store: StoreSession;
  readonly clock: Clock;
  readonly random: Random;
  readonly mesh: OwnershipMesh;
  readonly host: ShardHost;
  /** The number of shards of each kind; the same on all nodes. */
  readonly shards: number;
  readonly timing?: OwnershipTiming;
  /** What all ownerships of this process share: each store and connection pool has its own. */
  readonly siblings?: Set<Life>;
  /** Called once for each living node of the store that this node has not met. */
  readonly unmet?: (node: string) => void;
  /** Called when a node of an earlier release begins to override the lease time of this node. */
  readonly overridden?: (node: string) => void;
  /** Called after the event loop was blocked, with the lease time that applied. */
  readonly stalled?: (stall: Stall, leaseMs: number) => void;
}

export interface ShardOwner {
  /** Null while the shard has no owner, or its owner is unknown. */
  readonly node: string | null;
  /** Counts the owners of the shard. */
  readonly epoch: number;
}

export class Ownership {
  readonly missingLinks: MissingLinks;
  readonly strangers: Strangers;
  readonly #options: OwnershipOptions;
  readonly #timing: OwnershipTiming;
  readonly #lives: LifeTable;
  readonly #shards: ShardTable;
  readonly #peers: Peers;
  readonly #reach: ReachWatch;
  readonly #renewals: RenewalLoop;
  readonly #handOver: HandOver;
  readonly #balancer: Balancer;
  readonly #suspicion: Suspicion;
  readonly #registration: Registration;
  readonly #conversation: Conversation;
  /** The lives of this process, from before the store has them until they are over. */
  readonly #siblings: Set<Life>;
  readonly #standing: Actor<typeof standingMachine>;
  readonly #started: Promise<void>;
  readonly #left: Promise<void>;
  /** By shard: the last epoch of an asker that has led to a look at the map. */
  readonly #lookedFor = new ByKind<number, number>();
  #isFirstLife = true;
  #isOverridden = false;
  #tellStarted = () => {};
  #tellLeft = () => {};

  constructor(options: OwnershipOptions) {
    const { store, clock, host, timing = OWNERSHIP_TIMING, siblings = new Set() } = options;
    this.#options = options;
    this.#siblings = siblings;
    this.#timing = timing;
    this.#lives = new LifeTable(timing);
    this.#shards = new ShardTable(host);
    this.#peers = new Peers(options.mesh, siblings);
    this.missingLinks = new MissingLinks(
      ({ life, name }) =>
        this.#peers.isReachable(life) || (this.#peers.has(name) && name !== options.node),
      (node) => options.unmet?.(node),
    );
    this.strangers = new Strangers(this.#peers);
    this.#reach = new ReachWatch(clock, timing.leaseMs, {
      changed: (reach) => host.reached(reach),
      stalled: (stall) => options.stalled?.(stall, this.#reach.leaseMs),
    });
    this.#renewals = new RenewalLoop(store, clock, timing, {
      renewed: (renewal, sentAtMs) => this.#renewed(renewal, sentAtMs),
      failed: (error) => this.#reach.fail(error),
      isUrgent: () => {
        const { reach } = this;
        return reach.state === 'away' && !reach.isReplaceable;
      },
      rewound: () => {
        host.rewound?.();
        this.#balancer.look();
      },
    });
    const shared = {
      store,
      clock,
      timing,
      host,
      shards: this.#shards,
      lives: this.#lives,
      peers: this.#peers,
    };
    this.#handOver = new HandOver({
      ...shared,
      events: {
        failed: () => this.#balancer.retry(),
        settled: () => this.#checkEmpty(),
        // Others may have given shards away meanwhile, and then the even shares are new ones.
        finished: () => this.#balancer.weigh(),
      },
    });
    this.#balancer = new Balancer({
      ...shared,
      handOver: this.#handOver,
      marked: (kind) => this.#registration.upgraded(kind),
      looked: () => this.#looked(),
    });
    this.#suspicion = new Suspicion({
      ...shared,
      renewals: this.#renewals,
      ended: (life) => {
        this.#peers.say({ type: 'ended', life });
        this.#conversation.ended(life);
      },
    });
    this.#registration = new Registration({
      ...shared,
      node: options.node,
      random: options.random,
      siblings,
      shards: options.shards,
      reach: this.#reach,
    });
    this.#conversation = new Conversation({
      ...shared,
      shardCount: options.shards,
      reach: this.#reach,
      strangers: this.strangers,
      renewals: this.#renewals,
      balancer: this.#balancer,
      suspicion: this.#suspicion,
    });
    this.#started = new Promise((resolve) => {
      this.#tellStarted = resolve;
    });
    this.#left = new Promise((resolve) => {
      this.#tellLeft = resolve;
    });
    this.#standing = this.#createStanding();
  }

  /** The life of this node in the store; null while the node has none. */
  get life(): Life | null {
    return this.#lives.own;
  }

  get reach(): StoreReach {
    return this.#reach.reach;
  }

  /**
   * Joins the nodes of the store, and keeps trying while the store is away. Resolves when the
   * owners of all shards are known, or when this node has left.
   */
  start(): Promise<void> {
    this.#standing.start();
    return this.#started;
  }

  /**
   * Hands all shards over and ends the life of this node. Resolves after `limitMs` at the latest;
   * the other nodes then notice the end of the renewals.
   */
  leave(limitMs: number): Promise<void> {
    this.#standing.start();
    this.#decide({ type: 'leave', limitMs });
    return this.#left;
  }

  /**
   * Registers a kind with the version of its machine, before or after `start`. `patienceMs`: for
   * running promises, when a shard of the kind goes to another node.
   */
  serve(kind: string, version: number, patienceMs = this.#timing.patienceMs): void {
    this.#handOver.wait(patienceMs, kind);
    this.#registration.serve(kind, version);
    void this.#register();
  }

  ownerOf(kind: string, shard: number): ShardOwner {
    const { life = null, epoch = 0 } = this.#shards.get(kind, shard) ?? {};
    return { node: life === null ? null : this.#nameOf(life), epoch };
  }

  /** Who has the kind in this store: nobody, or nodes of which format. */
  formatOf(kind: string): 1 | 2 | null {
    const rows = this.#lives.rows;
    const [life] = candidatesFor(kind, rows);
    const served = rows.find((row) => row.life === life)?.serves.find((each) => each.kind === kind);
    if (served === undefined || served.version === 0) return null;
    return isOld(served.version) ? 1 : 2;
  }

  /** True when this node may serve a request for the shard now. */
  isMine(kind: string, shard: number): boolean {
    const state = this.#shards.get(kind, shard)?.state;
    return state === 'owned' || state === 'preparing';
  }

  /** Waits while the shard is being claimed or handed over, and resolves with `isMine`. */
  async settled(kind: string, shard: number): Promise<boolean> {
    await this.#shards.settled(kind, shard);
    return this.isMine(kind, shard);
  }

  /** Reports that the store answered "not mine" to a read or write of this epoch. */
  refused(kind: string, shard: number, epoch: number): void {
    if (this.#shards.get(kind, shard)?.epoch !== epoch) return;
    this.#shards.doubt(kind, shard);
    this.#balancer.look();
  }

  /**
   * Reports that an asker knows this epoch. A newer epoch than the known one leads to a look at the
   * map.
   */
  outdated(kind: string, shard: number, epoch: number): void {
    if (epoch <= (this.#shards.get(kind, shard)?.epoch ?? 0)) return;
    // After a restore of the store, askers may keep an epoch that the map will not have for long.
    if (this.#lookedFor.get(kind, shard) !== epoch) this.#balancer.look();
    this.#lookedFor.set(kind, shard, epoch);
  }

  /** A session with another node exists. */
  peerUp(node: string): void {
    this.#conversation.peerUp(node);
  }

  /** The session with the node has ended, for any reason. */
  peerGone(node: string, isGuest = false): void {
    this.#conversation.peerGone(node, isGuest);
  }

  /** Takes a message that another node passed to `OwnershipMesh.say`. */
  heard(message: unknown, from: string): void {
    this.#conversation.heard(message, from);
  }

  #createStanding(): Actor<typeof standingMachine> {
    const machine = standingMachine.provide({
      actions: {
        takeLife: () => void this.#takeLife(),
        serve: ({ context }) => this.#serve(context.life),
        handOver: ({ context }) => this.#depart(context.limitMs * PATIENCE_SHARE),
        drop: () => this.#drop(),
        endLife: ({ context }) => void this.#endLife(context.life),
        rest: () => this.#rest(),
      },
    });
    return createActor(machine, { clock: chartClock(this.#options.clock) });
  }

  /** Ignores events that arrive after this node has left. */
  #decide(event: StandingEvent): void {
    if (this.#standing.getSnapshot().status === 'active') this.#standing.send(event);
  }

  async #takeLife(): Promise<void> {
    const isJoining = () => this.#standing.getSnapshot().value === 'joining';
    const life = await this.#registration.create(isJoining);
    if (life !== null) this.#decide({ type: 'joined', life });
  }

  #serve(life: Life | null): void {
    if (life === null) return;
    this.#lives.own = life;
    this.#shards.live(life);
    this.#reach.start();
    this.#renewals.start(life);
    this.#conversation.greet(null);
  }

  #renewed({ isMine, lives }: Renewal, sentAtMs: number): void {
    const { node, clock } = this.#options;
    if (!isMine) {
      this.#reach.confirm(sentAtMs);
      return this.#decide({ type: 'ended' });
    }
    const isChanged = this.#lives.read(lives, clock.now());
    this.#applyLease();
    this.#reach.confirm(sentAtMs);
    this.#suspicion.watch();
    this.missingLinks.read(lives, clock.now());
    this.strangers.read(lives, clock.now());
    this.#conversation.renewed();
    // No other process has this node's address, so a life of an earlier process has ended. Only the
    // first life concludes this: two nodes with the same name by mistake would end each other for
    // ever.
    if (this.#isFirstLife) {
      this.#isFirstLife = false;
      for (const { life, name } of lives) {
        const isEarlier = name === node && !this.#siblings.has(life);
        if (isEarlier) void this.#suspicion.refused(life, sentAtMs);
      }
    }
    if (isChanged) this.#balancer.look();
    void this.#register();
  }

  /** The observer with the least patience decides how long this node keeps its shards. */
  #applyLease(): void {
    const { leaseMs } = this.#timing;
    const older = leaseMs === FIXED_LEASE_MS ? null : this.#lives.withFixedLease;
    this.#reach.leaseMs = older === null ? leaseMs : Math.min(leaseMs, FIXED_LEASE_MS);
    if (older !== null && !this.#isOverridden) this.#options.overridden?.(older);
    this.#isOverridden = older !== null;
  }

  /**
   * Who serves what is known after a renewal, and the next one may be a second away. A greeting
   * makes the others renew: they would give back what this node does not serve any more.
   */
  async #register(): Promise<void> {
    if (!(await this.#registration.update())) return;
    this.#conversation.greet(null);
    await this.#renewals.renew();
  }

  #looked(): void {
    void this.#register();
    this.#tellStarted();
    this.#checkEmpty();
    this.#conversation.greetUnknown();
  }

  #depart(patienceMs: number): void {
    const life = this.#lives.own;
    if (life === null) return;
    this.#lives.leave(life);
    this.#peers.say({ type: 'leaving', life });
    this.#handOver.wait(patienceMs, null);
    this.#balancer.leave();
    this.#checkEmpty();
  }

  /** The chart ignores the event unless this node is leaving. */
  #checkEmpty(): void {
    const isEmpty = this.#shards
      .all()
      .every((shard) => shard.state === 'remote' || this.#handOver.isReleased(shard));
    if (isEmpty) this.#decide({ type: 'emptied' });
  }

  #drop(): void {
    this.#renewals.stop();
    this.#suspicion.stop();
    this.#handOver.clear();
    if (this.#lives.own !== null) this.#siblings.delete(this.#lives.own);
    this.#lives.own = null;
    this.#shards.live(null);
  }

  async #endLife(life: Life | null): Promise<void> {
    if (life !== null) {
      try {
        await this.#options.store.end(life, null);
        this.#peers.say({ type: 'ended', life });
        this.#lives.end(life);
      } catch {
        // The other nodes notice that the beat stands still.
      }
    }
    this.#decide({ type: 'over' });
  }

  #rest(): void {
    this.#drop();
    this.#balancer.stop();
    this.#reach.stop();
    this.#tellStarted();
    this.#tellLeft();
  }

  #nameOf(life: Life): string | null {
    if (life === this.#lives.own) return this.#options.node;
    return this.#lives.get(life)?.name ?? this.#peers.nodeOf(life);
  }
}
