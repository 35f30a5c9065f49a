/** The bytes of a packet of a link through the store. Nodes of different releases read them. */

/** `dial` opens a link, and `probe` asks for an answer. All but `reset` may carry data. */
export const PACKET = { dial: 0, data: 1, probe: 2, end: 3, reset: 4 } as const;

export interface Packet {
  readonly type: number;
  /** Counts the packets of one direction of a link, from 0. */
  readonly sequence: number;
  /** The bytes that the packet's sender has consumed from this link, for flow control. */
  readonly readBytes: number;
  readonly data: Uint8Array;
}

export interface ReceivedPacket extends Packet {
  /** The uid of the sender, in hex. */
  readonly from: string;
  /** Chosen by the dialler, in hex. */
  readonly linkId: string;
}

export const NO_DATA = new Uint8Array();
export const LINK_ID_BYTES = 8;

/** The sender (16 bytes), the link id (8), the type (1), `sequence` (6) and `readBytes` (6). */
const HEADER_BYTES = 37;

export function encodePacket(from: string, linkId: string, packet: Packet): Uint8Array {
  const bytes = Buffer.alloc(HEADER_BYTES + packet.data.length);
  bytes.write(from + linkId, 'hex');
  bytes.writeUInt8(packet.type, 24);
  bytes.writeUIntBE(packet.sequence, 25, 6);
  bytes.writeUIntBE(packet.readBytes, 31, 6);
  bytes.set(packet.data, HEADER_BYTES);
  return bytes;
}

/** Returns null for bytes that are too short to be a packet. */
export function decodePacket(body: Uint8Array): ReceivedPacket | null {
  if (body.length < HEADER_BYTES) return null;
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
  return {
    from: bytes.toString('hex', 0, 16),
    linkId: bytes.toString('hex', 16, 24),
    type: bytes.readUInt8(24),
    sequence: bytes.readUIntBE(25, 6),
    readBytes: bytes.readUIntBE(31, 6),
    data: bytes.subarray(HEADER_BYTES),
  };
}
