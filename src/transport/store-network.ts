/**
 * A network whose links send their bytes as packets through a store instead of TCP. Each run of a
 * node has a mailbox in the store, and an address identifies that run.
 */
import { STORE_LINKS } from '../limits.ts';
import { storeAddressOf, uidAt } from '../membership/address.ts';
import type {
  Dialled,
  Listener,
  ListenHandlers,
  Network,
  Parcel,
  Ports,
  SocketAddress,
} from '../ports.ts';
import { StoreLink } from './store-link.ts';
import {
  decodePacket,
  encodePacket,
  LINK_ID_BYTES,
  NO_DATA,
  PACKET,
  type Packet,
  type ReceivedPacket,
} from './store-packet.ts';
import { TimeSlices } from './time-slices.ts';

/** The reply to a packet of an unknown link. Its sequence number sorts it after all data. */
const RESET: Packet = { type: PACKET.reset, sequence: 2 ** 47, readBytes: 0, data: NO_DATA };

interface LinkEntry {
  readonly peer: string;
  readonly linkId: string;
  readonly link: StoreLink;
  /** Set until the peer has answered the dial. */
  dialled: ((result: Dialled) => void) | null;
  /** When this side stops waiting for the peer to end the link. */
  endsByMs?: number;
}

/** The network does no I/O. Its owner moves the packets, with `collect` and `receive`. */
export class StoreNetwork implements Network {
  readonly #uid: string;
  readonly #ports: Pick<Ports, 'clock' | 'random'>;
  readonly #wake: () => void;
  readonly #slices: TimeSlices;
  /** The links by peer uid and link id, in round-robin order: the one served last comes last. */
  readonly #links = new Map<string, LinkEntry>();
  #resets: Parcel[] = [];
  #listener: ListenHandlers | null = null;

  /** `wake` is called when there is something to collect. */
  constructor(uid: string, ports: Pick<Ports, 'clock' | 'random'>, wake: () => void) {
    this.#uid = uid;
    this.#ports = ports;
    this.#wake = wake;
    this.#slices = new TimeSlices(ports.clock);
  }

  get hasLinks(): boolean {
    return this.#links.size > 0;
  }

  /** A run has one mailbox, so the address is ignored. */
  listen(_: SocketAddress, handlers: ListenHandlers): Listener {
    const { clock } = this.#ports;
    this.#listener = handlers;
    clock.endOfTurn(() => handlers.listening(storeAddressOf(this.#uid)));
    return {
      close: (done) => {
        this.#listener = null;
        clock.endOfTurn(done);
      },
    };
  }

  dial(to: SocketAddress, done: (result: Dialled) => void): () => void {
    const linkId = Buffer.from(this.#ports.random.bytes(LINK_ID_BYTES)).toString('hex');
    const entry = this.#add(uidAt(to), linkId, PACKET.dial);
    entry.dialled = done;
    return () => {
      if (entry.dialled) entry.link.destroy();
      entry.dialled = null;
    };
  }

  /** Takes the packets to send: at most one of each link, and about `exchangeBytes` in all. */
  collect(): Parcel[] {
    const parcels = this.#resets;
    this.#resets = [];
    let bytes = 0;
    for (const [key, entry] of [...this.#links]) {
      if (bytes >= STORE_LINKS.exchangeBytes) break;
      if (entry.link.isEnding) this.#limitEnding(entry);
      const packet = entry.link.take();
      if (packet) parcels.push(this.#parcel(entry.peer, entry.linkId, packet));
      bytes += packet?.data.length ?? 0;
      this.#links.delete(key);
      if (!entry.link.isClosed) this.#links.set(key, entry);
    }
    return parcels;
  }

  /** Takes the content of the mailbox, in any order. */
  receive(bodies: readonly Uint8Array[]): void {
    const packets = bodies.flatMap((body) => decodePacket(body) ?? []);
    for (const packet of packets.sort((a, b) => a.sequence - b.sequence)) this.#receive(packet);
  }

  /** Handles a failed exchange. Dials fail with its error, and open links wait for the store. */
  failed(error: Error): void {
    for (const [key, entry] of [...this.#links]) {
      const { dialled, link } = entry;
      entry.dialled = null;
      // Probe for losses: the exchange may have dropped packets, and a crash empties all mailboxes.
      link.probe();
      // Forget the link. If its peer sends another packet, it gets a reset in reply.
      if (dialled || link.isClosed) this.#links.delete(key);
      dialled?.({ ok: false, failure: 'unreachable', error });
    }
  }

  /** Times out a closing link, since the store would never report that its peer has died. */
  #limitEnding(entry: LinkEntry): void {
    const nowMs = this.#ports.clock.now();
    entry.endsByMs ??= nowMs + STORE_LINKS.keptMs;
    if (nowMs > entry.endsByMs) entry.link.destroy();
  }

  #add(peer: string, linkId: string, first: number): LinkEntry {
    const { clock } = this.#ports;
    const owner = { wake: this.#wake, clock, slices: this.#slices };
    const link = new StoreLink(storeAddressOf(this.#uid), storeAddressOf(peer), first, owner);
    const entry = { peer, linkId, link, dialled: null };
    this.#links.set(peer + linkId, entry);
    this.#wake();
    return entry;
  }

  #parcel(to: string, linkId: string, packet: Packet): Parcel {
    return { to, body: encodePacket(this.#uid, linkId, packet) };
  }

  #receive(packet: ReceivedPacket): void {
    const { from, linkId, type } = packet;
    let entry = this.#links.get(from + linkId);
    if (!entry && type === PACKET.dial && this.#listener) {
      entry = this.#add(from, linkId, PACKET.data);
      this.#listener.link(entry.link);
    }
    if (!entry) {
      if (type !== PACKET.reset) this.#resets.push(this.#parcel(from, linkId, RESET));
      return;
    }
    const { dialled, link } = entry;
    entry.dialled = null;
    if (type !== PACKET.reset) dialled?.({ ok: true, link });
    else
      dialled?.({ ok: false, failure: 'refused', error: new Error('the node accepts no links') });
    link.receive(packet);
  }
}
