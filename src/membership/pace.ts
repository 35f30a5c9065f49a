/**
 * The number of concurrent handshakes of a node, controlled by additive increase and multiplicative
 * decrease, as in TCP (Chiu and Jain, 1989).
 *
 * If all nodes of a busy machine began as many handshakes as they may, each would slow down the
 * others. All would time out, and the work would be lost.
 */
import { FIXED } from '../limits.ts';

export interface Pace {
  /** The number of concurrent dials. It may be fractional. */
  readonly window: number;
  /** How long a dial keeps its slot after the TCP connect, before the next one may begin. */
  readonly turnMs: number;
  /** Whether the last handshake was slow. */
  readonly isSlow: boolean;
}

/**
 * The time that a peer took to answer the first message of a handshake, minus the network's round
 * trips. That answer never waits behind another handshake, so its lag shows the peer's load. The
 * kernel answers a TCP connect immediately, so `tcpMs` measures one round trip.
 */
export function lagMs(tcpMs: number, answerMs: number, roundTrips: number): number {
  return Math.max(0, answerMs - roundTrips * tcpMs);
}

export function fullPace(maxDials: number): Pace {
  return { window: maxDials, turnMs: FIXED.dialTurnMs, isSlow: false };
}

/** Adapts the pace after a handshake with this lag. */
export function paced({ window }: Pace, lag: number, maxDials: number): Pace {
  const isSlow = lag > FIXED.dialTurnMs;
  return {
    window: isSlow ? Math.max(1, window / 2) : Math.min(maxDials, window + 1 / window),
    turnMs: Math.min(FIXED.maxDialTurnMs, Math.max(FIXED.dialTurnMs, 2 * lag)),
    isSlow,
  };
}
