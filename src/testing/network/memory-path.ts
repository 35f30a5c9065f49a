/**
 * A `Path` is one direction between two simulated machines. It decides whether each packet is
 * delayed, lost, duplicated or reordered.
 */
import type { Random } from '../../ports.ts';
import type { TestClock } from '../clock/clock.ts';

export interface PathConditions {
  /**
   * One-way latency in ms, drawn uniformly from this range for each packet. Default: 0.1 to 2, as
   * in a data centre.
   */
  readonly latencyMs?: { readonly min: number; readonly max: number };
  /** Chance of losing a packet, from 0 to 1. Default 0. */
  readonly loss?: number;
  /** Chance of delivering a packet twice, from 0 to 1. Default 0. */
  readonly duplicate?: number;
  /** Chance of delaying a packet behind later packets, from 0 to 1. Default 0. */
  readonly reorder?: number;
  /** The path's shared bandwidth, more than 0. Excess packets queue. Default: no limit. */
  readonly bytesPerSecond?: number;
}

const LATENCY_MS = { min: 0.1, max: 2 };

/** A reordered packet is delayed by at most this time plus twice the highest latency. */
const REORDER_MS = 10;

/** Headers of Ethernet, IP and TCP. */
const HEADER_BYTES = 66;

/** The state of the machine at one end. */
export interface PathEnd {
  readonly address: string;
  readonly isPowered: boolean;
}

interface Packet {
  readonly bytes: number;
  readonly arrive: () => void;
  readonly lose: () => void;
}

export class Path {
  readonly from: PathEnd;
  readonly to: PathEnd;
  readonly random: Random;
  readonly #clock: TestClock;
  #conditions: PathConditions = {};
  #isFaultless = true;
  #isCut = false;
  #isStalled = false;
  /**
   * Increases each time all packets in flight are dropped. A packet that was sent in an earlier
   * epoch is lost.
   */
  #epoch = 0;
  #freeAtMs = 0;
  #waiting: Packet[] = [];

  constructor(from: PathEnd, to: PathEnd, clock: TestClock, random: Random) {
    this.from = from;
    this.to = to;
    this.#clock = clock;
    this.random = random;
  }

  /**
   * False during a cut, or if the machine at either end has no power. An open path may still lose
   * packets.
   */
  get isOpen(): boolean {
    return !this.#isCut && this.from.isPowered && this.to.isPowered;
  }

  /**
   * True if the path has no faults. All data then arrives in order, so individual packets need not
   * be simulated.
   */
  get isSmooth(): boolean {
    return this.#isFaultless && this.isOpen && !this.#isStalled;
  }

  get isStalled(): boolean {
    return this.#isStalled;
  }

  get latency(): NonNullable<PathConditions['latencyMs']> {
    return this.#conditions.latencyMs ?? LATENCY_MS;
  }

  latencyMs(): number {
    const { min, max } = this.latency;
    return min + this.random.float() * (max - min);
  }

  /** Schedules work of the simulated kernel, which runs even while a process is frozen. */
  later(run: () => void, delayMs: number): void {
    this.#clock.schedule(run, delayMs, 'io', null);
  }

  /** Sends a packet. Calls `arrive` later, possibly twice, or `lose`, possibly at once. */
  carry(bytes: number, arrive: () => void, lose: () => void): void {
    const { loss = 0 } = this.#conditions;
    if (!this.isOpen || (loss > 0 && this.random.float() < loss)) return lose();
    const packet = { bytes, arrive, lose };
    if (this.#isStalled) this.#waiting.push(packet);
    else this.#send(packet);
  }

  /** Adds a packet to the stalled packets, as if sent before the stall. */
  hold(bytes: number, arrive: () => void, lose: () => void): void {
    this.#waiting.push({ bytes, arrive, lose });
  }

  setConditions(conditions: PathConditions): void {
    const { loss = 0, duplicate = 0, reorder = 0, bytesPerSecond = 0 } = conditions;
    this.#conditions = conditions;
    this.#isFaultless = loss + duplicate + reorder + bytesPerSecond === 0;
    this.#freeAtMs = 0;
  }

  setCut(isCut: boolean): void {
    this.#isCut = isCut;
    if (isCut) this.drop();
  }

  setStalled(isStalled: boolean): void {
    this.#isStalled = isStalled;
    if (!isStalled) for (const packet of this.#waiting.splice(0)) this.#send(packet);
  }

  /** Drops all packets in flight. */
  drop(): void {
    this.#epoch += 1;
    for (const { lose } of this.#waiting.splice(0)) lose();
  }

  #send(packet: Packet): void {
    const { duplicate = 0 } = this.#conditions;
    this.#travel(packet);
    if (duplicate > 0 && this.random.float() < duplicate)
      this.#travel({ ...packet, lose: () => {} });
  }

  #travel({ bytes, arrive, lose }: Packet): void {
    const epoch = this.#epoch;
    const land = () => (epoch === this.#epoch ? arrive() : lose());
    this.later(land, this.#queueMs(bytes) + this.latencyMs() + this.#reorderMs());
  }

  #queueMs(bytes: number): number {
    const { bytesPerSecond = 0 } = this.#conditions;
    if (bytesPerSecond <= 0) return 0;
    const nowMs = this.#clock.now();
    const sendMs = ((bytes + HEADER_BYTES) / bytesPerSecond) * 1_000;
    this.#freeAtMs = Math.max(nowMs, this.#freeAtMs) + sendMs;
    return this.#freeAtMs - nowMs;
  }

  #reorderMs(): number {
    const { reorder = 0 } = this.#conditions;
    if (reorder <= 0 || this.random.float() >= reorder) return 0;
    return this.random.float() * (REORDER_MS + 2 * this.latency.max);
  }
}
