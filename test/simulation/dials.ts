/**
 * Checks a node's connection attempts (dials): it dials only known nodes, limits concurrent dials,
 * and redials a lost peer.
 */
import { FIXED, LISTING } from '../../src/limits.ts';
import type { NodeDownReason } from '../../src/membership/node-info.ts';
import type { ListedNode, SocketAddress } from '../../src/ports.ts';
import { indexOf } from './member.ts';
import type { Scene } from './scene.ts';
import type { TappedLink } from './tapped-link.ts';
import { node, pair, STORE, wayToStore } from './troubles.ts';
import type { Watch, Word } from './watch.ts';

/** Time for a resolver to answer, plus the end of the tick. */
const SLACK_MS = 5;
const WINDOW_MS = 10_000;
/** Time for a TCP connect. A handshake may take as long again. */
const CONNECT_MS = 5_000;
/** Time until a node has read the store again, and dials from the previous read have begun. */
const READING_MS = 5_000;

interface Dialled {
  readonly atMs: number;
  readonly address: string;
  /** The ids of the nodes that may answer at the address, or null if any node may. */
  readonly ids: readonly string[] | null;
}

export class Dials {
  readonly #scene: Scene;
  readonly #dialled = new WeakMap<Watch, Dialled[]>();
  /**
   * The addresses that the application on a node has asked to reach, and until when each may be
   * dialled.
   */
  readonly #asked = new Map<string, number>();
  /** By host: the time of the last read of the store that listed a live node there. */
  readonly #listedAtMs = new Map<string, number>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** Records that the application on node `own` has asked to reach an address. */
  asked(own: number, address: string, untilMs: number): void {
    const key = `${own} ${address}`;
    this.#asked.set(key, Math.max(untilMs, this.#asked.get(key) ?? 0));
  }

  /** Whether the application on node `own` has recently asked to reach that host. */
  isAsked(own: number, host: string): boolean {
    const untilMs = this.#asked.get(`${own} ${host}`);
    return untilMs !== undefined && this.#scene.now() <= untilMs;
  }

  /** A node has read these entries in the store. */
  listed(nodes: readonly ListedNode[]): void {
    for (const { id, ageMs } of nodes) {
      if (ageMs < LISTING.deadMs) this.#listedAtMs.set(hostOf(id), this.#scene.now());
    }
  }

  /**
   * I11: a node resolves only the hosts of peers that it knows or wants. A peer's state machine
   * that outlived its peer would resolve the host forever, without dialling it.
   */
  resolving(watch: Watch, host: string): void {
    const { index } = watch.member;
    if (watch.status !== 'running' || this.#isWanted(index, host)) return;
    const isKnown = watch.cluster.getNodes().some(({ id }) => this.#mayBeAt(id, host));
    if (!isKnown) this.#note(watch, 'I11', `looks ${host} up for nobody`);
  }

  /** I11: a node never dials a peer that is unknown, has left, or was forgotten. */
  dialling(watch: Watch, to: SocketAddress): void {
    const now = this.#scene.now();
    const address = `${to.host}:${to.port}`;
    const { member, status } = watch;
    const isWanted = this.#isWanted(member.index, to.host);
    if (status === 'stopping' || status === 'stopped') {
      this.#note(watch, 'I11', `dials ${address} while it is ${status}`);
    }
    const known = status === 'running' ? this.#known(watch, to) : null;
    if (known?.length === 0 && !isWanted) this.#note(watch, 'I11', `dials ${address} for nobody`);
    for (const id of known ?? []) {
      const isForgotten = this.#scene.forgetting.isForgotten(member.index, id);
      if (isForgotten && !isWanted) this.#note(watch, 'I11', `dials ${id}, which is long dead`);
      const word = watch.word(id, indexOf(id));
      word.redialByMs = null;
      if (word.dialledAtMs !== null) word.dialledAtMs = now;
    }
    const dialled = (this.#dialled.get(watch) ?? []).filter(({ atMs }) => now - atMs < WINDOW_MS);
    this.#dialled.set(watch, dialled);
    dialled.push({ atMs: now, address, ids: isWanted ? null : known });
    const count = dialled.filter((dial) => dial.address === address).length;
    const most = 12 + (4 * WINDOW_MS) / this.#scene.plan.reconnectBaseDelayMs;
    if (count > most) this.#note(watch, 'D10', `dials ${address} ${count} times in 10 s`);
    this.#countOpen(watch, to.host);
  }

  /** I1: the node that answers a dial is the one that was dialled. */
  met(watch: Watch, id: string, link: TappedLink | null): void {
    if (!link?.dialled) return;
    const address = `${link.dialled.host}:${link.dialled.port}`;
    const dials = this.#dialled.get(watch)?.filter((dial) => dial.address === address) ?? [];
    const isRight = dials.length === 0 || dials.some(({ ids }) => ids === null || ids.includes(id));
    if (!isRight) this.#note(watch, 'I1', `met ${id}, whom it did not dial`);
  }

  /**
   * D10: after the loss of a session that was healthy, the first redial comes within
   * `reconnectBaseDelayMs`.
   */
  lost(watch: Watch, word: Word, reason: NodeDownReason): void {
    const { plan } = this.#scene;
    const now = this.#scene.now();
    word.redialByMs = null;
    word.dialledAtMs = null;
    if (reason === 'graceful_shutdown' || !watch.isRunning) return;
    word.dialledAtMs = now;
    if (now - word.upAtMs <= plan.silenceLimitMs + SLACK_MS) return;
    word.redialByMs = now + plan.reconnectBaseDelayMs + SLACK_MS;
  }

  /** Whether a dial that is due has not been made. */
  isLate(watch: Watch, word: Word): boolean {
    const now = this.#scene.now();
    if (word.redialByMs === null || now <= word.redialByMs) return false;
    const sinceMs = word.redialByMs - this.#scene.plan.reconnectBaseDelayMs - 10_000;
    word.redialByMs = null;
    // A missing dial is acceptable if the peer was disconnected on purpose or forgotten, or if the
    // node was frozen or had no free dial slot.
    const { index } = watch.member;
    if (this.#scene.troubles.touched(node(index), sinceMs, now)) return false;
    const hung = this.#scene.troubles.within(pair(index, word.index), 'hung', sinceMs, now);
    if (hung.count > 0) return false;
    return watch.cluster.getNodes().find(({ id }) => id === word.id)?.status === 'disconnected';
  }

  /** D10: a lost peer is redialled for as long as it is known. */
  isGivenUp(watch: Watch, word: Word): boolean {
    const { plan, troubles } = this.#scene;
    const now = this.#scene.now();
    const { dialledAtMs } = word;
    // The longest gap between two dials consists of the dial itself, the wait for a slot, and the
    // backoff. An unanswered dial gives up its slot soon; an answered one may be slow.
    const queueMs = (3 * plan.nodes * FIXED.maxDialTurnMs) / plan.limits.maxDials;
    const mostMs = plan.reconnectMaxDelayMs + 2 * CONNECT_MS + queueMs;
    if (dialledAtMs === null || now <= dialledAtMs + mostMs) return false;
    word.dialledAtMs = null;
    const { index } = watch.member;
    if (troubles.touched(node(index), dialledAtMs - CONNECT_MS, now)) return false;
    // A node does not dial the address that it advertises itself, even if a peer has taken it over.
    const addressOf = (id: string) => id.slice(id.indexOf('@'));
    if (addressOf(word.id) === addressOf(watch.cluster.getLocalNodeId())) return false;
    const hung = troubles.within(pair(index, word.index), 'hung', dialledAtMs - CONNECT_MS, now);
    if (hung.count > 0) return false;
    return watch.cluster.getNodes().find(({ id }) => id === word.id)?.status === 'disconnected';
  }

  /**
   * I9: concurrent dials are limited, apart from the first round of seeds. The limit applies to
   * each of three kinds: dials for API calls, dials to nodes learned from gossip, and retries.
   * Older dials may stay open while the next ones begin, but there is only one for each node.
   */
  #countOpen(watch: Watch, host: string): void {
    const { plan } = this.#scene;
    const isJoining = this.#scene.now() - watch.statusAtMs < 15_000 || watch.status !== 'running';
    const most = 3 * plan.limits.maxDials + (isJoining ? plan.nodes : 0);
    const isAgain = watch.tap.reading?.dialled?.host === host;
    if (isAgain) return;
    const young = watch.tap.openDials(this.#scene.now() - FIXED.connectTurnMs);
    const all = watch.tap.openDials();
    if (young >= most || all >= most + 3 * plan.nodes)
      this.#note(watch, 'I9', `${young + 1} dials at once, ${all + 1} open, the last to ${host}`);
  }

  #known(watch: Watch, { host, port }: SocketAddress): string[] {
    const ids = watch.cluster.getNodes().map(({ id }) => id);
    return ids.filter((id) => id.endsWith(`:${port}`) && this.#mayBeAt(id, host));
  }

  /** Whether the host is in the id of the node, or is a later address of its machine. */
  #mayBeAt(id: string, host: string): boolean {
    const member = this.#scene.members[indexOf(id)];
    return hostOf(id) === host || member?.hasMovedTo(id, host) === true;
  }

  #isWanted(own: number, host: string): boolean {
    return this.#isSeed(own, host) || this.isAsked(own, host) || this.#isListed(own, host);
  }

  /**
   * Whether the store has recently listed a live node on that host. An older listing counts too if
   * a fault may have kept the node from reading the store again.
   */
  #isListed(own: number, host: string): boolean {
    const atMs = this.#listedAtMs.get(host);
    if (atMs === undefined) return false;
    const { troubles, now } = this.#scene;
    const sinceMs = now() - READING_MS;
    const isStale = (whom: string) => troubles.touched(whom, sinceMs, now());
    return atMs >= sinceMs || [STORE, wayToStore(own), node(own)].some(isStale);
  }

  #isSeed(own: number, host: string): boolean {
    const { plan, members } = this.#scene;
    return (plan.seeds[own] ?? []).some((seed) => {
      const member = members[seed];
      // A name may have resolved to a previous address.
      return member?.name === host || member?.addresses.has(host) === true;
    });
  }

  #note(watch: Watch, rule: string, what: string): void {
    this.#scene.note(watch.member, rule, what);
  }
}

function hostOf(id: string): string {
  return id.slice(id.indexOf('@') + 1, id.lastIndexOf(':'));
}
