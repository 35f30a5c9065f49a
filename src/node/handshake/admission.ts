/** Serves both sides of a handshake: decides which peers are admitted, and opens their sessions. */
import { FIXED } from '../../limits.ts';
import { type AdmissionVerdict, admit } from '../../membership/admission.ts';
import { challengeTimeoutMs } from '../../membership/liveness.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { RunIdentity } from '../../membership/view.ts';
import type { KeyPair, Link } from '../../ports.ts';
import { type HandshakeConfig, nonceOf } from '../../wire/handshake/handshake.ts';
import { FEATURES } from '../../wire/handshake/terms.ts';
import type { Channel, ChannelHost } from '../session/channel.ts';
import { LinkSet } from '../session/link-set.ts';
import { Session, type SessionInput, type SessionLimits } from '../session/session.ts';
import { AcceptLimiter } from './accept-limiter.ts';
import { Arbiter } from './arbiter.ts';
import { DialPace } from './dial-pace.ts';
import type { HandshakeParts } from './handshake-parts.ts';
import { secretIdOf } from './secrets.ts';

/**
 * The lifetime of a shared key pair. All inbound handshakes share one pair, and all dials another,
 * so that neither a flood nor a hundred peers at once cost many key generations.
 */
const SHARED_KEYS_MS = 1_000;

/** What an authenticated dialer has asked for in its greeting. */
interface DialerRequest {
  readonly expectedPeer: string;
  readonly guest: boolean;
  readonly renew: boolean;
}

/** The parts that `Admission` and both sides of a handshake use. */
type AdmissionParts = Pick<
  HandshakeParts,
  | ('clock' | 'collector' | 'config' | 'counters' | 'dataPlane' | 'exchange' | 'faults')
  | ('keys' | 'members' | 'network' | 'pings' | 'random' | 'receive')
  | ('reporter' | 'secrets' | 'sessionLifecycle' | 'sessions')
>;

export interface NewSession
  extends Omit<SessionInput, 'number' | 'peerId' | 'peerUid' | 'secretId'> {
  readonly peer: RunIdentity;
  /** Called once for an accepted session: after its first record, or with false at an early end. */
  readonly confirmed?: (isOpen: boolean) => void;
}

/** An unfinished handshake begun by a peer. */
export interface OpenAcceptance {
  /** Whether this run was admitted, and has not confirmed the session with a first record yet. */
  awaits(uid: string): boolean;
  /** Whether a guest was admitted and has not confirmed yet. */
  readonly awaitsGuest: boolean;
  /** Ends the handshake, because this node is stopping. */
  abort(): void;
}

/** An unfinished handshake begun by this node. */
interface OpenDial {
  hasMetItself: boolean;
  /** Whether it renews the session with this run, and has sent its proof. */
  renews(uid: string): boolean;
  /** Ends the dial in favour of another handshake. */
  lost(): void;
}

export class Admission {
  readonly parts: AdmissionParts;
  readonly arbiter: Arbiter;
  readonly channelHost: ChannelHost;
  readonly pace: DialPace;
  readonly acceptances = new Set<OpenAcceptance>();
  /** The unfinished dials of this node, by nonce. */
  readonly dials = new Map<string, OpenDial>();
  readonly acceptLimiter: AcceptLimiter;
  readonly #sessionLimits: SessionLimits;
  #sessionCount = 0;
  /** Until this time, this node assumes that another process has its id. */
  #idRefusedUntil = 0;
  readonly #keys = new Map<string, { readonly pair: KeyPair; readonly madeAt: number }>();

  constructor(parts: AdmissionParts) {
    const { clock, config, counters, members, reporter } = parts;
    const { limits } = config;
    this.parts = parts;
    this.arbiter = new Arbiter(members.self.id, clock, FIXED.maxParkMs);
    this.pace = new DialPace(clock, limits.maxDials);
    this.acceptLimiter = new AcceptLimiter(clock, limits);
    this.#sessionLimits = {
      ...limits,
      recordsPerKey: FIXED.recordsPerKey,
      heartbeatIntervalMs: config.heartbeatIntervalMs,
      silenceLimitMs: config.silenceLimitMs,
      phi: config.phiAccrual,
    };
    this.channelHost = {
      clock,
      counters,
      collector: config.collectGarbage ? parts.collector : undefined,
      closeTimeoutMs: limits.closeTimeoutMs,
      links: new LinkSet(),
      failed: (error) => reporter.bug(error),
    };
  }

  /** The key pair for all handshakes of this side. */
  keyPair(side: 'accept' | 'dial'): KeyPair {
    const { clock, keys } = this.parts;
    const now = clock.now();
    const recent = this.#keys.get(side);
    if (recent && now - recent.madeAt < SHARED_KEYS_MS) return recent.pair;
    const pair = keys.pair();
    this.#keys.set(side, { pair, madeAt: now });
    return pair;
  }

  handshakeConfig(link: Link): HandshakeConfig {
    const { config, members, secrets } = this.parts;
    return {
      self: members.self,
      clusterName: config.clusterName,
      psks: secrets.psks,
      features: FEATURES,
      // A getter, because TLS is only established by the time of the peer's first message.
      get channelBinding() {
        return link.channelBinding;
      },
    };
  }

  /**
   * Marks the dial of this node that has reached this node itself. Any peer could claim that
   * identity, so the greeting's nonce must match that of a pending dial.
   */
  metItself(greeting: Uint8Array): void {
    const nonce = nonceOf(greeting);
    const dial = nonce && this.dials.get(Buffer.from(nonce).toString('hex'));
    if (dial) dial.hasMetItself = true;
  }

  /**
   * Notes that a peer has refused this node because another process has its id. A node without
   * peers then accepts none, until one of its own dials succeeds, or they are no longer refused.
   */
  idRefusedBy(peer: NodeId): void {
    const { clock, config, members, sessions } = this.parts;
    // If the two processes meet each other, neither knows which one the cluster has admitted.
    if (peer === members.self.id || sessions.ofNodes.length > 0) return;
    this.#idRefusedUntil = clock.now() + 2 * config.reconnectMaxDelayMs;
  }

  admit(peer: RunIdentity, { expectedPeer, guest, renew }: DialerRequest): AdmissionVerdict {
    const { members, sessionLifecycle, sessions } = this.parts;
    const session = sessions.with(peer.id);
    if (renew && !sessionLifecycle.isLeaving) {
      // Of two renewals that cross, that of the side which goes first wins.
      if (session && !members.initiates(session)) {
        for (const dial of [...this.dials.values()]) if (dial.renews(peer.uid)) dial.lost();
      }
      // Refuse to renew a session that has ended or is already being renewed.
      return session?.peerUid === peer.uid && !this.isRenewing(peer.uid)
        ? { kind: 'accept' }
        : { kind: 'refuse', status: 'stale', knownIncarnation: 0 };
    }
    // A newcomer that has not met the other process yet would give this one its place.
    if (!guest && this.parts.clock.now() < this.#idRefusedUntil)
      return { kind: 'refuse', status: 'busy', knownIncarnation: 0 };
    return admit({
      self: members.self,
      leaving: sessionLifecycle.isLeaving,
      hasRoom: guest ? this.#hasRoomForGuest(peer.id) : members.makeRoomFor(peer.id, true),
      expectedPeer,
      peer,
      known: members.view.get(peer.id),
      sessionUid: session?.peerUid ?? null,
    });
  }

  /**
   * Whether a handshake in either direction is about to replace the session with this run. No other
   * may then proceed, or each side could keep the link that the other has closed.
   */
  isRenewing(uid: string): boolean {
    return (
      [...this.acceptances].some((acceptance) => acceptance.awaits(uid)) ||
      [...this.dials.values()].some((dial) => dial.renews(uid))
    );
  }

  #hasRoomForGuest(id: NodeId): boolean {
    const { config, members, sessions } = this.parts;
    // A guest may not take the id of a member.
    if (members.view.get(id)) return false;
    if (sessions.with(id)) return true;
    const coming = [...this.acceptances].filter(({ awaitsGuest }) => awaitsGuest).length;
    return sessions.guestCount + coming < config.limits.maxGuests;
  }

  /**
   * Checks whether the existing session with the peer's id is alive. If it is dead and belongs to
   * another run, it is cut, and its end is reported, before `done` is called.
   */
  challenge(peer: RunIdentity, done: (isAlive: boolean) => void): void {
    const { sessionLifecycle, sessions } = this.parts;
    const asked = sessions.with(peer.id);
    this.checkLiveness(peer.id, (isAlive) => {
      const isHeld = asked !== undefined && sessions.with(peer.id) === asked;
      if (!isAlive && isHeld && asked.peerUid !== peer.uid) sessionLifecycle.cut(asked, 'silent');
      done(isAlive);
    });
  }

  /** Pings the node, and reports whether it is alive. Without a session it counts as dead. */
  checkLiveness(peer: NodeId, done: (isAlive: boolean) => void): void {
    const { clock, config, pings, sessions } = this.parts;
    const asked = sessions.with(peer);
    if (!asked) return done(false);
    const askedAt = clock.now();
    const timeoutMs = challengeTimeoutMs(config.silenceLimitMs);
    const isSent = pings.send(asked, timeoutMs, (roundTripMs) => {
      const present = sessions.with(peer);
      const hasSpoken = roundTripMs !== null || asked.liveness.lastReceivedAt > askedAt;
      // A session that has ended meanwhile counts as dead, even if its last messages arrived.
      done(present !== undefined && (hasSpoken || present !== asked));
    });
    // Too many pings are pending, so assume that the existing session is alive.
    if (!isSent) done(true);
  }

  openSession(channel: Channel, { confirmed, peer, ...input }: NewSession): Session {
    let isConfirmed = false;
    const { clock, counters, dataPlane, faults, receive, sessionLifecycle } = this.parts;
    this.acceptLimiter.met(channel.link.remote.host);
    this.#sessionCount += 1;
    if (input.initiator === 'local') this.#idRefusedUntil = 0;
    return new Session(
      {
        ...input,
        number: this.#sessionCount,
        peerId: peer.id,
        peerUid: peer.uid,
        // Record the secret that the handshake used, even if the secrets have changed since.
        secretId: input.keys.psk && secretIdOf(input.keys.psk),
      },
      channel,
      {
        confirmed: () => {
          isConfirmed = true;
          confirmed?.(true);
        },
        message: receive,
        ended: (ended, cause) => {
          if (!isConfirmed) confirmed?.(false);
          sessionLifecycle.ended(ended, cause);
        },
      },
      { clock, counters, faults, foreign: dataPlane.foreign },
      this.#sessionLimits,
    );
  }

  /** Ends every handshake begun by a peer. Sessions stay open. */
  close(): void {
    for (const acceptance of [...this.acceptances]) acceptance.abort();
  }
}
