/**
 * Checks whether a new peer answers at its advertised address.
 *
 * When a peer has connected for the first time, or from another host than before, this node probes
 * the address once, without opening a session. If nothing answers, it probes the address that the
 * peer came from, and proposes that one to the peer. If that fails too, or the peer does not adopt
 * it, both nodes emit an event.
 */
import { type ConnectReason, mostInformative } from '../../errors.ts';
import { FIXED } from '../../limits.ts';
import { formatAddress, isLoopback, readAddress } from '../../membership/address.ts';
import { NodeId } from '../../membership/node-id.ts';
import type { SocketAddress } from '../../ports.ts';
import { Part } from '../charts/part.ts';
import type { Session } from '../session/session.ts';
import type { DialParts } from './dialling.ts';
import { type Dial, reach } from './reach.ts';

type Parts = Pick<
  DialParts,
  | ('admission' | 'clock' | 'config' | 'dialAddresses')
  | ('dialling' | 'pings' | 'random' | 'reporter')
>;

interface Check {
  readonly session: Session;
  abort: () => void;
  delays: number;
}

/** The host from which a run of a peer has connected last. */
interface Origin {
  readonly uid: string;
  readonly host: string;
  /** Whether the address of this run was checked. */
  isTried: boolean;
}

export class DialBack extends Part<Parts> {
  readonly #checks = new Map<NodeId, Check>();
  readonly #origins = new Map<NodeId, Origin>();

  /** Schedules a check, unless the session already shows that other nodes can dial the peer. */
  opened(session: Session): void {
    const { peerId, peerUid: uid } = session;
    const { host } = seenAt(session);
    const before = this.#origins.get(peerId);
    const known = before?.uid === uid ? before : null;
    const hasMoved = known !== null && known.host !== host;
    const isTried = known?.isTried === true && !hasMoved;
    this.#origins.set(peerId, { uid, host, isTried });
    if (!isTried && this.#isDoubtful(session, hasMoved)) this.#plan(session);
  }

  #isDoubtful(session: Session, hasMoved: boolean): boolean {
    const { dialled, initiator, isIntroduction, peerId } = session;
    if (initiator === 'remote') return isIntroduction || hasMoved;
    return dialled === null || !this.parts.dialAddresses.isAt(peerId, dialled);
  }

  #plan(session: Session): void {
    const { peerId } = session;
    const underWay = this.#checks.get(peerId);
    if (underWay?.session.isOpen) return;
    if (underWay) this.#end(underWay);
    const check: Check = { session, abort: () => {}, delays: 0 };
    this.#checks.set(peerId, check);
    this.#wait(check);
  }

  forget(id: NodeId): void {
    this.#origins.delete(id);
  }

  stop(): void {
    for (const check of [...this.#checks.values()]) this.#end(check);
  }

  #end(check: Check): void {
    this.#checks.delete(check.session.peerId);
    check.abort();
  }

  #wait(check: Check): void {
    const { clock, config, random } = this.parts;
    const delayMs = config.limits.dialBackDelayMs * (0.5 + random.float());
    const timer = clock.setTimeout(() => this.#run(check), delayMs);
    check.abort = () => clock.clearTimeout(timer);
  }

  #run(check: Check): void {
    const { session } = check;
    const { admission, dialAddresses } = this.parts;
    if (!session.isOpen) return this.#end(check);
    if (admission.pace.now.isSlow && this.#mayDelay(check)) return;
    const [target] = dialAddresses.of(session.peerId);
    this.#probe(check, target, (failure) => {
      if (failure === null) return this.#end(check);
      const seen = seenAt(session);
      const isNews = !isLoopback(seen.host) && formatAddress(seen) !== formatAddress(target);
      if (!isNews) return this.#report(check, failure);
      this.#probe(check, seen, (other) => {
        if (other === null) this.#propose(check, formatAddress(seen), failure);
        else this.#report(check, failure);
      });
    });
  }

  /**
   * Postpones the check, since a timeout under load proves nothing. False after too many delays.
   */
  #mayDelay(check: Check): boolean {
    if (check.delays >= FIXED.maxDialBackDelays) return false;
    check.delays += 1;
    this.#wait(check);
    return true;
  }

  /**
   * Calls `done` with null if the peer answers at the address, and not at all if the session ends.
   */
  #probe(check: Check, target: SocketAddress, done: (failure: ConnectReason | null) => void): void {
    const { config, dialling } = this.parts;
    const { resolver, dial } = dialling.reachPorts;
    const { session } = check;
    const { peerId } = session;
    let isBusy = false;
    const noting: Dial = (request, answered) =>
      dial(request, (result) => {
        // A timeout after the TCP connect suggests a busy peer: its kernel accepts, but it lags.
        const isSlow = !result.ok && result.failure === 'timeout' && result.isLinked === true;
        isBusy ||= isSlow || (!result.ok && result.failure === 'busy');
        answered(result);
      });
    check.abort = reach(
      { resolver, dial: noting },
      {
        target,
        expectedPeer: peerId,
        purpose: 'probe',
        // Use a shorter connect timeout: the peer has just connected over the same network, so an
        // address this slow is useless, and the operators should learn of it soon.
        connectTimeoutMs: config.limits.handshakeTimeoutMs,
        slots: dialling.slots.again,
        isWanted: () => session.isOpen,
      },
      ({ met, failures }) => {
        if (!session.isOpen) return this.#end(check);
        const failure = met.includes(peerId) ? null : (mostInformative(failures) ?? 'unreachable');
        if (failure !== null && isBusy && this.#mayDelay(check)) return;
        const origin = this.#origins.get(peerId);
        if (origin) origin.isTried = true;
        done(failure);
      },
    );
  }

  /**
   * Proposes to the peer the address at which it answered. A ping follows: if the peer adopts the
   * address, its `moved` message arrives before the pong.
   */
  #propose(check: Check, address: string, failure: ConnectReason): void {
    const { config, dialAddresses, pings } = this.parts;
    const { session } = check;
    session.send({ type: 'answersAt', address });
    const decide = () => {
      if (dialAddresses.isAt(session.peerId, address)) this.#end(check);
      else this.#report(check, failure);
    };
    if (!pings.send(session, config.limits.handshakeTimeoutMs, decide)) decide();
  }

  #report(check: Check, failure: ConnectReason): void {
    const { session } = check;
    const { address, peerId } = session;
    this.#end(check);
    if (!session.isOpen) return;
    const advertised = formatAddress(NodeId.components(peerId));
    this.parts.reporter.addressUnreachable(peerId, advertised, address, failure);
    session.send({ type: 'unreachable', address, failure });
  }
}

/** The host that the peer came from, with its listening port instead of the link's port. */
function seenAt({ address, initiator, peerId }: Session): SocketAddress {
  const seen = readAddress(address);
  const { port } = NodeId.components(peerId);
  if (typeof seen === 'string') return { host: '', port };
  return initiator === 'local' ? seen : { host: seen.host, port };
}
