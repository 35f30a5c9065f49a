/** The accepting side of one handshake. An unauthenticated peer can affect only its own link. */
import type { ConnectReason } from '../../errors.ts';
import { FIXED } from '../../limits.ts';
import { formatAddress } from '../../membership/address.ts';
import { isExpected, isIntroduction } from '../../membership/admission.ts';
import { NodeId } from '../../membership/node-id.ts';
import type { RunIdentity } from '../../membership/view.ts';
import type { Link, LinkError } from '../../ports.ts';
import { AcceptorHandshake, refused, STATUS } from '../../wire/handshake/handshake.ts';
import { Channel, type ChannelOwner } from '../session/channel.ts';
import type { Session } from '../session/session.ts';
import type { HandshakeSlot } from './accept-limiter.ts';
import type { Admission, OpenAcceptance } from './admission.ts';
import type { Contender } from './arbiter.ts';
import { HandshakeTimer, timeoutsOn } from './handshake-timer.ts';
import {
  certificateProblem,
  greetingProblem,
  proofProblem,
  SECRET_REPLACED,
  trustProblem,
} from './vouching.ts';

type Status = keyof typeof STATUS;

/** The refusals that are reported. The others are routine, and the dialer is informed of them. */
const REPORTED: Partial<Record<Status, ConnectReason>> = {
  nameConflict: 'name_conflict',
  wrongPeer: 'wrong_peer',
};

/** Begins the handshake on an inbound link, or resets the link if there are too many. */
export function accept(host: Admission, link: Link): void {
  const { counters, faults, reporter } = host.parts;
  const slot = faults.strikes('accept') ? null : host.acceptLimiter.admit(link.remote.host);
  if (slot) return void host.acceptances.add(new Acceptance(host, link, slot));
  counters.add('links.refused');
  reporter.linkReset(link.remote.host);
  link.destroy();
}

/** One inbound handshake. It allocates lazily, since a flood creates very many of these. */
class Acceptance implements Contender, ChannelOwner, OpenAcceptance {
  readonly role = 'accept';
  readonly #host: Admission;
  readonly #slot: HandshakeSlot;
  readonly #channel: Channel;
  readonly #acceptedAt: number;
  readonly #timer: HandshakeTimer;
  #handshake: AcceptorHandshake | null = null;
  #phase: 'hello' | 'prove' | 'arbiter' | 'answering' | 'confirm' | 'over' = 'hello';
  #peer: RunIdentity | null = null;
  #psk: Uint8Array | null = null;
  #greeting = { expectedPeer: '', guest: false, probe: false, renew: false };
  #session: Session | null = null;
  /**
   * The number of the peer's session when its greeting arrived: the one that a renewal replaces.
   */
  #renewed: number | undefined;

  constructor(host: Admission, link: Link, slot: HandshakeSlot) {
    const { clock, config } = host.parts;
    this.#host = host;
    this.#slot = slot;
    slot.yields = () =>
      this.#refuse('timeout', 'the handshake was slow, and was dropped to make room for new ones');
    this.#acceptedAt = clock.now();
    this.#timer = new HandshakeTimer(clock, link);
    this.#timer.renew(timeoutsOn(link, config.limits).helloTimeoutMs, () =>
      this.#refuse('timeout', 'no greeting came in time'),
    );
    this.#channel = new Channel(link, FIXED.maxPreAuthFrameBytes, host.channelHost, this);
  }

  broken(error: string): void {
    if (error === 'tls') {
      // Tells a TLS client why a plain node refuses it.
      const detail = 'the other side speaks TLS, and this node does not';
      this.#refuse('plaintext', detail, refused('plaintext').send);
    } else this.#refuse('protocol', `the first bytes are not a greeting (${error})`);
  }

  closed(error: LinkError | null): void {
    if (error?.fault) this.#refuse(error.fault, error.message);
    else this.#end(false);
  }

  abort(): void {
    if (this.#session) this.#host.parts.sessionLifecycle.turnAway(this.#session);
    else this.#channel.destroy();
    this.#end(false);
  }

  frame(type: number, body: Uint8Array): boolean {
    if (this.#phase === 'hello') return this.#greeted(type, body);
    if (this.#phase === 'prove') return this.#proved(type, body);
    return this.#refuse('protocol', 'the other side sent an unexpected message');
  }

  #greeted(type: number, body: Uint8Array): boolean {
    const { clock, config, random } = this.#host.parts;
    const { link } = this.#channel;
    const handshakeConfig = this.#host.handshakeConfig(link);
    const handshake = new AcceptorHandshake(handshakeConfig, {
      keyPair: this.#host.keyPair('accept'),
      nonce: random.bytes(32),
    });
    const greeted = handshake.hello(type, body);
    if (!greeted.ok) {
      const distrust = greeted.send && trustProblem(link);
      if (distrust) return this.#refuse('certificate', distrust, refused('certificate').send);
      if (greeted.failure === 'self') this.#host.metItself(body);
      const detail = greetingProblem(greeted.failure, handshakeConfig.psks.length > 0);
      return this.#refuse(greeted.failure, detail, greeted.send);
    }
    const id = NodeId.tryParse(greeted.peer.id);
    if (!id) return this.#refuse('protocol', 'the greeting holds an invalid node id');
    this.#peer = { ...greeted.peer, id };
    this.#renewed = this.#host.parts.sessions.with(id)?.number;
    this.#handshake = handshake;
    const problem = certificateProblem(link, config.clusterName, id, greeted.guest);
    if (problem) return this.#refuse('certificate', problem, refused('certificate').send);
    this.#greeting = greeted;
    const { handshakeTimeoutMs, helloTimeoutMs } = timeoutsOn(link, config.limits);
    // Count at most `helloTimeoutMs` as already spent: on a busy node the greeting may have waited
    // unread, through no fault of the peer.
    const spentMs = Math.min(clock.now() - this.#acceptedAt, helloTimeoutMs);
    this.#awaitEnd(Math.max(0, handshakeTimeoutMs - spentMs));
    this.#phase = 'prove';
    this.#channel.write(greeted.send);
    return true;
  }

  #proved(type: number, body: Uint8Array): boolean {
    const { members, secrets } = this.#host.parts;
    const proved = this.#handshake?.proved(type, body);
    const peer = this.#peer;
    if (!proved || !peer) return false;
    if (!proved.ok) {
      const detail = proofProblem(proved.failure, this.#channel.link, secrets.hasSpace);
      return this.#refuse(proved.failure, detail, proved.send);
    }
    this.#psk = proved.psk;
    // Answer `busy`, so that the dialer retries, perhaps with the new secret.
    if (!secrets.acceptsKey(proved.psk)) {
      return this.#refuse('auth', SECRET_REPLACED, refused('busy').send);
    }
    this.#host.acceptLimiter.proven(this.#slot);
    if (this.#greeting.probe) {
      this.#answer(isExpected(members.self.id, this.#greeting.expectedPeer) ? 'ok' : 'wrongPeer');
    } else if (this.#greeting.renew) {
      this.go();
    } else {
      this.#phase = 'arbiter';
      this.#host.arbiter.enter(peer.id, this);
    }
    return this.#isUnderWay();
  }

  #isUnderWay(): boolean {
    return this.#phase !== 'over';
  }

  go(): void {
    const peer = this.#peer;
    if (!peer) return;
    this.#phase = 'answering';
    // If the session has changed meanwhile, the two sides would disagree on which link is newer.
    const isOutdated = this.#host.parts.sessions.with(peer.id)?.number !== this.#renewed;
    if (this.#greeting.renew && isOutdated) return this.#answer('stale');
    const admission = this.#host.admit(peer, this.#greeting);
    if (admission.kind === 'accept') return this.#accept(peer);
    if (admission.kind === 'refuse') {
      return this.#answer(admission.status, admission.knownIncarnation);
    }
    const { sessionLifecycle, sessions } = this.#host.parts;
    this.#host.challenge(peer, (isAlive) => {
      if (!this.#isUnderWay()) return;
      if (sessionLifecycle.isLeaving) return this.#answer('leaving');
      // This node's own dial may have met the same run meanwhile: a duplicate, not a name conflict.
      const isHere = sessions.with(peer.id)?.peerUid === peer.uid;
      if (isAlive) this.#answer(isHere ? 'duplicate' : admission.ifAlive);
      else this.#accept(peer);
    });
  }

  lost(): void {
    this.#answer('lostSimultaneous');
  }

  expired(): void {
    this.#answer('busy');
  }

  #accept(peer: RunIdentity): void {
    const { config, exchange, secrets } = this.#host.parts;
    // Check the secret again: the handshake may have waited for the arbiter or a liveness check.
    if (!secrets.acceptsKey(this.#psk)) return this.#answer('busy');
    const answer = this.#handshake?.answer(STATUS.ok, 0);
    if (!answer) return;
    this.#phase = 'confirm';
    // Extend the timeout. The dialer regards the session as open once it reads this answer, and
    // would report a nodeDown if this side gave up before the silence limit.
    this.#awaitEnd(Math.max(config.limits.handshakeTimeoutMs, config.silenceLimitMs));
    const isFirstMeeting = isIntroduction(this.#greeting.expectedPeer);
    const open = () => {
      this.#channel.write(answer.send);
      const session: Session = this.#host.openSession(this.#channel, {
        peer,
        initiator: 'remote',
        dialled: null,
        isIntroduction: isFirstMeeting,
        isGuest: this.#greeting.guest,
        isRenewal: this.#greeting.renew,
        keys: answer.keys,
        confirmed: (isOpen) => {
          if (isOpen) this.#confirmed(session, peer);
          this.#end(isOpen);
        },
      });
      this.#session = session;
      exchange.greet(session, peer.incarnation);
      session.flush();
    };
    // If the dialer only now learns this node's id, send the answer and the first records in
    // separate writes, so that it reports this node as connecting before it reports it as
    // connected.
    if (isFirstMeeting) open();
    else this.#channel.writeTogether(open);
  }

  #confirmed(session: Session, { id, uid, incarnation }: RunIdentity): void {
    const { exchange, sessionLifecycle, sessions } = this.#host.parts;
    const present = sessions.with(id);
    // The peer has disconnected and reconnected meanwhile, so this link is older than the current
    // session.
    const isOutdated = present?.peerUid === uid && present.number > session.number;
    if (this.#greeting.renew && isOutdated) return session.cut();
    // The user has disconnected this node during the renewal.
    if (this.#greeting.renew && sessionLifecycle.isHungUp(id, uid)) {
      session.send({ type: 'bye' });
      return session.close();
    }
    exchange.catchUp(session);
    sessionLifecycle.publish(session, incarnation);
  }

  awaits(uid: string): boolean {
    return this.#phase === 'confirm' && this.#peer?.uid === uid;
  }

  get awaitsGuest(): boolean {
    return this.#phase === 'confirm' && this.#greeting.guest;
  }

  #awaitEnd(withinMs: number): void {
    this.#timer.renew(withinMs, () =>
      this.#refuse('timeout', 'the handshake did not finish in time'),
    );
  }

  #answer(status: Status, knownIncarnation = 0): void {
    if (!this.#isUnderWay()) return;
    this.#channel.end(this.#handshake?.answer(STATUS[status], knownIncarnation).send);
    const reason = REPORTED[status];
    if (reason)
      this.#report(
        reason,
        'the proof was correct. The other side has authenticated, so the cause is its own node id or the one that it has dialled',
      );
    this.#end(false);
  }

  /** Returns false, since nothing more is read from the link. */
  #refuse(reason: ConnectReason, detail: string, send: Uint8Array | null = null): false {
    if (!this.#isUnderWay()) return false;
    if (this.#session) this.#session.cut();
    else if (send) this.#channel.end(send);
    else this.#channel.destroy();
    if (reason !== 'self') this.#report(reason, detail);
    this.#end(false);
    return false;
  }

  #report(reason: ConnectReason, detail: string): void {
    const { reporter } = this.#host.parts;
    const nodeId = this.#peer?.id ?? null;
    const address = formatAddress(this.#channel.link.remote);
    if (reason === 'name_conflict' && nodeId) reporter.nameConflict(nodeId, address);
    reporter.refused('inbound', { reason, address, nodeId, detail });
  }

  #end(won: boolean): void {
    if (!this.#isUnderWay()) return;
    const phase = this.#phase;
    this.#phase = 'over';
    this.#timer.end();
    this.#host.acceptLimiter.leave(this.#slot);
    const hasEntered = phase === 'arbiter' || phase === 'answering' || phase === 'confirm';
    if (this.#peer && hasEntered && !this.#greeting.renew) {
      this.#host.arbiter.leave(this.#peer.id, this, won);
    }
    this.#host.acceptances.delete(this);
    this.#handshake = null;
  }
}
