/** Lets the HTTP requests of this process finish in a shutdown. */
import type { ServerResponse } from 'node:http';
import { FIXED } from '../../limits.ts';
import type { Clock } from '../../ports.ts';
import { countFinite, type Duration, durationOf } from './responses.ts';
import { HttpTraffic } from './traffic.ts';
import { type HttpServer, spareIdleConnections } from './undocumented.ts';

const POLL_MS = 20;

export class HttpRequests {
  /** Whether `drain` has waited for a request that might never arrive, or might never end. */
  hasWaitedBriefly = false;
  /** Once this is set, `drain` waits only for HTTP/1 requests whose handlers have not answered. */
  isHurried = false;
  readonly #clock: Clock;
  readonly #openPageStreams: () => number;
  readonly #nodesHaveWork: () => boolean;
  readonly #traffic: HttpTraffic;
  /** The servers that `drain` has closed, each with the result of `spareIdleConnections`. */
  readonly #closed = new Map<HttpServer, () => void>();
  /** When the wait began for each request that may be endless. */
  readonly #briefWaits = new WeakMap<object, number>();

  constructor(clock: Clock, openPageStreams: () => number, nodesHaveWork: () => boolean) {
    this.#nodesHaveWork = nodesHaveWork;
    this.#openPageStreams = openPageStreams;
    this.#clock = clock;
    this.#traffic = new HttpTraffic(clock);
  }

  get isServing(): boolean {
    return this.#traffic.isServing;
  }

  /** A server without a session counts too, because its clients may be about to reconnect. */
  get hasHttp2Servers(): boolean {
    return [...this.#traffic.servers.keys()].some((server) => 'updateSettings' in server);
  }

  /** The number of running requests that will end by themselves. */
  get finiteCount(): number {
    return countFinite(this.#responses, this.#openPageStreams()) + this.#streams('finite').length;
  }

  /** The number of those requests for which `drain` waits. */
  get awaitedCount(): number {
    if (!this.isHurried) return this.finiteCount;
    const unanswered = this.#responses.filter(({ writableEnded }) => !writableEnded);
    return countFinite(unanswered, this.#openPageStreams());
  }

  get #responses(): ServerResponse[] {
    return [...this.#traffic.connections.values()].flatMap((each) => each.responses);
  }

  /** The number of running requests of which nothing shows whether they will end. */
  get uncertainCount(): number {
    return this.#uncertain().length;
  }

  /**
   * Waits for the running requests, as `Duration` describes. Resolves to the number of finite
   * requests that still run at the deadline.
   */
  async drain(
    deadline: number,
    { closesServers }: { readonly closesServers: boolean },
  ): Promise<number> {
    const after = (ms: number) => Math.min(deadline, this.#clock.now() + ms);
    if (closesServers) {
      await this.#stopListening(after(FIXED.acceptQueueMs));
      await this.#awaitArrivals(after(FIXED.briefWaitMs));
    }
    for (;;) {
      if (closesServers) this.#closeServers({ awaitsArrivals: false });
      const briefUntil = this.#briefWaitsEnd();
      const until = this.awaitedCount > 0 ? deadline : Math.min(deadline, briefUntil);
      if (until <= this.#clock.now()) break;
      await this.#pause(until);
    }
    const count = this.finiteCount;
    const isAllSent = count === 0 && !this.#unsent.some(({ writableEnded }) => writableEnded);
    for (const [server, stopSparing] of this.#closed) {
      stopSparing();
      // A further request would find the node stopped. But this call also destroys a response that
      // has ended and is not sent yet.
      if (isAllSent && 'closeIdleConnections' in server) server.closeIdleConnections();
    }
    return count;
  }

  /**
   * Waits until the clients of HTTP/2 downloads that may be in transit have closed their
   * connections, or until the deadline. Resolves to the number of those that have
   * not. A client keeps acknowledging data, and after an exit that would reset the connection and
   * discard the rest.
   */
  async awaitDownloads(deadline: number): Promise<number> {
    for (;;) {
      // A connection that still has a stream, such as an endless one, would never close.
      const { length } = [...this.#traffic.downloads].filter(
        ([socket, until]) => socket.writableEnded && until > this.#clock.now(),
      );
      if (length === 0 || this.isHurried || deadline <= this.#clock.now()) return length;
      await this.#pause(deadline);
    }
  }

  /** Waits until no response has unsent data. Resolves to the number of those that are too late. */
  async awaitUnsent(deadline: number): Promise<number> {
    await this.#readSockets();
    for (let wasSent = false; !this.isHurried && this.#clock.now() < deadline;) {
      // Look twice, because a handler may still be compressing the last items.
      const isSent = this.#unsent.length === 0;
      if (isSent && wasSent) break;
      wasSent = isSent;
      await this.#pause(deadline);
    }
    return this.#unsent.length;
  }

  get #unsent(): readonly { readonly writableEnded: boolean }[] {
    const all = [...this.#responses, ...this.#traffic.streams.keys()];
    return all.filter(({ destroyed, writableLength }) => !destroyed && writableLength > 0);
  }

  close(): void {
    this.#traffic.close();
  }

  /**
   * Closes the servers once they have accepted the connections in the operating system's queue,
   * which would otherwise be reset. Node.js accepts only one in each iteration of its event loop.
   */
  async #stopListening(limit: number): Promise<void> {
    const traffic = this.#traffic;
    for (let seen = 0; seen < traffic.arrivals && this.#clock.now() < limit;) {
      seen = traffic.arrivals;
      await this.#readSockets();
    }
    this.#closeServers({ awaitsArrivals: true });
  }

  /**
   * Waits for the requests that may be on their way, and then closes the connections that have
   * stayed idle. If one connection was just used, a request is expected on all of them, because a
   * client with a pool turns to its older connections as the recent ones close.
   */
  async #awaitArrivals(limit: number): Promise<void> {
    const { connections, handshakes } = this.#traffic;
    let usedAt = Number.NEGATIVE_INFINITY;
    for (;;) {
      const idle = [...connections.values()].filter(({ state }) => state === 'idle');
      const times = [...handshakes.values(), ...idle.map((connection) => connection.usedAt)];
      const isBusy = this.awaitedCount > 0;
      usedAt = isBusy ? this.#clock.now() : Math.max(usedAt, latestOf(times));
      const expectedUntil = this.#briefWaitAfter(times.length > 0 ? [usedAt] : []);
      const briefUntil = Math.max(expectedUntil, this.#briefWaitsEnd());
      const until = isBusy ? limit : Math.min(limit, briefUntil);
      if (until <= this.#clock.now()) break;
      await this.#pause(until);
      this.#closeServers({ awaitsArrivals: true });
    }
    for (const connection of connections.values()) connection.closeIfIdle();
  }

  /** Until when to wait for the requests that may be endless. Starts the wait for each new one. */
  #briefWaitsEnd(): number {
    const times = [...this.#uncertain(), ...this.#streams('streaming')].map((request) => {
      const since = this.#briefWaits.get(request) ?? this.#clock.now();
      this.#briefWaits.set(request, since);
      return since;
    });
    return this.#briefWaitAfter(times);
  }

  #briefWaitAfter(times: readonly number[]): number {
    const until = latestOf(times) + FIXED.briefWaitMs;
    this.hasWaitedBriefly ||= until > this.#clock.now();
    return until;
  }

  #uncertain(): object[] {
    const connections = [...this.#traffic.connections.values()];
    const receiving = connections.filter(({ state }) => state === 'receiving');
    return [...receiving, ...this.#streams('uncertain')];
  }

  #streams(duration: Duration): object[] {
    return [...this.#traffic.streams]
      .filter(([stream, headers]) => durationOf(stream, headers) === duration)
      .map(([stream]) => stream)
      .filter((stream) => !this.#traffic.isDeferred(stream));
  }

  /** Whether the handler of an HTTP/1 request runs, or may yet run. */
  #hasHttp1Work(awaitsArrivals: boolean): boolean {
    if (countFinite(this.#responses, this.#openPageStreams()) > 0) return true;
    const connections = awaitsArrivals ? [...this.#traffic.connections.values()] : [];
    return connections.some(({ state }) => state === 'idle' || state === 'receiving');
  }

  #closeServers({ awaitsArrivals }: { readonly awaitsArrivals: boolean }): void {
    const nodesHaveWork = this.#nodesHaveWork();
    if (!nodesHaveWork && !this.#hasHttp1Work(awaitsArrivals)) this.#traffic.endOwnCalls();
    for (const server of this.#traffic.servers.keys()) {
      if (!server.listening || this.#closed.has(server)) continue;
      // The node's remaining work may still need another server, such as one for WebSockets.
      if (!this.#traffic.servesRequests(server, nodesHaveWork)) continue;
      this.#closed.set(server, spareIdleConnections(server));
      // Call the server's own method, because the application may have wrapped it.
      server.close();
    }
    this.#traffic.refuseReuse();
  }

  async #pause(until: number): Promise<void> {
    const delayMs = Math.min(POLL_MS, until - this.#clock.now());
    await new Promise<void>((resolve) => this.#clock.setTimeout(resolve, delayMs));
    await this.#readSockets();
  }

  /** Lets Node.js read the requests that have arrived, or their connections would look idle. */
  #readSockets(): Promise<void> {
    return new Promise((resolve) => this.#clock.afterPoll(resolve));
  }
}

function latestOf(times: readonly number[]): number {
  return times.reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY);
}
