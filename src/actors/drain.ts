/**
 * The orderly stop of this node's actors. The phases `finishAsks` and `terminate` share one time
 * limit. Entities are handed over between them, because their steps may call local actors.
 */
import type { DataPlaneHost } from '../node/session/data-plane.ts';
import type { Timer } from '../ports.ts';
import { SERVICE } from '../wire/data.ts';
import type { Association } from './association/association.ts';
import {
  NodePart,
  type PartHost,
  type SendHandlers,
  type ServicePart,
} from './association/service.ts';
import type { Directory } from './names/directory.ts';
import type { Terminations } from './running/terminations.ts';

/** A stop polls, so that asks pay nothing for being awaited. */
const POLL_MS = 5;
/** The share of the limit for asks if there is a `terminate`, which a stuck ask would starve. */
const ASKS_SHARE = 0.75;

export interface DrainHost extends Pick<PartHost, 'ports' | 'retryQueue'> {
  readonly host: Pick<DataPlaneHost, 'warn'>;
  readonly directory: Directory;
  readonly hasActors: boolean;
  readonly loopback: Association;
  readonly terminations: Terminations;
  isLinked(association: Association): boolean;
}

/** Returns whether an ask still awaits its reply. */
type OpenAsk = () => boolean;

export class Drain extends NodePart<DrainHost> implements ServicePart {
  readonly #associations = new Set<Association>();
  /** `draining`: asks of other nodes are refused. `closed`: no asks are sent, either. */
  #phase: 'serving' | 'draining' | 'closed' = 'serving';
  /** The time limit that `finishAsks` has left for `terminate`. */
  #leftMs = 0;
  /** Whether `finishAsks` has timed out. */
  #isLate = false;

  readonly sends = {
    stopping: ([lastAsk], from) => {
      if (typeof lastAsk === 'number') from.peerStopping(lastAsk);
    },
  } satisfies SendHandlers;

  met(association: Association): void {
    this.#associations.add(association);
    if (this.#phase !== 'serving') this.#refuse(association);
  }

  lost(association: Association): void {
    this.#associations.delete(association);
  }

  /** Leaves all groups, and refuses the asks of other nodes from now on. */
  begin(): void {
    if (this.#phase !== 'serving') return;
    this.#phase = 'draining';
    this.node.directory.leaveGroups();
    for (const association of this.#associations) this.#refuse(association);
  }

  /** Whether there is no ask and no `terminate` to wait for. */
  get isIdle(): boolean {
    return this.node.terminations.size === 0 && this.#openAsks().length === 0;
  }

  /** Waits for the asks that are open now, in both directions. The result cancels the wait. */
  finishAsks(limitMs: number, done: () => void): () => void {
    const { loopback, ports, terminations } = this.node;
    const deadline = ports.clock.now() + limitMs;
    const asks = this.#openAsks();
    const hasServers = terminations.size > 0;
    // A message that was sent before the stop must reach its server before `terminate` runs.
    let isDelivered = !hasServers || loopback.outbox?.isEmpty !== false;
    const isDone = () => {
      while (asks.at(-1)?.() === false) asks.pop();
      const wasDelivered = isDelivered;
      isDelivered = true;
      return asks.length === 0 && wasDelivered;
    };
    return this.#wait(isDone, hasServers ? limitMs * ASKS_SHARE : limitMs, () => {
      this.#isLate = asks.length > 0;
      this.#leftMs = Math.max(0, deadline - ports.clock.now());
      done();
    });
  }

  /**
   * Runs and awaits every `terminate`, and then the asks that this node has sent since the stop
   * began. Reports what is cut off. The result cancels the wait.
   */
  terminate(done: () => void): () => void {
    const { terminations } = this.node;
    const failedAsks = terminations.shutDownAll(this.#isLate);
    const isDone = () => {
      if (terminations.size > 0) return false;
      this.close();
      return this.#openAsks().length === 0;
    };
    return this.#wait(isDone, this.#leftMs, () => {
      this.#warnOfCutOff(failedAsks + this.#openAsks().length);
      done();
    });
  }

  /** Fails new asks of this node as not delivered, since their replies would follow the goodbye. */
  close(): void {
    this.#phase = 'closed';
    for (const association of this.#associations) association.stopAsking();
  }

  #refuse(association: Association): void {
    const { hasActors, loopback, retryQueue } = this.node;
    if (this.#phase === 'closed') association.stopAsking();
    if (association === loopback) return;
    const lastAsk = association.refuseAsks();
    // The association of a guest without a link would dial for the message.
    if (hasActors && this.node.isLinked(association))
      retryQueue.sendToService(association, ['stopping', lastAsk]);
  }

  /** The asks to and from actors. Those to the service belong to chartmesh itself. */
  #openAsks(): OpenAsk[] {
    return [...this.#associations].flatMap((association) => {
      const { incomingAsks, pending } = association;
      const sent = pending.all(({ target }) => target !== SERVICE);
      // An ask of this node to itself is already among the sent ones.
      const received = association === this.node.loopback ? [] : [...incomingAsks.open.values()];
      return [
        ...sent.map((ask) => () => pending.get(ask) !== undefined),
        ...received.filter(({ by }) => by !== SERVICE).map((replyTo) => () => !replyTo.isDone),
      ];
    });
  }

  #wait(isDone: () => boolean, limitMs: number, done: () => void): () => void {
    const { clock } = this.node.ports;
    const deadline = clock.now() + limitMs;
    let timer: Timer = null;
    const check = () => {
      const leftMs = deadline - clock.now();
      if (isDone() || leftMs <= 0) done();
      else timer = clock.setTimeout(check, Math.min(POLL_MS, leftMs));
    };
    check();
    return () => clock.clearTimeout(timer);
  }

  #warnOfCutOff(asks: number): void {
    const { host, terminations } = this.node;
    if (asks + terminations.size === 0) return;
    const message =
      `this node stops with unfinished work (asks without a reply: ${asks}, servers whose ` +
      `\`terminate\` has not finished: ${terminations.size}). ` +
      'Raise `leaveTimeoutMs`, or make the work shorter';
    host.warn?.([{ code: 'CHARTMESH_DRAIN_TIMEOUT', message }]);
  }
}
