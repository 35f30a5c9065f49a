/** Writes messages with a payload into an outbox, and failed asks as a code with its details. */

import type { Foreign } from '../../codec/foreign.ts';
import { payloadFault } from '../../codec/payload-fault.ts';
import { REFUSED } from '../../codec/refusal.ts';
import type { Writer } from '../../codec/writer.ts';
import {
  type AskReason,
  type Delivered,
  isAskReason,
  NotSerializableError,
  OverloadedError,
} from '../../errors/actors.ts';
import { textOf } from '../../errors/short-text.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Outbox } from '../../node/session/outbox.ts';

const TOO_LARGE_HINT =
  "Send it in parts, or raise that limit on all nodes. The limit covers the message's " +
  'headers as well as its data.';

/** Begins a message. @throws OverloadedError if the outbox for the node is full */
export function openMessage(outbox: Outbox, nodeId: NodeId): Writer {
  const writer = outbox.open();
  if (writer === null) throw new OverloadedError(nodeId);
  return writer;
}

/**
 * Adds the payload after `openMessage`. Messages with the same non-null `target` keep their order.
 *
 * @throws NotSerializableError
 */
export function closeMessage(
  outbox: Outbox,
  writer: Writer,
  payload: unknown,
  foreign: Foreign,
  target: number | null,
  isOneWay = false,
): void {
  writePayload(outbox, writer, payload, foreign);
  if (!outbox.close(target, isOneWay)) throw tooLarge();
}

/** As `closeMessage`, but leaves the message open unless it throws. */
export function writePayload(
  outbox: Outbox,
  writer: Writer,
  payload: unknown,
  foreign: Foreign,
): void {
  try {
    writer.payload(payload);
  } catch (error) {
    outbox.undo();
    throw refusalOf(error, payload, foreign, writer);
  }
}

/** The error for the caller, after the writer has thrown on a payload. */
export function refusalOf(
  thrown: unknown,
  payload: unknown,
  foreign: Foreign,
  writer: Writer,
): unknown {
  if (thrown !== REFUSED) return thrown;
  const { path, reason } = payloadFault(payload, foreign, writer.takesBrokenText);
  return new NotSerializableError(path, reason);
}

export function tooLarge(): NotSerializableError {
  return new NotSerializableError('', 'is larger than `limits.maxMessageBytes`', TOO_LARGE_HINT);
}

/** The outcome of a failed ask. `error` is the error of the actor, if there is one. */
export type AskFailure = readonly [reason: AskReason, delivered: Delivered, error?: unknown];

/**
 * Maps each failure reason that the first release does not know to an older reason, which the nodes
 * of that release read instead.
 */
const LATER: ReadonlyMap<AskReason, AskReason> = new Map([
  ['no_transition', 'busy'],
  ['stopping', 'stopped'],
]);

/** Stands in for an error that cannot be serialized, and keeps its message. */
export class ThrownText extends Error {
  constructor(thrown: unknown) {
    super(textOf(thrown));
  }
}

export function writeFailure(
  reason: AskReason,
  delivered: Delivered,
  error?: unknown,
): readonly unknown[] {
  const older = LATER.get(reason);
  if (older !== undefined) return [older, delivered, error, reason];
  return error === undefined ? [reason, delivered] : [reason, delivered, error];
}

export function readFailure(wire: unknown): AskFailure {
  const [first, delivered, error, later]: readonly unknown[] = Array.isArray(wire) ? wire : [];
  const reason = isAskReason(later) ? later : first;
  if (!isAskReason(reason) || !isDelivered(delivered)) return ['failed', 'maybe', wire];
  return [reason, delivered, error];
}

function isDelivered(value: unknown): value is Delivered {
  return value === 'no' || value === 'maybe' || value === 'yes';
}
