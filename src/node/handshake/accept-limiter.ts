/**
 * Limits inbound handshakes, whose peers are not authenticated yet, with a token bucket and slots.
 *
 * In a flood, addresses with many failures lose their slots first, then slow handshakes. A member's
 * address always finds a slot. So does a new address, unless the flood uses new addresses too.
 */
import type { Limits } from '../../limits.ts';
import type { Clock } from '../../ports.ts';

/** The most networks remembered as authenticated. The oldest is forgotten first. */
const MAX_KNOWN = 1_024;

export interface HandshakeSlot {
  readonly host: string;
  readonly since: number;
  /** Called to evict this handshake when a new one needs its slot. It must call `leave` at once. */
  yields: () => void;
}

export class AcceptLimiter {
  readonly #clock: Clock;
  readonly #limits: Limits;
  /** The pending handshakes, in order of arrival. Those also in `#unproven` may be evicted. */
  readonly #pending = new Set<HandshakeSlot>();
  readonly #unproven = new Set<HandshakeSlot>();
  readonly #pendingOf = new Map<string, number>();
  /** Failed handshakes by network. The latest come last, so expired entries are at the front. */
  readonly #failing = new Map<string, { readonly failures: number; readonly at: number }>();
  /** The networks from which a member has authenticated. Other members may share them. */
  readonly #known = new Set<string>();
  #tokens: number;
  #filledAt: number;
  /**
   * Token debt: a failed handshake from an unknown network costs a second token, paid on refill.
   */
  #owed = 0;

  constructor(clock: Clock, limits: Limits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#tokens = limits.acceptBurst;
    this.#filledAt = clock.now();
  }

  /** Returns null if the link must be reset. */
  admit(address: string): HandshakeSlot | null {
    const host = networkOf(address);
    this.#refill();
    const failures = this.#failures(host);
    if (this.#tokens < this.#reserved(host, failures) + 1 || !this.#hasRoom(host, failures))
      return null;
    this.#tokens -= 1;
    const slot = { host, since: this.#clock.now(), yields: () => {} };
    this.#pending.add(slot);
    this.#unproven.add(slot);
    this.#pendingOf.set(host, (this.#pendingOf.get(host) ?? 0) + 1);
    return slot;
  }

  /**
   * Records that the peer has authenticated. It can no longer be evicted, and its network is known.
   */
  proven(slot: HandshakeSlot): void {
    if (this.#unproven.delete(slot)) this.#trust(slot.host);
  }

  /**
   * Releases the slot. If the peer has not authenticated, that counts as a failure of its address.
   */
  leave(slot: HandshakeSlot): void {
    if (!this.#pending.delete(slot)) return;
    if (this.#unproven.delete(slot)) this.#failed(slot.host);
    const left = (this.#pendingOf.get(slot.host) ?? 1) - 1;
    if (left > 0) this.#pendingOf.set(slot.host, left);
    else this.#pendingOf.delete(slot.host);
  }

  /** Trusts the address of a peer with which a session was opened, in either direction. */
  met(address: string): void {
    this.#trust(networkOf(address));
  }

  /**
   * The number of tokens that an address must leave in the bucket for others: half of the burst if
   * it has recent failures, a quarter if it is unknown, and none if a member has authenticated from
   * it.
   */
  #reserved(host: string, failures: number): number {
    const { acceptBurst } = this.#limits;
    if (failures > 0) return acceptBurst / 2;
    return this.#known.has(host) ? 0 : acceptBurst / 4;
  }

  #hasRoom(host: string, failures: number): boolean {
    const { maxPendingHandshakes, maxPendingPerAddress, maxFailuresPerAddress } = this.#limits;
    const here = this.#pendingOf.get(host) ?? 0;
    const isBarred = failures > 0 && !this.#known.has(host);
    if (isBarred && here + failures + 1 > maxFailuresPerAddress) return false;
    if (here >= maxPendingPerAddress && !this.#makeRoom((at) => at === host)) return false;
    return this.#pending.size < maxPendingHandshakes || this.#makeRoom(() => true);
  }

  /** Evicts the oldest matching handshake, if it has taken longer than an honest one would. */
  #makeRoom(fits: (host: string) => boolean): boolean {
    const latest = this.#clock.now() - this.#limits.yieldAfterMs;
    for (const pending of this.#unproven) {
      if (pending.since > latest) return false;
      if (!fits(pending.host)) continue;
      pending.yields();
      return !this.#pending.has(pending);
    }
    return false;
  }

  #refill(): void {
    const now = this.#clock.now();
    const gained = ((now - this.#filledAt) / 1_000) * this.#limits.acceptsPerSecond;
    const { acceptBurst } = this.#limits;
    // Never pay the debt from the quarter of the tokens that is reserved for members. Also pay with
    // at most half of the refill, so that new addresses get the rest.
    const spare = Math.max(0, this.#tokens + gained - acceptBurst / 4);
    const paid = Math.min(this.#owed, gained / 2, spare);
    this.#owed -= paid;
    this.#tokens = Math.min(acceptBurst, this.#tokens + gained - paid);
    this.#filledAt = now;
  }

  /** The failure count of a network, which decays over time. */
  #failures(network: string): number {
    const { failures, at } = this.#failing.get(network) ?? { failures: 0, at: 0 };
    const seconds = (this.#clock.now() - at) / 1_000;
    return Math.max(0, failures - seconds * this.#limits.failuresForgivenPerSecond);
  }

  #failed(network: string): void {
    if (!this.#known.has(network)) this.#owed += 1;
    const failures = Math.min(this.#limits.maxFailuresPerAddress, this.#failures(network) + 1);
    this.#failing.delete(network);
    this.#failing.set(network, { failures, at: this.#clock.now() });
    for (const forgiven of this.#failing.keys()) {
      if (this.#failures(forgiven) > 0) return;
      this.#failing.delete(forgiven);
    }
  }

  #trust(network: string): void {
    this.#failing.delete(network);
    this.#known.delete(network);
    this.#known.add(network);
    const [oldest] = this.#known;
    if (this.#known.size > MAX_KNOWN && oldest !== undefined) this.#known.delete(oldest);
  }
}

/**
 * The key for rate limits: an IPv4 address, or the /64 prefix of an IPv6 address, since one owner
 * usually controls a whole /64.
 */
function networkOf(host: string): string {
  if (!host.includes(':')) return host;
  const [head = '', tail] = host.split('::');
  const groups = head === '' ? [] : head.split(':');
  const missing = tail === undefined ? 0 : 8 - groups.length - tail.split(':').length;
  const filled = [...groups, ...Array(missing).fill('0'), ...(tail ?? '').split(':')];
  return filled.slice(0, 4).join(':');
}
