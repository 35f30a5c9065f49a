/**
 * Discovers the other nodes through a store, during one run of this node.
 *
 * Each second a node renews its entry, and then reads all entries. In this order, of two nodes that
 * start at the same moment, at least one sees the other. A guest only reads, and only while it has
 * no link. An entry authenticates nothing: it only leads to a dial, and never closes a link.
 */
import type { StoreMembership } from '../../actors/node-state.ts';
import { ClusterError, ConnectError, type ConnectReason, mostInformative } from '../../errors.ts';
import { LISTING } from '../../limits.ts';
import { storeAddressOf } from '../../membership/address.ts';
import { NodeId } from '../../membership/node-id.ts';
import {
  foundingOf,
  type MembershipStatus,
  rankedFounding,
  SplitBrainResolver,
} from '../../membership/split-brain.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type { RunningNode } from '../../node/node.ts';
import type { Clock, ClusterStore, ListedNode, NodeList, Timer } from '../../ports.ts';
import { errorLine } from '../../redaction/error-redactor.ts';
import { type ResolvedConfig, requiresAuth } from '../config/config.ts';
import { AddressEntry, addressesIn } from './address-entry.ts';
import { apartText } from './apart-text.ts';
import { type Listed, ListedDials } from './listed-dials.ts';
import type { StoreLinks } from './store-links.ts';

/** Dial failures that are probably transient, and so do not count as a refusal. */
const TRANSIENT_FAILURES: ReadonlySet<ConnectReason> = new Set([
  'busy',
  'leaving',
  'stale',
  'timeout',
]);

type Seniority = Pick<ListedNode, 'founded' | 'since'>;

export interface ListingOwner {
  /** The links through the store, which share the list's connection. Null if they are off. */
  readonly links: StoreLinks | null;
  /** All listed nodes were tried, so `start` need not wait any longer. */
  settled(): void;
  /** The membership status of this node has changed. */
  changed(): void;
  /** The store has failed with a permanent error before the first read, so `start` must fail. */
  refused(error: unknown): void;
  warn(warnings: readonly Warning[]): void;
  servesKinds(): boolean;
  /** An IPv6 address of this machine that other machines may reach. */
  ipv6Host(): string | undefined;
}

export class Listing implements StoreMembership {
  readonly #store: ClusterStore;
  readonly #config: ResolvedConfig;
  readonly #clock: Clock;
  readonly #owner: ListingOwner;
  readonly #splitBrain: SplitBrainResolver;
  #list: NodeList | null = null;
  #running: { readonly node: RunningNode; readonly dials: ListedDials } | null = null;
  /** The entries of other nodes at the last read, newest first. Null before the first read. */
  #others: readonly Listed[] | null = null;
  /** When this node and its cluster started. Kept in memory, since the store may lose the entry. */
  #seniority: Seniority | null = null;
  readonly #addressEntries: AddressEntry[] = [];
  /**
   * Each entry's time of last renewal (`seen`) at the first read. A different value later shows
   * that its node is alive.
   */
  #firstSeen: ReadonlyMap<string, number> | null = null;
  #hasSettled = false;
  #isolationError: Error | null = null;
  /** The current store outage, or null. */
  #outage: { readonly sinceMs: number; isReported: boolean } | null = null;
  /** The running `open` or poll, which `close` waits for. Never rejects. */
  #work: Promise<unknown> = Promise.resolve();
  #timer: Timer = null;
  #closing: Promise<void> | null = null;

  constructor(store: ClusterStore, config: ResolvedConfig, clock: Clock, owner: ListingOwner) {
    this.#store = store;
    this.#config = config;
    this.#clock = clock;
    this.#owner = owner;
    // The grace period includes one heartbeat interval, because the two ends of a link may notice
    // its loss up to that far apart.
    this.#splitBrain = new SplitBrainResolver(config.heartbeatIntervalMs + LISTING.graceMs);
  }

  /** Opens the store, and reads the list once as a check. Rejects with the error of the store. */
  open(): Promise<void> {
    const { clusterName, isGuest } = this.#config;
    const open = async () => {
      // A guest runs no entities, so it needs no environment.
      const environment = this.#config.environment ?? (isGuest ? undefined : null);
      const options = { mustExist: isGuest, environment };
      this.#list = await this.#store.open(clusterName, this.#clock, options);
      await this.#list.nodes();
      await this.#owner.links?.open(this.#list);
    };
    const opened = open();
    this.#work = opened.catch(() => {});
    return opened;
  }

  /** Starts polling, once the node has bound its port. Only the first call has an effect. */
  begin(node: RunningNode): void {
    if (this.#running || this.#closing || !this.#list) return;
    this.#running = { node, dials: new ListedDials(node, () => this.#evaluate()) };
    const { uid } = node.nodes.self;
    const { links } = this.#owner;
    const ipv6 = this.#ipv6EntryOf(node);
    if (ipv6) this.#addressEntries.push(ipv6);
    if (links && !this.#config.isGuest) {
      this.#addressEntries.push(new AddressEntry(uid, 'store', storeAddressOf(uid)));
    }
    links?.begin(uid);
    this.#work = this.#poll(node, this.#list);
  }

  /** An entry for the node's IPv6 address, if it listens on one that is not in its id. */
  #ipv6EntryOf({ nodes }: RunningNode): AddressEntry | null {
    const { host, advertiseHost, advertisePort, isGuest } = this.#config;
    if (isGuest || host !== '::' || (advertiseHost ?? advertisePort) !== undefined) return null;
    const { id, uid } = nodes.self;
    const [own, ipv6] = [NodeId.components(id), this.#owner.ipv6Host()];
    if (ipv6 === undefined || ipv6 === own.host) return null;
    return new AddressEntry(uid, 'ipv6', { host: ipv6, port: own.port });
  }

  get isVacant(): boolean {
    const isAlone = this.#config.isGuest && this.#running?.node.sessions.ofNodes.length === 0;
    return isAlone && this.#others?.every((other) => this.#seemsDead(other)) === true;
  }

  async hasKinds(): Promise<boolean> {
    const shards = (await this.#list?.shards().catch(() => [])) ?? [];
    return shards.length > 0;
  }

  #hasRenewed({ uid, seen }: Listed): boolean {
    return seen !== this.#firstSeen?.get(uid);
  }

  #seemsDead(other: Listed): boolean {
    return other.ageMs >= (this.#hasRenewed(other) ? LISTING.deadMs : LISTING.freshMs);
  }

  get status(): MembershipStatus {
    return this.#config.isGuest ? 'member' : this.#splitBrain.status;
  }

  get problem(): Error | null {
    return this.#config.isGuest ? this.#guestConnectError() : this.#isolationError;
  }

  /** Removes the entry, and closes the store. Waits for `limitMs` at most; never rejects. */
  close(limitMs = this.#config.partingMs): Promise<void> {
    this.#closing ??= new Promise((resolve) => {
      this.#clock.clearTimeout(this.#timer);
      this.#running?.dials.setTargets([]);
      const timer = this.#clock.setTimeout(resolve, limitMs);
      void this.#leave().then(() => {
        this.#clock.clearTimeout(timer);
        resolve();
      });
    });
    return this.#closing;
  }

  async #leave(): Promise<void> {
    await this.#work;
    const uid = this.#config.isGuest ? undefined : this.#running?.node.nodes.self.uid;
    // Ignore a failure: a leftover entry expires in a few seconds, like that of a killed node.
    if (uid !== undefined) await this.#list?.delist(uid).catch(() => {});
    for (const entry of this.#addressEntries) {
      if (this.#list) await entry.remove(this.#list).catch(() => {});
    }
    await this.#owner.links?.close();
    await this.#list?.close().catch(() => {});
  }

  async #poll(node: RunningNode, list: NodeList): Promise<void> {
    const { isGuest } = this.#config;
    const beganAtMs = this.#clock.now();
    try {
      for (const entry of this.#addressEntries) await entry.renew(list);
      if (!isGuest) await list.enlist(this.#entryOf(node));
      if (!isGuest || node.sessions.ofNodes.length === 0) this.#applyRead(node, await list.nodes());
      if (this.#outage && this.#owner.links) this.#retryLinks();
      this.#outage = null;
    } catch (error) {
      if (!this.#closing) this.#failed(error);
    }
    this.#evaluate();
    if (this.#closing) return;
    const isJoining = !this.#hasSettled && this.#outage === null;
    const everyMs = isJoining ? LISTING.joiningMs : LISTING.renewMs;
    this.#timer = this.#clock.setTimeout(
      () => {
        this.#work = this.#poll(node, list);
      },
      Math.max(LISTING.joiningMs, beganAtMs + everyMs - this.#clock.now()),
    );
  }

  /**
   * Resets the dials and the grace period after a store outage. Dials through the store have failed
   * because of the outage, which says nothing about the peers.
   */
  #retryLinks(): void {
    this.#running?.dials.setTargets([]);
    this.#splitBrain.restartGrace();
  }

  #entryOf({ nodes, sessions }: RunningNode) {
    const { id, uid } = nodes.self;
    const { since = null, founded = null } = this.#seniority ? this.#ranked(this.#seniority) : {};
    const { yields } = this.#splitBrain;
    return { id, uid, since, founded, links: sessions.ofNodes.length, yields };
  }

  #ranked({ since, founded }: Seniority): Seniority {
    return { since, founded: rankedFounding(founded, this.#owner.servesKinds()) };
  }

  #applyRead({ nodes }: RunningNode, listed: readonly ListedNode[]): void {
    const { uid } = nodes.self;
    this.#seniority ??= listed.find((each) => each.uid === uid) ?? null;
    this.#firstSeen ??= new Map(listed.map((each) => [each.uid, each.seen]));
    for (const entry of this.#addressEntries) entry.read(listed);
    const addressOf = addressesIn(listed);
    this.#others = listed.flatMap((each) => {
      const id = NodeId.tryParse(each.id);
      return id && each.uid !== uid ? [{ ...each, id, ipv6: addressOf(each.uid, 'ipv6') }] : [];
    });
    this.#owner.links?.listed(
      new Map(this.#others.map((each) => [each.uid, addressOf(each.uid, 'store') !== null])),
    );
    this.#splitBrain.read(this.#clock.now());
  }

  #failed(error: unknown): void {
    const isTransient = ClusterError.is(error) && error.retryable;
    if (this.#others === null && !isTransient) this.#owner.refused(error);
    const nowMs = this.#clock.now();
    this.#outage ??= { sinceMs: nowMs, isReported: false };
    if (this.#outage.isReported || nowMs - this.#outage.sinceMs < LISTING.outageMs) return;
    this.#outage.isReported = true;
    const message =
      `the list of nodes in the ${this.#store.name} store cannot be read or updated: ${errorLine(error)}. Connected nodes ` +
      'stay connected, but new nodes may not find each other before the store works again';
    this.#owner.warn([{ code: 'CHARTMESH_NOT_LISTED', message }]);
  }

  /** Updates dials and status. Also runs in a store outage, since a restored link still counts. */
  #evaluate(): void {
    if (this.#closing || !this.#running || !this.#others) return;
    const { node, dials } = this.#running;
    const isSettled = this.#config.isGuest
      ? this.#evaluateAsGuest(node, dials)
      : this.#evaluateAsNode(node, dials, this.#others);
    if (!isSettled || this.#hasSettled || this.#closing) return;
    this.#hasSettled = true;
    this.#owner.settled();
  }

  #evaluateAsGuest({ sessions }: RunningNode, dials: ListedDials): boolean {
    if (sessions.ofNodes.some(({ hasGreeted }) => hasGreeted)) {
      dials.setTargets([]);
      return true;
    }
    const targets = this.#guestTargets();
    dials.setTargets(targets, LISTING.guestDials);
    // The entry of a killed node is fresh for a few seconds. Only a renewal shows that a node runs.
    const isKnown = (other: Listed) => this.#hasRenewed(other) || this.#seemsDead(other);
    return targets.every((target) => dials.failureOf(target) !== null && isKnown(target));
  }

  /**
   * The nodes that a guest dials: members that are not isolated or, if all of those are gone, any
   * node with a recent entry. That includes a frozen node, whose entry is no longer renewed.
   */
  #guestTargets(): readonly Listed[] {
    const recent = (this.#others ?? []).filter(({ ageMs }) => ageMs < LISTING.guestsMs);
    const members = recent.filter(({ ageMs, yields }) => ageMs < LISTING.deadMs && !yields);
    // Fall back to `recent`, because the replacement of a crashed node briefly marks itself as
    // isolated (`yields`) while the crashed node's entry still looks alive.
    const isGone = (other: Listed) =>
      this.#seemsDead(other) && this.#running?.dials.failureOf(other);
    return members.every(isGone) ? recent : members;
  }

  #guestConnectError(): ConnectError {
    const targets = this.isVacant ? [] : this.#guestTargets();
    const failures = targets.map((target) => this.#running?.dials.failureOf(target));
    const reason =
      mostInformative(failures.flatMap((failure) => failure?.reason ?? [])) ?? 'timeout';
    const at = Math.max(
      0,
      failures.findIndex((failure) => failure?.reason === reason),
    );
    if (targets[at]) return new ConnectError(targets[at].id, reason, failures[at]?.detail);
    const cluster = JSON.stringify(this.#config.clusterName);
    const detail = `it lists no running node of the cluster ${cluster}; only nodes with the option \`store\` are listed`;
    return new ConnectError(`the nodes of the ${this.#store.name} store`, 'refused', detail);
  }

  #evaluateAsNode(node: RunningNode, dials: ListedDials, others: readonly Listed[]): boolean {
    if (!this.#seniority) return false;
    const { nodes, sessions } = node;
    const hasLink = ({ id, uid }: Listed) => {
      const session = sessions.with(id);
      return session?.peerUid === uid && session.hasGreeted;
    };
    const unlinked = others.filter((other) => !hasLink(other));
    dials.setTargets(unlinked.filter(({ ageMs }) => ageMs < LISTING.deadMs));
    // Adopt the earliest founding time among the linked nodes, so that a cluster keeps its age
    // while its nodes are replaced one by one.
    const ages = [this.#seniority, ...others.filter(hasLink)].map(foundingOf);
    this.#seniority = { since: this.#seniority.since, founded: Math.min(...ages) };
    const self = {
      ...this.#ranked(this.#seniority),
      uid: nodes.self.uid,
      links: sessions.ofNodes.length,
    };
    const refuses = (other: ListedNode) =>
      !TRANSIENT_FAILURES.has(dials.failureOf(other)?.reason ?? 'busy');
    const before = this.#splitBrain.status;
    this.#splitBrain.judge({ self, unlinked, refuses }, this.#clock.now());
    const { status, outrankingNodes } = this.#splitBrain;
    const outranking = unlinked.find((other) => outrankingNodes.includes(other));
    this.#isolationError = null;
    if (status === 'apart' && outranking) {
      const link = {
        store: this.#store,
        requiresAuth: requiresAuth(this.#config),
        hasStoreLinks: this.#owner.links !== null,
        self: nodes.self.id,
        other: outranking.id,
      };
      const failure = dials.failureOf(outranking);
      this.#isolationError = new Error(
        apartText({ ...link, more: outrankingNodes.length - 1, failure }),
      );
    }
    if (status !== before) this.#owner.changed();
    if (status !== before && this.#isolationError) {
      this.#owner.warn([{ code: 'CHARTMESH_APART', message: this.#isolationError.message }]);
    }
    const isTried = (other: Listed) => other.ageMs >= LISTING.freshMs || dials.failureOf(other);
    return status === 'apart' || (status === 'member' && unlinked.every(isTried));
  }
}
