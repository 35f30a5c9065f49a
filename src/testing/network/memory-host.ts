import type { Dialled, Listener, ListenHandlers, Network, SocketAddress } from '../../ports.ts';
import type { NodeClock } from '../clock/node-clock.ts';
import { MemoryLink, systemError } from './memory-link.ts';
import type { Path, PathEnd } from './memory-path.ts';
import type { ReadPace } from './segment.ts';

const FIRST_EPHEMERAL_PORT = 49_152;

/** The state shared by all processes of one machine. A machine has one IP address at a time. */
export class MemoryMachine implements PathEnd {
  address: string;
  readonly processes = new Set<MemoryHost>();
  readonly listeners = new Map<number, MemoryListener>();
  /**
   * False until the first process is created on this machine. Until then, the address is
   * unreachable.
   */
  isKnown = false;
  isPowered = true;
  pace: ReadPace | null = null;
  #nextPort = FIRST_EPHEMERAL_PORT;

  constructor(address: string) {
    this.address = address;
  }

  /** The open connection ends of all processes. */
  get links(): readonly MemoryLink[] {
    return [...this.processes].flatMap(({ links }) => [...links]);
  }

  ephemeralPort(): number {
    const port = this.#nextPort;
    this.#nextPort = port === 65_535 ? FIRST_EPHEMERAL_PORT : port + 1;
    return this.listeners.has(port) ? this.ephemeralPort() : port;
  }
}

interface MemoryListener {
  readonly owner: MemoryHost;
  readonly port: number;
  readonly handlers: ListenHandlers;
}

/** Looks up the paths and machines of the simulated network by IP address. */
interface HostNetwork {
  path(from: string, to: string): Path;
  machine(address: string): MemoryMachine;
}

/** Linux repeats a SYN after 1 s, 2 s, 4 s and so on, and gives up after two minutes. */
const SYN_WAIT_MS = 1_000;
const SYN_REPEATS = 6;

/** One process on a simulated machine. */
export class MemoryHost implements Network {
  readonly machine: MemoryMachine;
  readonly clock: NodeClock;
  readonly links = new Set<MemoryLink>();
  readonly #network: HostNetwork;
  readonly #listeners = new Set<MemoryListener>();
  #up = true;

  constructor(machine: MemoryMachine, clock: NodeClock, network: HostNetwork) {
    this.machine = machine;
    this.clock = clock;
    this.#network = network;
  }

  dial(to: SocketAddress, done: (result: Dialled) => void): () => void {
    const { address } = this.machine;
    const target = isLoopback(to.host) ? address : to.host;
    const there = this.#network.path(address, target);
    const back = this.#network.path(target, address);
    let over = false;
    let link: MemoryLink | null = null;
    const answer = (result: Dialled) => {
      this.clock.deliver(() => {
        if (over || !this.#up) return;
        over = true;
        // The remote end may have accepted the connection, although its answer was lost.
        if (!result.ok) link?.destroy();
        done(result);
      });
    };
    const send = (attempt: number) => {
      if (over || !this.#up) return;
      const retry = () =>
        attempt < SYN_REPEATS ? send(attempt + 1) : answer(failed('unreachable', 'ETIMEDOUT', to));
      const repeat = () => there.later(retry, SYN_WAIT_MS * 2 ** attempt);
      there.carry(0, () => arrive(repeat), repeat);
    };
    const arrive = (repeat: () => void) => {
      if (over || !this.#up) return;
      const listener = this.#network.machine(target).listeners.get(to.port);
      if (!listener)
        return back.carry(0, () => answer(failed('refused', 'ECONNREFUSED', to)), repeat);
      link ??= this.#establish(to, target, listener, there, back);
      const result = { ok: true, link } as const;
      back.carry(0, () => answer(result), repeat);
    };
    if (this.#network.machine(target).isKnown) send(0);
    else there.later(() => answer(failed('unreachable', 'EHOSTUNREACH', to)), there.latencyMs());
    return () => {
      if (over) return;
      over = true;
      link?.destroy();
    };
  }

  listen({ host, port: wanted }: SocketAddress, handlers: ListenHandlers): Listener {
    const { machine } = this;
    const isOwn = [machine.address, '0.0.0.0', '::'].includes(host) || isLoopback(host);
    const mayBind = isOwn && this.#up;
    const port = mayBind && wanted === 0 ? machine.ephemeralPort() : wanted;
    const isBound = mayBind && !machine.listeners.has(port);
    const listener = { owner: this, port, handlers };
    this.#listeners.add(listener);
    if (isBound) machine.listeners.set(port, listener);
    this.clock.deliver(() => {
      if (!this.#listeners.has(listener)) return;
      if (isBound) return handlers.listening({ host, port });
      const code = isOwn ? 'EADDRINUSE' : 'EADDRNOTAVAIL';
      handlers.failed(systemError(code, `listen ${code}: ${host}:${wanted}`));
    });
    return {
      close: (done) => {
        this.#stopListening(listener);
        this.clock.deliver(done);
      },
    };
  }

  /** Ends the process. With `reset`, the kernel resets the process's connections. */
  shutDown(reset: boolean): void {
    this.#up = false;
    for (const listener of this.#listeners) this.#stopListening(listener);
    for (const link of this.links) link.abandon(reset);
    this.links.clear();
  }

  #stopListening(listener: MemoryListener): void {
    const { listeners } = this.machine;
    this.#listeners.delete(listener);
    if (listeners.get(listener.port) === listener) listeners.delete(listener.port);
  }

  #establish(
    to: SocketAddress,
    target: string,
    listener: MemoryListener,
    there: Path,
    back: Path,
  ): MemoryLink {
    const { machine } = this;
    const { owner } = listener;
    const local = { host: machine.address, port: machine.ephemeralPort() };
    const near = this.#openLink(local, to, () => machine.pace);
    const farPace = () => this.#network.machine(target).pace;
    const far = owner.#openLink({ host: target, port: to.port }, local, farPace);
    near.connect(far, there, back);
    owner.clock.deliver(() => {
      if (!owner.#listeners.has(listener)) far.destroy();
      else if (owner.links.has(far)) listener.handlers.link(far);
    });
    return near;
  }

  #openLink(local: SocketAddress, remote: SocketAddress, pace: MemoryLink['pace']): MemoryLink {
    const onClosed = () => this.links.delete(link);
    const link: MemoryLink = new MemoryLink({ local, remote, clock: this.clock, pace, onClosed });
    this.links.add(link);
    return link;
  }
}

function failed(failure: 'refused' | 'unreachable', code: string, to: SocketAddress): Dialled {
  return { ok: false, failure, error: systemError(code, `connect ${code} ${to.host}:${to.port}`) };
}

function isLoopback(host: string): boolean {
  return host === '::1' || host.startsWith('127.');
}
