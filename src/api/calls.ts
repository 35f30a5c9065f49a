/** Implements `connect`, `disconnect`, `ping`, `roundTrip` and `health`. Every call settles. */
import { checkAskOptions, usableSignal } from '../actors/association/deadlines.ts';
import {
  ClusterNotStartedError,
  ConnectError,
  InvalidClusterConfigError,
  mostInformative,
  preview,
} from '../errors.ts';
import { parseSeed, type Seed, withPort } from '../membership/address.ts';
import { expectedAt } from '../membership/admission.ts';
import { NodeId } from '../membership/node-id.ts';
import { type Reached, reachFirst } from '../node/dialling/reach.ts';
import type { RunningNode } from '../node/node.ts';
import type { SocketAddress } from '../ports.ts';
import { onAbort } from '../support/on-abort.ts';
import type { NodeLifecycle } from './node-lifecycle.ts';
import type { Reports } from './reports/reports.ts';

export interface CallOptions {
  /** Timeout in milliseconds. Default 5,000. */
  readonly timeoutMs?: number | undefined;
  /** Aborting it rejects the call with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface ClusterHealth {
  /** This node's id. Null while the node is not running. */
  readonly self: NodeId | null;
  /** Whether the status of this node is `running`. */
  readonly isRunning: boolean;
  /** All connected nodes, reachable or not, in the order of `getNodeIds()`. */
  readonly connected: readonly NodeId[];
  /** The connected nodes that have answered a ping in time. */
  readonly reachable: readonly NodeId[];
  /** The connected nodes that have not answered in time. */
  readonly unreachable: readonly NodeId[];
}

const DEFAULT_TIMEOUT_MS = 5_000;

const NOOP = (): void => {};

/** Starts the work of a call. Returns a cleanup function, run when the call ends or is aborted. */
type Cancellable<T> = (resolve: (value: T) => void, reject: (error: unknown) => void) => () => void;

export class Calls {
  readonly #lifecycle: NodeLifecycle;
  readonly #reports: Reports;
  readonly #pending = new Set<(error: Error) => void>();

  constructor(lifecycle: NodeLifecycle, reports: Reports) {
    this.#lifecycle = lifecycle;
    this.#reports = reports;
  }

  rejectAll(): void {
    for (const reject of [...this.#pending]) reject(new ClusterNotStartedError());
  }

  async connect(target: string, options: CallOptions = {}): Promise<NodeId> {
    checkCallOptions(options);
    const node = this.#lifecycle.running();
    const { nodes, sessionLifecycle, sessions } = node;
    if (isSelf(node, target)) throw new ConnectError(target, 'self');
    const known = nodes.find(target);
    if (known && nodes.isConnected(known)) throw new ConnectError(target, 'already_connected');
    if (known) sessionLifecycle.resumeDialling(known);
    const before = new Set(sessions.all.filter(({ hasGreeted }) => hasGreeted));
    return this.#run<NodeId>(target, options, node, (resolve, reject) =>
      reachTarget(node, target, 'join', (reached) => {
        const [id] = reached.met;
        if (!id) return reject(failed(target, reached));
        const session = sessions.with(id);
        if (!session || !before.has(session)) this.#reports.announce(() => resolve(id));
        else reject(new ConnectError(target, 'already_connected'));
      }),
    );
  }

  /** Sends the queued messages, then closes the session. See `LocalCluster.disconnect`. */
  async disconnect(target: string): Promise<boolean> {
    const { nodes, peers, sessionLifecycle, sessions } = this.#lifecycle.running();
    // A guest is not in the membership view, so fall back to parsing its id.
    const id = nodes.find(target) ?? NodeId.tryParse(target);
    const session = id && sessions.with(id);
    if (!session) {
      parseTarget(target);
      return false;
    }
    return new Promise((resolve) => {
      sessionLifecycle.afterDrain(session, () => {
        // Look the session up again: another link may have replaced it. If the node was lost
        // meanwhile, tell its chart to stop redialling.
        const present = sessions.with(id);
        present?.send({ type: 'bye' });
        if (present) sessionLifecycle.hangUp(present);
        else peers.send(id, { type: 'hangup' });
        resolve(true);
      });
    });
  }

  async ping(target: string, options: CallOptions = {}): Promise<boolean> {
    checkCallOptions(options);
    try {
      await this.roundTrip(target, options);
      return true;
    } catch {
      return false;
    }
  }

  /** Measures a ping if there is a session with the node, and a whole handshake otherwise. */
  async roundTrip(target: string, options: CallOptions = {}): Promise<number> {
    checkCallOptions(options);
    const node = this.#lifecycle.running();
    if (isSelf(node, target)) return 0;
    const { clock, nodes, pings, sessions } = node;
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    return this.#run<number>(target, options, node, (resolve, reject) => {
      const id = nodes.find(target) ?? NodeId.tryParse(target);
      const session = id && sessions.with(id);
      if (session) {
        const isSent = pings.send(session, timeoutMs, (roundTripMs) => {
          if (roundTripMs === null) reject(new ConnectError(target, 'timeout'));
          else resolve(roundTripMs);
        });
        if (!isSent) reject(new ConnectError(target, 'busy'));
        return NOOP;
      }
      const startedAt = clock.now();
      return reachTarget(node, target, 'probe', (reached) => {
        if (reached.met.length > 0) resolve(clock.now() - startedAt);
        else reject(failed(target, reached));
      });
    });
  }

  async health(options: CallOptions = {}): Promise<ClusterHealth> {
    checkCallOptions(options);
    const { node, status } = this.#lifecycle;
    if (!node || status !== 'running') {
      return { self: null, isRunning: false, connected: [], reachable: [], unreachable: [] };
    }
    const connected = node.nodes.peerIds();
    const answers = await Promise.all(connected.map((id) => this.ping(id, options ?? {})));
    return {
      self: node.nodes.self.id,
      isRunning: true,
      connected,
      reachable: connected.filter((_, index) => answers[index]),
      unreachable: connected.filter((_, index) => !answers[index]),
    };
  }

  #run<T>(
    target: string,
    { timeoutMs = DEFAULT_TIMEOUT_MS, signal }: CallOptions,
    { clock, config }: RunningNode,
    work: Cancellable<T>,
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      if (this.#pending.size >= config.limits.maxPendingCalls) {
        return reject(new ConnectError(target, 'busy', 'too many calls are pending'));
      }
      let isSettled = false;
      let abort = NOOP;
      const finish = (end: () => void) => {
        if (isSettled) return;
        isSettled = true;
        this.#pending.delete(fail);
        clock.clearTimeout(timer);
        removeAbortListener?.();
        abort();
        end();
      };
      const fail = (error: unknown) => finish(() => reject(error));
      const timer = clock.setTimeout(
        () => fail(new ConnectError(target, 'timeout', `no answer within ${timeoutMs} ms`)),
        timeoutMs,
      );
      this.#pending.add(fail);
      const removeAbortListener = signal && onAbort(signal, () => fail(signal.reason));
      abort = work((value) => finish(() => resolve(value)), fail);
      if (isSettled) abort();
    });
  }
}

/**
 * @throws InvalidArgumentError for an unknown option or an invalid signal
 * @throws InvalidClusterConfigError for a timeout that is not a positive number
 */
function checkCallOptions(options: CallOptions | null): void {
  checkAskOptions(options);
  usableSignal(options?.signal);
  const timeoutMs = options?.timeoutMs ?? DEFAULT_TIMEOUT_MS;
  if (typeof timeoutMs === 'number' && timeoutMs > 0) return;
  const text = `timeoutMs must be a positive number, got ${preview(timeoutMs)}`;
  throw new InvalidClusterConfigError(text);
}

/** @throws InvalidNodeIdError */
function parseTarget(target: string): Seed {
  return parseSeed(withPort(target));
}

/** @throws InvalidNodeIdError */
function isSelf({ dialling, nodes }: RunningNode, target: string): boolean {
  const seed = parseTarget(target);
  // Prefer the known id to the address: a peer's id may contain an address that this node now has.
  const known = nodes.find(target);
  return known === undefined ? dialling.isOwn(seed) : known === nodes.self.id;
}

function reachTarget(
  { dialAddresses, dialling }: RunningNode,
  target: string,
  purpose: 'join' | 'probe',
  done: (reached: Reached) => void,
): () => void {
  const seed = parseTarget(target);
  const id = NodeId.tryParse(seed.text);
  const isOwn = (address: SocketAddress) => dialling.isOwn(address);
  const slots = dialling.slots.calls;
  const request = { expectedPeer: expectedAt(seed), purpose, isCall: true, slots, isOwn };
  const targets = id ? dialAddresses.of(id) : ([seed] as const);
  return reachFirst(dialling.reachPorts, targets, request, done);
}

function failed(target: string, { details, failures }: Reached): ConnectError {
  const reason = mostInformative(failures) ?? 'unreachable';
  return new ConnectError(target, reason, details.length > 0 ? details.join('; ') : undefined);
}
