/**
 * The first moments of a run, in which a cluster that this node does not know may be about to dial
 * it, as after the restart of the only seed.
 */
import { MOVES } from '../../limits/moves.ts';
import { isLoopback } from '../../membership/address.ts';
import { sweepTickMs } from '../../membership/liveness.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { Part } from '../charts/part.ts';
import type { DialParts } from './dialling.ts';

type Parts = Pick<DialParts, 'admission' | 'clock' | 'config' | 'members' | 'peers'>;

export class Newcomer extends Part<Parts> {
  #sweptAt = this.parts.clock.now();
  #listenedMs = 0;

  /**
   * True until this node has listened for `MOVES.holdMs`, and then while handshakes are under way,
   * which take that long on slow links. The timeout of one handshake bounds this extension, so that
   * strangers cannot prolong it by connecting.
   */
  get isNew(): boolean {
    const { admission, clock, config } = this.parts;
    // A node with a store finds the others there. One on loopback without a secret is a test's.
    if (config.store !== null) return false;
    if (config.secrets.length === 0 && isLoopback(config.host)) return false;
    const overMs = this.#listenedUntil(clock.now()) - MOVES.holdMs;
    const handshakes = admission.acceptances.size + admission.dials.size;
    return overMs < (handshakes > 0 ? config.limits.handshakeTimeoutMs : 0);
  }

  /** Whether peers have named a live node that this one has neither met nor failed to reach. */
  get isJoining(): boolean {
    const { members, peers } = this.parts;
    const hasFailed = (id: NodeId) => Boolean(peers.get(id)?.getSnapshot().context.lastFailure);
    return members.view
      .entries()
      .some(({ id, state }) => state === 'alive' && members.isNeverMet(id) && !hasFailed(id));
  }

  sweep(now: number): void {
    this.#listenedMs = this.#listenedUntil(now);
    this.#sweptAt = now;
  }

  /** A pause of this process does not count, because no node could connect during it. */
  #listenedUntil(now: number): number {
    const tickMs = sweepTickMs(this.parts.config.heartbeatIntervalMs);
    return this.#listenedMs + Math.min(now - this.#sweptAt, 2 * tickMs);
  }
}
