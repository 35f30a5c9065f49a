/**
 * Limits the handshakes of strangers, who have proven nothing yet.
 *
 * In a flood, addresses with many failures lose their slots first, then slow handshakes. A
 * member's address always finds a slot, and a new address unless the flood uses new addresses.
 */
import type { Limits } from '../../limits.ts';
import type { Clock } from '../../ports.ts';

/** The number of remembered networks with a proof. The oldest is forgotten first. */
const MAX_KNOWN = 1_024;

export interface HandshakeSlot {
  readonly host: string;
  readonly since: number;
  /** Called when a new handshake needs the slot. Call `leave` at once. */
  yields: () => void;
}

export class AcceptLimiter {
  readonly #clock: Clock;
  readonly #limits: Limits;
  /** In order of arrival. The limiter may ask the handshakes in `#unproven` to yield. */
  readonly #pending = new Set<HandshakeSlot>();
  readonly #unproven = new Set<HandshakeSlot>();
  readonly #pendingOf = new Map<string, number>();
  /** Failed handshakes by network, the latest last, so forgiven failures are at the front. */
  readonly #failing = new Map<string, { readonly failures: number; readonly at: number }>();
  /** Networks from which a member has proven itself. Further members may share the network. */
  readonly #known = new Set<string>();
  #tokens: number;
  #filledAt: number;
  /** A failed handshake of a stranger costs a second token, which the next refills pay. */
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

  /** The peer has the secret. Its handshake keeps the slot, and its address counts as known. */
  proven(slot: HandshakeSlot): void {
    if (this.#unproven.delete(slot)) this.#trust(slot.host);
  }

  /** Gives the slot back. Without a proof this counts as a failure of the address. */
  leave(slot: HandshakeSlot): void {
    if (!this.#pending.delete(slot)) return;
    if (this.#unproven.delete(slot)) this.#failed(slot.host);
    const left = (this.#pendingOf.get(slot.host) ?? 1) - 1;
    if (left > 0) this.#pendingOf.set(slot.host, left);
    else this.#pendingOf.delete(slot.host);
  }

  /** A member is at this address, either dialled or accepted. */
  met(address: string): void {
    this.#trust(networkOf(address));
  }

  /** Failing addresses leave half of the burst free. New addresses leave a quarter to members. */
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

  /** Takes the slot of the oldest handshake, if it is older than an honest one would be. */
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
    // The quarter for members never pays, and half of the refill is left for new addresses.
    const spare = Math.max(0, this.#tokens + gained - acceptBurst / 4);
    const paid = Math.min(this.#owed, gained / 2, spare);
    this.#owed -= paid;
    this.#tokens = Math.min(acceptBurst, this.#tokens + gained - paid);
    this.#filledAt = now;
  }

  /** The failed handshakes which are not forgiven yet. */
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

/** The first half of an IPv6 address, since one owner can use all 2^64 addresses of a network. */
function networkOf(host: string): string {
  if (!host.includes(':')) return host;
  const [head = '', tail] = host.split('::');
  const groups = head === '' ? [] : head.split(':');
  const missing = tail === undefined ? 0 : 8 - groups.length - tail.split(':').length;
  const filled = [...groups, ...Array(missing).fill('0'), ...(tail ?? '').split(':')];
  return filled.slice(0, 4).join(':');
}
