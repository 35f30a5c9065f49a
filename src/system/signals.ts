/** Stops the nodes of a process on a signal. They all share one listener for each signal. */
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { FIXED } from '../limits.ts';
import { counted } from '../support/plurals.ts';
import { systemClock } from './clock.ts';
import { HttpRequests } from './http/requests.ts';
import { printToStderr, warnProcess } from './output.ts';
import { openPageStreams } from './page-streams.ts';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;
const NPM_ADVICE =
  'npm may have repeated the first one. To avoid that, start the program with `node`, ' +
  'and not through `npm`, `npx` or a watcher other than `node --watch`.';
const UNSTOPPED =
  'chartmesh: the process exits before its node has stopped, so its rooms and actors are lost, and ' +
  'its running steps are repeated. In your signal listener, await `Cluster.stop()` before the exit.';
const LONGER_ADVICE = 'To wait longer, raise `leaveTimeoutMs`.';
/**
 * The key of the shared listener. It is global, because with two copies of the package, each would
 * see the other's listener and leave it to that one to exit the process. Raise its number with each
 * change of `SignalledNode` or `SignalStop` that an older copy could not work with.
 */
const SHARED = Symbol.for('chartmesh.signals.2');

type Signal = NodeJS.Signals;

/** What a stopping node needs to know about its process. */
export interface SignalStop {
  /** Whether the process exits as soon as all nodes have stopped. */
  readonly endsProcess: boolean;
  /** The time since the signal. */
  readonly elapsedMs: number;
  /** Resolves once the HTTP requests that the process has accepted have ended. */
  readonly drained: Promise<unknown>;
  areRunning(): boolean;
  /** Whether later requests still need the node. It is polled once the node's work has ended. */
  needNode(): boolean;
}

export interface SignalledNode {
  /** True if `stopOnSignals` is not set. The node then leaves the signal to any other listener. */
  readonly isImplicit: boolean;
  /**
   * True if the node does not ask for SIGINT, so that Ctrl-C ends even a script that computes. If
   * another node of the process listens for SIGINT, that signal stops both.
   */
  readonly leavesSigint?: boolean;
  readonly leaveTimeoutMs: number;
  /** Notifies the peers of the stop, and resolves once they know of it. */
  announce(): Promise<void>;
  stop(signal: SignalStop): Promise<void>;
  /** Whether the node may run code of the application while it stops. */
  hasWork(): boolean;
  /** Whether the node has ever read a stream, which a response may be forwarding. */
  hasReadStream(): boolean;
  /** Whether a promise of `waitUntil` is pending. */
  hasPromises(): boolean;
  /** Whether the node's stop may be the reason for this error of a call. */
  hasRefused(error: unknown): boolean;
}

/** Stops the node on SIGTERM or SIGINT. Returns a function that cancels this. */
export function stopOnSignals(node: SignalledNode): () => void {
  const shutdown: Shutdown = Reflect.get(globalThis, SHARED) ?? new Shutdown();
  return shutdown.add(node);
}

/** Whether a signal has begun to stop the nodes of this process, and they have not all stopped. */
export function isShuttingDown(): boolean {
  const shutdown: Shutdown | undefined = Reflect.get(globalThis, SHARED);
  return shutdown?.beganAt !== undefined;
}

/** Whether the process will exit as soon as its nodes have stopped. */
export function isExiting(): boolean {
  const shutdown: Shutdown | undefined = Reflect.get(globalThis, SHARED);
  return shutdown?.endsProcess === true;
}

/** Whether the process is about to exit, and the error comes from the stop of its nodes. */
export function isCutOff(error: unknown): boolean {
  const shutdown: Shutdown | undefined = Reflect.get(globalThis, SHARED);
  return (
    shutdown?.endsProcess === true && [...shutdown.nodes].every((node) => node.hasRefused(error))
  );
}

class Shutdown {
  /** The time of the first signal. */
  beganAt: number | undefined;
  endsProcess = false;
  readonly nodes = new Set<SignalledNode>();
  /** The nodes whose own work has ended in the stop. */
  readonly #finished = new Set<SignalledNode>();
  #limitMs = 0;
  readonly #requests = new HttpRequests(systemClock, openPageStreams, () => this.#haveWork());
  readonly #listener = (signal: Signal): void => void this.#run(signal);
  #isAwaitingPeers = false;
  /** The signal whose listener has just removed itself, as one does that was added with `once`. */
  #justHandled: string | symbol | undefined;
  readonly #onRemoval = (event: string | symbol): void => {
    this.#justHandled = event;
    queueMicrotask(() => {
      this.#justHandled = undefined;
    });
  };

  add(node: SignalledNode): () => void {
    Reflect.set(globalThis, SHARED, this);
    // Deno ignores the order that `prependListener` asks for.
    if (process.versions.deno && this.nodes.size === 0)
      process.on('removeListener', this.#onRemoval);
    for (const signal of SIGNALS) {
      if (signal === 'SIGINT' && node.leavesSigint) continue;
      // The listener must run first, to count those that the application has added with `once`.
      if (!process.listeners(signal).includes(this.#listener))
        process.prependListener(signal, this.#listener);
    }
    this.nodes.add(node);
    return () => {
      this.nodes.delete(node);
      if (this.beganAt !== undefined) return;
      if (this.nodes.size === 0) this.#close();
      else if (this.nodes.values().every(({ leavesSigint }) => leavesSigint))
        process.off('SIGINT', this.#listener);
    };
  }

  async #run(signal: Signal): Promise<void> {
    if (this.beganAt !== undefined) return this.#exitEarly(signal, this.beganAt);
    const isAlone = process.listenerCount(signal) - signalExitListeners() <= 1;
    const endsProcess = isAlone && this.#justHandled !== signal;
    const nodes = [...this.nodes].filter(({ isImplicit }) => endsProcess || !isImplicit);
    // Step aside before the other listeners run, since some end the process only if they are alone.
    if (nodes.length === 0) {
      // A node that has always been alone hands nothing over.
      const hasPeer = this.nodes.values().some(({ leavesSigint }) => !leavesSigint);
      if (hasPeer) process.once('exit', () => this.#haveWork() && printToStderr(UNSTOPPED));
      return void process.off(signal, this.#listener);
    }
    const beganAt = systemClock.now();
    this.beganAt = beganAt;
    this.endsProcess = endsProcess;
    this.#limitMs = Math.max(...nodes.map(({ leaveTimeoutMs }) => leaveTimeoutMs));
    const announced = Promise.allSettled(nodes.map((node) => node.announce()));
    if (endsProcess) await this.#awaitPeers(announced);
    const hasResponses = nodes.some(
      (node) => node.hasPromises() || (endsProcess && node.hasReadStream()),
    );
    let isDrained = await this.#stop(nodes, beganAt);
    const deadline = this.#lateDeadline();
    if (isDrained && hasResponses) isDrained = await this.#sendResponses(deadline);
    // A server is known only from its first connection, which may have arrived during the stop.
    if (endsProcess && isDrained) await this.#drainRequests(deadline);
    if (endsProcess) {
      await this.#awaitDownloads(deadline);
      if (nodes.some(({ isImplicit }) => !isImplicit)) process.exit();
    }
    this.#close();
    if (endsProcess) raise(signal);
    else await warnIfAlive(signal);
  }

  /**
   * Drains the HTTP requests while the nodes stop. HTTP/2 servers that have stayed open for the
   * work of the nodes close as soon as that work has ended, so that their last requests can still
   * call other nodes. Resolves to whether all requests have finished in time.
   */
  async #stop(nodes: readonly SignalledNode[], beganAt: number): Promise<boolean> {
    let phase: 'first' | 'open' | 'last' | 'over' = 'first';
    const drained = this.#drainRequests(beganAt + this.#limitMs).then((isDrained) => {
      const staysOpen = this.endsProcess && this.#requests.hasHttp2Servers && this.#haveWork();
      phase = isDrained && staysOpen ? 'open' : 'over';
      return isDrained;
    });
    let result = drained;
    const needNode = (node: SignalledNode) => {
      if (phase === 'open') this.#finished.add(node);
      if (phase === 'open' && !this.#haveWork()) {
        phase = 'last';
        result = this.#drainRequests(this.#lateDeadline()).finally(() => {
          phase = 'over';
        });
      }
      return phase !== 'over';
    };
    const stop = (node: SignalledNode) =>
      node.stop({
        endsProcess: this.endsProcess,
        elapsedMs: systemClock.now() - beganAt,
        drained,
        areRunning: () => phase === 'first',
        needNode: () => needNode(node),
      });
    await Promise.allSettled(nodes.map(stop));
    return result;
  }

  /** A request that has arrived during the stop gets a moment, even if the limit has passed. */
  #lateDeadline(): number {
    const briefMs = Math.min(FIXED.briefWaitMs, this.#limitMs);
    return Math.max((this.beganAt ?? 0) + this.#limitMs, systemClock.now() + briefMs);
  }

  /**
   * A slow client may hold back a response whose stream or handler has ended. Resolves to whether
   * all responses were sent in time.
   */
  async #sendResponses(deadline: number): Promise<boolean> {
    const count = await this.#requests.awaitUnsent(deadline);
    await this.#warnOfLate(count);
    return count === 0;
  }

  #haveWork(): boolean {
    return [...this.nodes].some((node) => !this.#finished.has(node) && node.hasWork());
  }

  async #awaitDownloads(deadline: number): Promise<void> {
    await this.#warnOfLate(await this.#requests.awaitDownloads(deadline));
    const count = this.#requests.uncertainCount;
    if (count > 0) {
      await warnOfCutOff(
        `${httpRequests(count)} will be cut off. The stop waits only ${FIXED.briefWaitMs} ms for ` +
          'a request that may never end: one whose headers are incomplete, a gRPC call, or an ' +
          'HTTP/2 response that has begun without a length. Set `content-length` on downloads, ' +
          'or handle the signal yourself.',
      );
    }
  }

  /** Ends the process on a second signal. */
  async #exitEarly(signal: Signal, beganAt: number): Promise<void> {
    const requests = this.#requests;
    const mayBeRepeat = systemClock.now() - beganAt < FIXED.repeatedSignalMs;
    if (mayBeRepeat && signal === 'SIGINT' && isWatched()) return;
    // npm forwards a Ctrl-C, so the process gets it twice. The waits for peers and for connections
    // delay the stop, so they must equally delay the exit that this second signal causes.
    // A download or an HTTP/2 request may outlast that delay, and must not cost the node its stop.
    requests.isHurried ||= mayBeRepeat;
    const wasDelayed = requests.hasWaitedBriefly || requests.awaitedCount < requests.finiteCount;
    if (this.#isAwaitingPeers || (mayBeRepeat && wasDelayed)) {
      await sleep(FIXED.leavingNoticeMs + FIXED.routedRequestsMs);
      if (requests.hasWaitedBriefly) await sleep(FIXED.briefWaitMs);
    }
    // These are not warnings, because Node.js prints a warning only in a later tick.
    const count = requests.finiteCount + requests.uncertainCount;
    if (count > 0) printToStderr(`chartmesh: a second signal cuts off ${httpRequests(count)}.`);
    if (mayBeRepeat) {
      printToStderr(
        `chartmesh: a second signal (${signal}) ends the process before its stop has finished. ` +
          NPM_ADVICE,
      );
    }
    // Raising the signal again would not work for PID 1 of a container.
    process.exit(128 + constants.signals[signal]);
  }

  /** Peers route requests to this process until they know that it is leaving. */
  async #awaitPeers(announced: Promise<unknown>): Promise<void> {
    this.#isAwaitingPeers = true;
    await announced;
    if (this.#requests.isServing) await sleep(FIXED.routedRequestsMs);
    this.#isAwaitingPeers = false;
  }

  /** Resolves to whether all requests have finished in time. */
  async #drainRequests(deadline: number): Promise<boolean> {
    const count = await this.#requests.drain(deadline, { closesServers: this.endsProcess });
    await this.#warnOfLate(count);
    return count === 0;
  }

  async #warnOfLate(count: number): Promise<void> {
    if (count === 0) return;
    const outcome = this.endsProcess ? 'will be cut off' : 'will find the node stopped';
    const message = this.#requests.isHurried
      ? `${httpRequests(count)} ${outcome}, because of a second signal. ${NPM_ADVICE}`
      : `${httpRequests(count)} did not finish within ${this.#limitMs} ms of the signal, and ${outcome}. ` +
        LONGER_ADVICE;
    await warnOfCutOff(message);
  }

  #close(): void {
    Reflect.deleteProperty(globalThis, SHARED);
    process.off('removeListener', this.#onRemoval);
    for (const signal of SIGNALS) process.off(signal, this.#listener);
    this.#requests.close();
  }
}

/**
 * The number of listeners of the package signal-exit, which only waits to be the last listener of a
 * signal. Its versions 3 and 4 publish these counts so that their copies recognize each other.
 */
function signalExitListeners(): number {
  const emitters = [
    Reflect.get(process, '__signal_exit_emitter__'),
    Reflect.get(globalThis, Symbol.for('signal-exit emitter')),
  ];
  return emitters.reduce((sum, emitter) => sum + (Number(emitter?.count) || 0), 0);
}

/** Whether the process runs under `node --watch`, which forwards a Ctrl-C as npm does. */
function isWatched(): boolean {
  // Deno needs a permission to read the environment.
  return !process.versions.deno && process.env.WATCH_REPORT_DEPENDENCIES !== undefined;
}

/** Ends the process by the signal, so that an interrupted program does not look successful. */
function raise(signal: Signal): never {
  // This runs the hooks of signal-exit.
  process.emit(signal, signal);
  process.kill(process.pid, signal);
  // PID 1 of a container survives its own signal.
  process.exit(128 + constants.signals[signal]);
}

async function warnOfCutOff(message: string): Promise<void> {
  warnProcess(message, 'CHARTMESH_REQUESTS_CUT_OFF');
  // Wait, since Node.js prints a warning only in a later tick.
  await new Promise<void>((resolve) => systemClock.afterPoll(resolve));
}

/**
 * Warns if the process still runs after the stop. Another listener for the signal, such as a
 * library's, may only flush its data, and then nothing ends the process.
 */
async function warnIfAlive(signal: Signal): Promise<void> {
  await sleep(FIXED.exitWarningMs, undefined, { ref: false });
  const message =
    `The node stopped on ${signal} ${FIXED.exitWarningMs} ms ago, but the process still runs. ` +
    `The application or a library also listens for ${signal}, so \`stopOnSignals\` closes no ` +
    'server and does not exit. In a listener of your own, close your servers, await ' +
    '`Cluster.stop()`, and call `process.exit()`.';
  warnProcess(message, 'CHARTMESH_NO_EXIT');
}

function httpRequests(count: number): string {
  return counted(count, 'HTTP request');
}
