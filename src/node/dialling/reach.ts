/** Resolves a host name, and dials its addresses. */
import type { ConnectReason } from '../../errors.ts';
import { STORE_LINKS } from '../../limits.ts';
import { formatAddress, isStoreAddress } from '../../membership/address.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Ports, SocketAddress } from '../../ports.ts';
import type { DialRequest, DialResult } from '../handshake/dialer.ts';
import type { DialSlots } from './dial-slots.ts';

/** Calls `done` once, asynchronously, unless the returned function has aborted the dial. */
export type Dial = (request: DialRequest, done: (result: DialResult) => void) => () => void;

export interface ReachPorts {
  readonly resolver: Ports['resolver'];
  readonly dial: Dial;
}

export interface ReachRequest
  extends Omit<DialRequest, 'connectTurnMs' | 'dialled' | 'endpoint' | 'yielded'> {
  readonly target: SocketAddress;
  /** The pool from which each dial takes a slot. If null, dials start at once. */
  readonly slots: DialSlots | null;
  /** Gives the dial low priority, since it is probably not needed. */
  readonly yields?: boolean;
  /** Whether an address is known to lead back to this node. */
  readonly isOwn?: (address: SocketAddress) => boolean;
}

export interface Reached {
  /** Nodes with a session, made by this dial or by another one. */
  readonly met: readonly NodeId[];
  /** `self` stands for an address which led back to this node. */
  readonly failures: readonly ConnectReason[];
  readonly details: readonly string[];
}

/** The most addresses dialled for a name, so a name server cannot make this node scan ports. */
const MAX_ADDRESSES = 64;

/** The addresses of `localhost`. A node is often bound to only one of them. */
const LOCALHOST: ReadonlySet<string> = new Set(['127.0.0.1', '::1']);

interface Answer {
  readonly host: string;
  readonly result: DialResult;
}

/** Dials all addresses of the name, and calls `done` after the last. Returns an abort function. */
export function reach(
  ports: ReachPorts,
  request: ReachRequest,
  done: (reached: Reached) => void,
): () => void {
  const { isOwn, isWanted = () => true, slots, target } = request;
  const answers: Answer[] = [];
  const aborts = new Set<() => void>();
  let expected = 1;
  let isOver = false;

  function answer(host: string, result: DialResult, release = () => {}): void {
    answers.push({ host, result });
    release();
    if (isOver || answers.length < expected) return;
    isOver = true;
    done(summaryOf(answers));
  }

  function dialOne(host: string): void {
    const endpoint = { host, port: target.port };
    if (isOwn?.(endpoint)) return answer(host, failure('self', ''));
    let abortDial = () => {};
    let release = () => {};
    const abort = () => {
      abortDial();
      release();
    };
    const end = (result: DialResult) => {
      aborts.delete(abort);
      answer(host, result, release);
    };
    const go = (giveBack: () => void) => {
      release = giveBack;
      if (!isWanted()) return end(failure('unreachable', 'the dial was no longer needed'));
      const dialled = formatAddress(target);
      const { connectTurnMs } = slots ?? {};
      const yielded = () => release();
      abortDial = ports.dial({ ...request, endpoint, dialled, connectTurnMs, yielded }, end);
    };
    aborts.add(abort);
    if (slots) release = slots.take(go, request.yields);
    else go(() => {});
  }

  const cancelResolve = ports.resolver.resolve(target.host, (resolved) => {
    if (isOver) return;
    const addresses = resolved.ok ? resolved.addresses.slice(0, MAX_ADDRESSES) : [];
    if (addresses.length === 0) {
      const detail = resolved.ok ? `${target.host} has no address` : resolved.error.message;
      return answer(target.host, failure('unreachable', detail));
    }
    expected = addresses.length;
    for (const address of addresses) dialOne(address);
  });

  return () => {
    isOver = true;
    cancelResolve();
    for (const abort of aborts) abort();
  };
}

function failure(reason: ConnectReason, detail: string): DialResult {
  return { ok: false, failure: reason, detail, peer: null };
}

function summaryOf(answers: readonly Answer[]): Reached {
  const met = new Set<NodeId>();
  const failures: ConnectReason[] = [];
  const details: string[] = [];
  const local = answers.filter(({ host }) => LOCALHOST.has(host));
  const isItself = local.some(({ result }) => !result.ok && result.failure === 'self');
  for (const { host, result } of answers) {
    if (result.peer && (result.ok || result.failure === 'already_connected')) met.add(result.peer);
    if (result.ok) continue;
    // If one address of `localhost` is this node, a refusal by the second address is no failure.
    if (isItself && LOCALHOST.has(host) && result.failure === 'refused') continue;
    failures.push(result.failure);
    if (result.detail !== '') details.push(result.detail);
  }
  return { met: [...met], failures, details };
}

/** Tries the targets one after the other until a node is met, while the dial is wanted. */
export function reachFirst(
  ports: ReachPorts,
  [target, ...others]: readonly [SocketAddress, ...SocketAddress[]],
  request: Omit<ReachRequest, 'target'>,
  done: (reached: Reached) => void,
): () => void {
  const [next, ...rest] = others;
  const hasFallback = others.some(({ host }) => isStoreAddress(host));
  const timeout = hasFallback ? { connectTimeoutMs: STORE_LINKS.tcpFirstMs } : {};
  let abort = reach(ports, { ...request, ...timeout, target }, (reached) => {
    const isOver = reached.met.length > 0 || next === undefined || request.isWanted?.() === false;
    if (isOver) return done(reached);
    const earlierFailure = reached.details[0] ?? `${formatAddress(target)} leads back to this node`;
    abort = reachFirst(ports, [next, ...rest], { ...request, earlierFailure }, done);
  });
  return () => abort();
}
