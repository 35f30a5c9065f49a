/** The option `stopOnSignals`. All nodes of a process share one listener for each signal. */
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
  'and not through `npm` or `npx`.';
const LONGER_ADVICE =
  'To wait longer, pass the promise of the handler to `Cluster.waitUntil`, and raise ' +
  '`leaveTimeoutMs`.';
/**
 * The key of the shared listener. It is global, because with two copies of the package, each would
 * see the other's listener and leave it to that one to exit the process.
 */
const SHARED = Symbol.for('chartmesh.signals');

type Signal = NodeJS.Signals;
/** `endsProcess` is true if the process exits as soon as all nodes have stopped. */
type Stop = (endsProcess: boolean) => Promise<void>;
/** Notifies the peers of the stop, and resolves once they know of it. */
type Announce = () => Promise<void>;

type Work = {
  /** Whether the node may run code of the application while it stops. */
  hasWork(): boolean;
  /** Once its own work has ended, the node can still make calls for as long as it `isNeeded`. */
  stayWhile(isNeeded: () => boolean): void;
  /** How long the node's stop waits for streams, or 0 if it has never read one. */
  streamsMs?(): number;
  /** How long the node's stop waits for the promises of `waitUntil`, or 0 if none is pending. */
  promisesMs?(): number;
};
type Hooks = Work & { readonly announce: Announce };

/**
 * On SIGTERM or SIGINT, calls `announce`, drains the HTTP requests, and calls `stop`. Returns a
 * function that cancels this.
 */
export function stopOnSignals(stop: Stop, announce: Announce, work: Work): () => void {
  const shutdown: Shutdown = Reflect.get(globalThis, SHARED) ?? new Shutdown();
  return shutdown.add(stop, announce, work);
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

class Shutdown {
  /** The time of the first signal. */
  beganAt: number | undefined;
  endsProcess = false;
  readonly #stops = new Map<Stop, Hooks>();
  readonly #requests = new HttpRequests(systemClock, openPageStreams, () => this.#haveWork());
  readonly #listener = (signal: Signal): void => void this.#run(signal);
  #isAwaitingPeers = false;

  constructor() {
    Reflect.set(globalThis, SHARED, this);
    // The listener must run first, to count those that the application has added with `once`.
    for (const signal of SIGNALS) process.prependListener(signal, this.#listener);
  }

  add(stop: Stop, announce: Announce, work: Work): () => void {
    this.#stops.set(stop, { announce, ...work });
    return () => {
      this.#stops.delete(stop);
      if (this.#stops.size === 0 && this.beganAt === undefined) this.#close();
    };
  }

  async #run(signal: Signal): Promise<void> {
    if (this.beganAt !== undefined) return this.#exitEarly(signal, this.beganAt);
    this.beganAt = systemClock.now();
    const endsProcess = process.listenerCount(signal) === 1;
    this.endsProcess = endsProcess;
    const announced = Promise.allSettled(
      [...this.#stops.values()].map(({ announce }) => announce()),
    );
    if (endsProcess) await this.#awaitPeers(announced);
    const late = await this.#requests.drain({ closesServers: endsProcess });
    const responsesMs = this.#responsesMs();
    const responsesEndAt = systemClock.now() + responsesMs;
    if (responsesMs === 0) await this.#warnOfLate(late, endsProcess);
    let isDrained = late === 0;
    if (endsProcess && isDrained && this.#requests.hasHttp2Servers && this.#haveWork())
      isDrained = await this.#stopAndCloseHttp2();
    else await Promise.allSettled([...this.#stops.keys()].map((stop) => stop(endsProcess)));
    if (responsesMs > 0) isDrained = await this.#sendResponses(responsesEndAt);
    // A server is known only from its first connection, which may have arrived during the stop.
    if (endsProcess && isDrained) await this.#drainRequests(true);
    if (endsProcess) await this.#exit();
    this.#close();
    await warnIfAlive(signal);
  }

  /** How long HTTP responses may continue while the nodes stop. */
  #responsesMs(): number {
    const limits = [...this.#stops.values()].flatMap(({ promisesMs, streamsMs }) => [
      promisesMs?.() ?? 0,
      this.endsProcess ? (streamsMs?.() ?? 0) : 0,
    ]);
    return Math.max(0, ...limits);
  }

  /**
   * A slow client may hold back a response whose stream or handler has ended. Resolves to whether
   * all responses were sent in time.
   */
  async #sendResponses(deadline: number): Promise<boolean> {
    const count = await this.#requests.awaitUnsent(deadline);
    if (count === 0) return true;
    await warnOfCutOff(
      `${httpRequests(count)} did not finish in time, and will be cut off. ${LONGER_ADVICE}`,
    );
    return false;
  }

  #haveWork(): boolean {
    return [...this.#stops.values()].some(({ hasWork }) => hasWork());
  }

  /**
   * Stops the nodes, and closes the HTTP/2 servers that have stayed open for their work as soon as
   * that work has ended. The last requests of those servers can thus still call other nodes.
   */
  async #stopAndCloseHttp2(): Promise<boolean> {
    let draining: Promise<boolean> | undefined;
    let hasDrained = false;
    const isNeeded = (hooks: Hooks) => {
      hooks.hasWork = () => false;
      if (this.#haveWork()) return true;
      draining ??= this.#drainRequests(true).finally(() => {
        hasDrained = true;
      });
      return !hasDrained;
    };
    for (const hooks of this.#stops.values()) hooks.stayWhile(() => isNeeded(hooks));
    await Promise.allSettled([...this.#stops.keys()].map((stop) => stop(true)));
    return draining ?? true;
  }

  async #exit(): Promise<void> {
    await this.#warnOfLate(await this.#requests.awaitDownloads(), true);
    const count = this.#requests.uncertainCount;
    if (count > 0) {
      await warnOfCutOff(
        `${httpRequests(count)} will be cut off. The stop waits only ${FIXED.briefWaitMs} ms for ` +
          'a request that may never end: one whose headers are incomplete, a gRPC call, or an ' +
          'HTTP/2 response that has begun without a length. Set `content-length` on downloads, ' +
          'or handle the signal yourself instead of using `stopOnSignals`.',
      );
    }
    process.exit();
  }

  /** Ends the process on a second signal. */
  async #exitEarly(signal: Signal, beganAt: number): Promise<void> {
    const requests = this.#requests;
    const mayBeRepeat = systemClock.now() - beganAt < FIXED.repeatedSignalMs;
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
  async #drainRequests(endsProcess: boolean): Promise<boolean> {
    const count = await this.#requests.drain({ closesServers: endsProcess });
    await this.#warnOfLate(count, endsProcess);
    return count === 0;
  }

  async #warnOfLate(count: number, endsProcess: boolean): Promise<void> {
    if (count === 0) return;
    const outcome = endsProcess ? 'will be cut off' : 'will find the node stopped';
    const message = this.#requests.isHurried
      ? `${httpRequests(count)} ${outcome}, because of a second signal. ${NPM_ADVICE}`
      : `${httpRequests(count)} did not finish within ${FIXED.httpDrainMs} ms of the signal, and ${outcome}. ` +
        LONGER_ADVICE;
    await warnOfCutOff(message);
  }

  #close(): void {
    Reflect.deleteProperty(globalThis, SHARED);
    for (const signal of SIGNALS) process.off(signal, this.#listener);
    this.#requests.close();
  }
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
