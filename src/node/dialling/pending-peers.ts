/**
 * Nodes known only by gossip that have no chart yet. They are handled in small batches, so that a
 * long list does not block the event loop. Unless this node is joining, it first waits for the
 * other node to dial, which it usually does.
 */
import type { NodeId } from '../../membership/node-id.ts';
import { hearsayDelays } from '../../membership/precedence.ts';
import type { Timer } from '../../ports.ts';
import { Part } from '../charts/part.ts';
import type { HandshakeParts } from '../handshake/handshake-parts.ts';

type Parts = Pick<
  HandshakeParts,
  'clock' | 'config' | 'members' | 'peers' | 'random' | 'sessionLifecycle' | 'sessions'
>;

/** The nodes handled per tick. More charts would only queue for a dial slot. */
const PER_TURN = 8;

/**
 * The stage of a pending node. In `announced`, this node waits for it to dial first. In `due`, that
 * wait is over. `urgent` means that it is dialled without a wait, as while this node is joining.
 */
type Stage = 'announced' | 'due' | 'urgent';

export class PendingPeers extends Part<Parts> {
  readonly #waiting = new Map<NodeId, Stage>();
  /** The timers of the nodes that may still dial first. There is at most one per known node. */
  readonly #expected = new Map<NodeId, Timer>();
  #isPlanned = false;

  add(id: NodeId, isUrgent: boolean): void {
    // A guest dials the nodes that it has a message for.
    if (this.parts.config.isGuest) return;
    if (isUrgent) this.#put(id, 'urgent');
    else if (!this.#waiting.has(id)) this.#put(id, 'announced');
  }

  clear(): void {
    for (const id of [...this.#waiting.keys(), ...this.#expected.keys()]) this.forget(id);
  }

  /** Removes a node that has connected, or is no longer known. */
  forget(id: NodeId): void {
    this.#waiting.delete(id);
    this.parts.clock.clearTimeout(this.#expected.get(id));
    this.#expected.delete(id);
  }

  #put(id: NodeId, stage: Stage): void {
    this.#waiting.set(id, stage);
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    // After a process pause many timers fire in a row. Waiting for the I/O poll batches them.
    if (stage === 'due') this.parts.clock.afterPoll(() => this.#run());
    else this.parts.clock.endOfTurn(() => this.#run());
  }

  #run(): void {
    let left = PER_TURN;
    for (const [id, stage] of this.#waiting) {
      if (left === 0) break;
      left -= 1;
      this.#waiting.delete(id);
      if (stage === 'announced') this.#expect(id);
      else this.#introduce(id, stage === 'urgent');
    }
    this.#isPlanned = this.#waiting.size > 0;
    if (this.#isPlanned) this.parts.clock.afterPoll(() => this.#run());
  }

  #expect(id: NodeId): void {
    if (this.#expected.has(id)) return;
    const { clock, config, members, random } = this.parts;
    const { hearsayDialDelayMs, maxDials } = config.limits;
    const delays = hearsayDelays(members.view.size, maxDials);
    const delayMs = hearsayDialDelayMs * delays * (0.5 + random.float());
    const timer = clock.setTimeout(() => this.#put(id, 'due'), delayMs);
    this.#expected.set(id, timer);
  }

  #introduce(id: NodeId, isUrgent: boolean): void {
    this.forget(id);
    const { members, peers, sessionLifecycle, sessions } = this.parts;
    if (sessionLifecycle.isHungUp(id) || sessionLifecycle.isLeaving || sessions.with(id)) return;
    // The node may have left since this node learned of it. A node that only gossip reports as
    // `down` is still dialled.
    const state = members.view.get(id)?.state;
    if (state === undefined || state === 'left') return;
    peers.ensure(id)?.send({ type: isUrgent ? 'dial' : 'introduced' });
  }
}
