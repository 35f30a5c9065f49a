/**
 * How the accepting side ends a handshake: with a hint after a failure, or with ACCEPT (H4), the
 * fourth message, which answers an authenticated dialer.
 *
 * The hint is one unencrypted byte that is sent before the close. It informs the operator, and is
 * not authenticated. A peer that breaks the rules of the handshake gets no hint: no operator would
 * read it, and in a flood this node would have to wait for each link to close.
 */
import { FRAME, frame } from '../framing/frame.ts';
import { PROOF_BYTES } from '../framing/keys.ts';
import { FieldWriter } from './handshake-fields.ts';

export type HandshakeFailure =
  | 'auth'
  | 'version'
  | 'cluster_name'
  | 'protocol'
  | 'busy'
  | 'wrong_peer'
  | 'self'
  | 'certificate'
  | 'plaintext';

const CODES: Readonly<Record<HandshakeFailure, number>> = {
  auth: 1,
  version: 2,
  cluster_name: 3,
  protocol: 4,
  busy: 5,
  wrong_peer: 6,
  self: 7,
  certificate: 8,
  plaintext: 9,
};

const FAILURES: ReadonlyMap<number, HandshakeFailure> = new Map([
  [CODES.auth, 'auth'],
  [CODES.version, 'version'],
  [CODES.cluster_name, 'cluster_name'],
  [CODES.protocol, 'protocol'],
  [CODES.busy, 'busy'],
  [CODES.wrong_peer, 'wrong_peer'],
  [CODES.self, 'self'],
  [CODES.certificate, 'certificate'],
  [CODES.plaintext, 'plaintext'],
]);

function rejectFrame(failure: HandshakeFailure): Uint8Array {
  return frame(FRAME.reject, Uint8Array.of(CODES[failure]));
}

/** Decodes the hint of a refusal. An unknown or missing code is read as `protocol`. */
export function rejectedFor(body: Uint8Array): HandshakeFailure {
  return (body.length === 1 && FAILURES.get(body[0] ?? 0)) || 'protocol';
}

export interface Failed {
  readonly ok: false;
  readonly failure: HandshakeFailure;
}

export interface Refused extends Failed {
  /** The frame to send before the close, or null for none. */
  readonly send: Uint8Array | null;
}

export function failed(failure: HandshakeFailure): Failed {
  return { ok: false, failure };
}

export function refused(failure: HandshakeFailure): Refused & { readonly send: Uint8Array } {
  return { ok: false, failure, send: rejectFrame(failure) };
}

export function silently(failure: HandshakeFailure): Refused {
  return { ok: false, failure, send: null };
}

// ---- H4 ------------------------------------------------------------------------------------

export const STATUS = {
  ok: 0,
  /** Both nodes dialled at once, and the other link has won. */
  lostSimultaneous: 1,
  /** A live session with this run exists. */
  duplicate: 2,
  /** The acceptor knows a later run of the dialer. The dialer must exceed `knownIncarnation`. */
  stale: 3,
  version: 5,
  leaving: 6,
  busy: 7,
  /** Another run has the name. */
  nameConflict: 8,
  /** The dialer expected another node. */
  wrongPeer: 9,
} as const;

export interface HandshakeAnswer {
  readonly status: number;
  readonly knownIncarnation: number;
}

const ANSWER_BYTES = 9;

/** Encodes the first part of H4. The proof that covers it comes after it. */
export function encodeAnswer({ status, knownIncarnation }: HandshakeAnswer): Uint8Array {
  return new FieldWriter().u8(status).u64(knownIncarnation).bytes();
}

/** Splits H4. Read the answer only after the proof was checked. */
export function splitAnswer(body: Uint8Array): { answer: Uint8Array; proof: Uint8Array } | null {
  if (body.length !== ANSWER_BYTES + PROOF_BYTES) return null;
  return { answer: body.subarray(0, ANSWER_BYTES), proof: body.subarray(ANSWER_BYTES) };
}

export function decodeAnswer(answer: Uint8Array): HandshakeAnswer | null {
  const bytes = Buffer.from(answer);
  const knownIncarnation = bytes.readBigUInt64BE(1);
  if (knownIncarnation > BigInt(Number.MAX_SAFE_INTEGER)) return null;
  return { status: bytes.readUInt8(0), knownIncarnation: Number(knownIncarnation) };
}
