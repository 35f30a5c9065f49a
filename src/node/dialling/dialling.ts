/** The dials of this node, for peer charts, seeds and calls. */

import { type ConnectReason, mostInformative } from '../../errors.ts';
import { FIXED } from '../../limits.ts';
import type { PeerEvent } from '../../machines/peer.ts';
import { formatAddress, isStoreAddress } from '../../membership/address.ts';
import { isIntroduction } from '../../membership/admission.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { dialsFirst } from '../../membership/precedence.ts';
import type { SocketAddress } from '../../ports.ts';
import type { Admission } from '../handshake/admission.ts';
import { type DialRequest, type DialResult, dial } from '../handshake/dialer.ts';
import type { HandshakeParts } from '../handshake/handshake-parts.ts';
import type { AddressAlarm } from './address-alarm.ts';
import { DialSlots } from './dial-slots.ts';
import { type Dial, type ReachPorts, reachFirst } from './reach.ts';
import { SharedDials } from './shared-dials.ts';

type Parts = Pick<
  DialParts,
  | ('addressAlarm' | 'admission' | 'clock' | 'config' | 'dialAddresses' | 'faults')
  | ('members' | 'reporter' | 'resolver' | 'sessionLifecycle' | 'sessions' | 'warn')
>;

/** The failures in which no node has answered. */
const SILENT: ReadonlySet<ConnectReason> = new Set(['refused', 'timeout', 'unreachable']);

/** The parts for everything that dials. */
export interface DialParts extends HandshakeParts {
  readonly addressAlarm: AddressAlarm;
  readonly admission: Admission;
  readonly dialling: Dialling;
}

export class Dialling {
  readonly reachPorts: ReachPorts;
  /** The ports for the retries of peer charts and seeds, which share dials to the same address. */
  readonly retryPorts: ReachPorts;
  /**
   * Separate pools of dial slots, so that retries never delay a user's calls. Nodes known only by
   * gossip have a third pool, since their names may be invented.
   */
  readonly slots: Readonly<Record<'again' | 'calls' | 'hearsay', DialSlots>>;
  readonly #parts: Parts;
  #hasFallenBack = false;

  constructor(parts: Parts) {
    const { admission, config, resolver } = parts;
    const { pace } = admission;
    this.#parts = parts;
    this.slots = {
      again: new DialSlots(() => Math.floor(pace.now.window), FIXED.connectTurnMs),
      calls: new DialSlots(() => config.limits.maxDials),
      hearsay: new DialSlots(() => Math.floor(pace.now.window)),
    };
    const dialOnce: Dial = (request, done) => this.#dial(request, done);
    this.reachPorts = { resolver, dial: this.#greeted(dialOnce) };
    const shared = new SharedDials({ ...parts, dial: dialOnce });
    this.retryPorts = { resolver, dial: this.#greeted(shared.dial.bind(shared)) };
  }

  /**
   * Whether the address certainly belongs to this node. A configured address may be another node's,
   * and so may the address in the id after this node has moved. Then the handshake decides.
   */
  isOwn(address: SocketAddress): boolean {
    const { config, dialAddresses, members } = this.#parts;
    if (config.advertiseHost !== undefined || config.advertisePort !== undefined) return false;
    const { id } = members.self;
    const text = formatAddress(address);
    return id.endsWith(`@${text}`) && dialAddresses.isAt(id, text);
  }

  dialPeer(id: NodeId, report: (event: PeerEvent) => void): () => void {
    const { config, dialAddresses, members } = this.#parts;
    // A guest's charts never dial: `GuestLinks` does that.
    if (config.isGuest) return this.later(() => report({ type: 'hangup' }));
    if (!members.isWorthDialling(id)) {
      return this.later(() => report({ type: 'dial.failed', failure: 'unreachable' }));
    }
    return reachFirst(
      this.retryPorts,
      dialAddresses.of(id),
      {
        expectedPeer: id,
        purpose: 'join',
        slots: members.isNeverMet(id) ? this.slots.hearsay : this.slots.again,
        yields: !dialsFirst(members.self.id, id),
        isOwn: (address) => this.isOwn(address),
        // Check again when a slot is free, since the node may have been forgotten meanwhile.
        isWanted: () => members.view.get(id) !== undefined,
      },
      // Report only failures. A success has already reached the chart as the event `session`.
      ({ met, failures }) => {
        const failure = mostInformative(failures) ?? 'unreachable';
        if (met.length === 0) report({ type: 'dial.failed', failure });
      },
    );
  }

  /**
   * Wraps a dial, so that a join succeeds only at the first heartbeat of the session, which another
   * handshake may have opened. It fails if the session ends first, or on a handshake timeout.
   */
  #greeted(dialOnce: Dial): Dial {
    const { clock, config, sessionLifecycle, sessions } = this.#parts;
    return (request, done) => {
      let abort = dialOnce(request, (result) => {
        const isMet = result.ok || result.failure === 'already_connected';
        const { peer } = result;
        if (request.purpose !== 'join' || !isMet || !peer) return done(result);
        // The peer was disconnected on purpose, so there is no session and no heartbeat will come.
        if (!result.ok && sessionLifecycle.isHungUp(peer)) return done({ ...result, peer: null });
        const finish = (isGreeted: boolean) => {
          abort();
          const detail = `${peer} sent no heartbeat`;
          done(isGreeted ? result : { ok: false, failure: 'protocol', detail, peer });
        };
        const timer = clock.setTimeout(() => finish(false), config.limits.handshakeTimeoutMs);
        let stopWaiting = () => {};
        abort = () => {
          clock.clearTimeout(timer);
          stopWaiting();
        };
        stopWaiting = sessions.whenGreeted(peer, finish);
      });
      return () => abort();
    };
  }

  /** Defers a result that is known at once, so that callbacks are always asynchronous. */
  later(callback: () => void): () => void {
    const { clock } = this.#parts;
    const timer = clock.setTimeout(callback, 0);
    return () => clock.clearTimeout(timer);
  }

  #dial(request: DialRequest, done: (result: DialResult) => void): () => void {
    const { addressAlarm, admission, faults, reporter, sessionLifecycle } = this.#parts;
    if (sessionLifecycle.isLeaving || faults.strikes('dial')) {
      const detail = 'this node is not opening new connections now';
      return this.later(() => done({ ok: false, failure: 'unreachable', detail, peer: null }));
    }
    const expectedUid = request.expectedUid ?? this.#knownUidOf(request);
    return dial(admission, { ...request, expectedUid }, (result) => {
      if (result.ok && isStoreAddress(request.endpoint.host)) this.#warnOfFallback(request);
      // Discovery through the store knows whether the node is alive, and reports failures itself.
      if (result.ok || request.expectedUid !== undefined) return done(result);
      const isOtherNode = result.failure === 'wrong_peer';
      // In a search, reaching a node with another name is not an error: a named seed may share its
      // address with other nodes.
      const isUnwanted = request.isSearch && isOtherNode;
      // Reaching another program at a dead node's address is not an error either, because anything
      // may have taken the free port.
      const isReused = expectedUid !== undefined && (isOtherNode || result.peer === null);
      if (request.purpose === 'join' && !isUnwanted && !isReused) {
        const { dialled, expectedPeer, isCall } = request;
        const isForSeed = !isCall && isIntroduction(expectedPeer);
        const seed = isForSeed ? `${expectedPeer}${dialled}` : undefined;
        reporter.dialFailed(formatAddress(request.endpoint), result, seed);
        if (SILENT.has(result.failure)) addressAlarm.dialFailed(request.endpoint);
      }
      done(result);
    });
  }

  #warnOfFallback({ expectedPeer, earlierFailure }: DialRequest): void {
    if (this.#hasFallenBack || earlierFailure === undefined) return;
    this.#hasFallenBack = true;
    const message =
      `the link to ${expectedPeer} goes through the store, because TCP has failed (${earlierFailure}). ` +
      "Such links are slower, and load the database. Open the port, or set links: 'store' if there is no private network";
    // Deferred, since a listener for the warning may stop the node.
    this.#parts.clock.endOfTurn(() =>
      this.#parts.warn([{ code: 'CHARTMESH_STORE_FALLBACK', message }]),
    );
  }

  /**
   * With a store, returns the uid of the only run that a redial may accept. Nodes of unrelated
   * applications can then have the same id, so the id alone is not enough. A restarted peer has a
   * new uid, but is not missed, because it finds this node in the store.
   */
  #knownUidOf({ expectedPeer, purpose }: DialRequest): string | undefined {
    const { config, members } = this.#parts;
    if (config.store === null || purpose !== 'join' || isIntroduction(expectedPeer)) return;
    return members.view.get(expectedPeer as NodeId)?.uid;
  }
}
