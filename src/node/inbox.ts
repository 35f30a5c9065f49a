import { isConnectReason } from '../errors.ts';
import { formatAddress, readAddress } from '../membership/address.ts';
import { NodeId } from '../membership/node-id.ts';
import type { ControlMessage } from '../wire/messages.ts';
import type { NodeParts } from './parts.ts';
import type { Session } from './session/session.ts';

type Parts = Pick<
  NodeParts,
  | 'addressAlarm'
  | 'clock'
  | 'corroboration'
  | 'dialAddresses'
  | 'exchange'
  | 'members'
  | 'metRuns'
  | 'nodes'
  | 'pendingPeers'
  | 'pings'
  | 'reporter'
  | 'sessionLifecycle'
  | 'sessions'
>;

type Of<T extends ControlMessage['type']> = Extract<ControlMessage, { readonly type: T }>;

/** The messages about members and their addresses, which are ignored if a guest sends them. */
const MEMBERS_ONLY: ReadonlySet<ControlMessage['type']> = new Set([
  ...(['about', 'accused', 'answersAt', 'contact', 'moved', 'unreachable'] as const),
]);

/** Passes a control message of a peer to the part of the node that handles it. */
export function receive(parts: Parts, session: Session, message: ControlMessage): void {
  const { corroboration, dialAddresses, exchange, members, pendingPeers, pings } = parts;
  const { sessionLifecycle, sessions } = parts;
  // Ignore the control messages that still arrive over a replaced session.
  if (sessions.with(session.peerId) !== session) return;
  if (session.isGuest && MEMBERS_ONLY.has(message.type)) return;
  switch (message.type) {
    case 'hello':
      return greeted(parts, session, message);
    case 'heartbeat':
      return receiveHeartbeat(parts, session, message);
    case 'about':
      return parts.nodes.receiveAbout(session, message);
    case 'view':
      return exchange.receive(session, message);
    case 'ping':
      return session.send({ type: 'pong', nonce: message.nonce });
    case 'pong':
      return pings.answered(session, message.nonce);
    case 'leave':
      session.published = message.published ?? 0;
      if (message.metBy && !session.isGuest) parts.metRuns.peerWasMetBy(session, message.metBy);
      session.send({ type: 'leaveAck' });
      return sessionLifecycle.lose(session, 'left', { type: 'leave' });
    case 'leaveAck':
      return sessionLifecycle.acknowledged(session);
    case 'accused':
      return members.accused(message);
    case 'bye':
      return sessionLifecycle.hangUp(session);
    case 'unreachable':
      return unreachable(parts, message);
    case 'answersAt':
      return dialAddresses.found(session, message.address);
    case 'moved': {
      const moved = dialAddresses.receive(message);
      if (moved) pendingPeers.add(moved, true);
      return;
    }
    case 'contactAsked':
    case 'contact': {
      const id = NodeId.tryParse(message.id);
      if (!id) return;
      if (message.type === 'contactAsked') return corroboration.asked(session, id, message.uid);
      return corroboration.answered(session, id, message.uid, message.ageMs);
    }
    default:
      return message satisfies never;
  }
}

function greeted(parts: Parts, session: Session, hello: Of<'hello'>): void {
  if (session.hasGreeted) return;
  const { exchange, members, nodes, sessionLifecycle } = parts;
  if (session.isGuest) return sessionLifecycle.greeted(session);
  nodes.receiveAbout(session, hello);
  nodes.receiveVitals(session, hello);
  if (hello.knownIncarnation > 0) members.raiseIncarnationAbove(hello.knownIncarnation);
  sessionLifecycle.greeted(session);
  const { entries } = hello;
  exchange.receive(session, { after: '', upTo: null, pull: false, entries });
  exchange.compare(session, hello.digest);
}

function receiveHeartbeat(parts: Parts, session: Session, heartbeat: Of<'heartbeat'>): void {
  // A heartbeat also shows that the link works, so it counts even before the `hello` of the peer.
  const { clock, exchange, metRuns, nodes } = parts;
  session.beatReceived(clock.now(), heartbeat.receivedAgeMs);
  if (!session.hasGreeted || session.isGuest) return;
  session.beatsReceived += 1;
  nodes.receiveVitals(session, heartbeat);
  if (heartbeat.isMeshed) metRuns.peerIsMeshed(session, heartbeat.digest);
  exchange.compare(session, heartbeat.digest);
}

/** A peer dialled the advertised address of this node, and this node did not answer there. */
function unreachable(parts: Parts, { address, failure }: Of<'unreachable'>): void {
  // Validate the address, since it goes into logs, where arbitrary text could forge lines.
  const observed = readAddress(address);
  if (typeof observed === 'string') return;
  const reason = isConnectReason(failure) ? failure : 'unreachable';
  const { addressAlarm, members, reporter } = parts;
  const { id } = members.self;
  const advertised = formatAddress(NodeId.components(id));
  reporter.addressUnreachable(id, advertised, formatAddress(observed), reason);
  addressAlarm.unreachable(advertised, reason);
}
