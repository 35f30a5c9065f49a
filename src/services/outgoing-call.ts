/**
 * One call of a service, from the choice of its replica to its outcome. It is not an async
 * function, because saving and restoring so many variables would be the largest cost of a call.
 */
import type { NodeRun } from '../actors/actors.ts';
import { usableSignal } from '../actors/association/deadlines.ts';
import type { ReplyTo } from '../actors/association/reply-to.ts';
import type { GroupRoute } from '../actors/group-route.ts';
import type { Ref } from '../actors/refs/ref.ts';
import type { KeptMessage } from '../codec/kept-message.ts';
import type { MeasuredCall } from '../ports.ts';
import { namedError } from './call-errors.ts';
import type { KeyedCall } from './key-order.ts';
import { hasLimitedWait, readReply, writeWaitedRequest } from './protocol.ts';
import type { Attempt, ReplicaHealth } from './replica-health.ts';
import type { StreamReader } from './stream-reader.ts';

export interface OutgoingCall {
  readonly run: NodeRun;
  readonly service: string;
  readonly method: string;
  readonly request: KeptMessage<readonly unknown[]>;
  readonly health: ReplicaHealth;
  /** Undefined for a call that names its node. */
  readonly route: GroupRoute | undefined;
  readonly keyed: KeyedCall | undefined;
  readonly reader: StreamReader | undefined;
  readonly measured: MeasuredCall | undefined;
  /** The options of the caller. Their signal is read only if it is needed, because that is slow. */
  readonly given: { readonly signal?: AbortSignal | undefined };
  /** The call of a method that has passed on its own second argument. It replaces the signal. */
  readonly outer: ReplyTo | undefined;
  readonly calledAt: number;
  readonly deadline: number;
  /** What is left for the present attempt, and the signal unless there is an `outer`. */
  timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Sends the call to the replica, and to further ones for as long as they refuse it. */
export function sendCall(call: OutgoingCall, replica: Ref): Promise<unknown> {
  return call.keyed?.mustWait(replica)
    ? sendInOrder(call, call.keyed, replica)
    : ask(call, replica);
}

async function sendInOrder(call: OutgoingCall, keyed: KeyedCall, first: Ref): Promise<unknown> {
  const { run, request, route, deadline } = call;
  let replica: Ref;
  try {
    request.keep(run.node.limits.maxMessageBytes);
    const choose = () => route?.choose() ?? first;
    replica = await keyed.wait(choose, deadline, usableSignal(call.given.signal));
  } catch (error) {
    return failed(call, first, undefined, error);
  }
  call.timeoutMs = Math.max(1, deadline - run.ports.clock.now());
  return ask(call, replica);
}

function ask(call: OutgoingCall, replica: Ref): Promise<unknown> {
  const { run, request, health, reader, measured, timeoutMs, signal } = call;
  call.keyed?.sendTo(replica);
  const attempt = health.begin(replica, call.deadline - timeoutMs);
  if (reader) reader.onSubscribed = () => health.answered(attempt);
  const limits = { timeoutMs, signal };
  let answer: Promise<unknown>;
  try {
    answer = reader
      ? reader.ask(run.node, replica, request, limits, measured?.trace)
      : replica.askUnmeasured(request, limits, measured?.trace, call.outer);
  } catch (error) {
    return failed(call, replica, attempt, error);
  }
  return answer.then(
    (reply) => answered(call, replica, attempt, reply),
    (error: unknown) => failed(call, replica, attempt, error),
  );
}

function answered(call: OutgoingCall, replica: Ref, attempt: Attempt, reply: unknown): unknown {
  let result: unknown;
  try {
    result = readReply(reply);
  } catch (error) {
    return failed(call, replica, attempt, error);
  }
  call.request.release();
  call.keyed?.end();
  call.health.succeeded(attempt);
  call.measured?.end();
  return result;
}

/** Sends the call to another replica, or throws. */
function failed(
  call: OutgoingCall,
  asked: Ref,
  attempt: Attempt | undefined,
  error: unknown,
): Promise<unknown> {
  const { run, request, health, route, keyed, reader } = call;
  const { clock } = run.ports;
  const fault = reader?.hasLeft ? undefined : error;
  if (attempt && reader?.hasLeft && reader.hasReceived) health.succeeded(attempt);
  else if (attempt) health.failed(attempt, fault, !route || keyed !== undefined);
  call.timeoutMs = call.deadline - clock.now();
  const next = call.timeoutMs > 0 ? route?.chooseAfter(asked, error) : undefined;
  if (next) {
    keyed?.refused();
    if (hasLimitedWait(error))
      request.value = writeWaitedRequest(request.value, clock.now() - call.calledAt);
    return sendCall(call, next);
  }
  request.release();
  keyed?.end();
  call.measured?.end(fault);
  const form = { isStream: !!reader, namesNode: !route, isLeaving: run.node.drain.isClosed };
  throw namedError(error, `${call.service}.${call.method}`, asked, form);
}
