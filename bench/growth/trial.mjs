// The phases that a cluster goes through at each size. Each phase returns its figures.
import { setTimeout as wait } from 'node:timers/promises';
import { nameOf, nowMs } from './layout.mjs';
import { costOf, rssBytesOf } from './usage.mjs';

const JOINING_AT_ONCE = 5;
const REPLACEMENTS = 3;
/** Long enough for new nodes to check their advertised addresses, and for one heartbeat. */
const SETTLE_MS = 5_000;
const POLL_MS = 100;
/** The default interval. All nodes of a host send their heartbeats at the same moment. */
export const HEARTBEAT_MS = 5_000;

export class Trial {
  #system;
  #idleMs;
  /** The running nodes, oldest first. No index is used twice. */
  #indexes = [];
  #nextIndex = 0;
  #formingMs = 0;
  #formingCpuMs = 0;
  /** The cores that the idle cluster uses at its present size. */
  #idleCores = 0;
  /** When the benchmark began to end each node, by name. */
  #endedAt = new Map();
  #downs = [];

  constructor(system, idleMs) {
    this.#system = system;
    this.#idleMs = idleMs;
  }

  end() {
    return this.#system.end();
  }

  /** The reports about nodes that the benchmark had not ended, since the cluster's start. */
  get falseDowns() {
    const isTrue = ({ name, at }) => this.#endedAt.has(name) && at >= this.#endedAt.get(name);
    return this.#downs.filter((down) => !isTrue(down)).length;
  }

  async form(size) {
    const { ms, cpuMs } = await costOf(this.#system, async () => {
      if (this.#indexes.length === 0) await this.#add();
      while (this.#indexes.length < size) {
        const length = Math.min(JOINING_AT_ONCE, size - this.#indexes.length);
        await Promise.all(Array.from({ length }, () => this.#add()));
      }
      await this.untilAllCount(size);
    });
    this.#formingMs += ms;
    this.#formingCpuMs += cpuMs;
    return {
      'nodes per process': Math.ceil(size / this.#system.pids().length),
      'forming, with the smaller sizes: s': this.#formingMs / 1_000,
      'forming, with the smaller sizes: CPU s': this.#formingCpuMs / 1_000,
    };
  }

  async idle(size) {
    const system = this.#system;
    await wait(SETTLE_MS);
    const { ms, cpuMs, bytes } = await costOf(system, () => wait(this.#idleMs));
    this.#idleCores = cpuMs / ms;
    await this.untilAllCount(size);
    return {
      'idle node: % of a core': (100 * cpuMs) / ms / size,
      'idle node: kB/s sent': bytes / ms / size,
      ...(system.heapBytes && { 'idle node: MB of heap': (await system.heapBytes()) / size / 1e6 }),
    };
  }

  /**
   * The first steps of a rolling deploy. The seed stays. Their cost is what the cluster uses beyond
   * its idle load. That load comes in bursts, so the measurement lasts whole heartbeat intervals.
   */
  async replace(size) {
    let joinMs = 0;
    const { ms, cpuMs } = await costOf(this.#system, async () => {
      const firstAt = nowMs();
      for (let step = 0; step < REPLACEMENTS; step += 1) {
        const [oldest] = this.#indexes.splice(1, 1);
        this.#endedAt.set(nameOf(oldest), nowMs());
        await this.#system.stop(oldest);
        await this.untilAllCount(size - 1);
        const beganAt = nowMs();
        const name = await this.#add();
        await this.untilAllCount(size);
        if (this.#system.hasTopic) await this.#untilAll(({ lastMessage }) => lastMessage === name);
        joinMs += nowMs() - beganAt;
      }
      await wait(HEARTBEAT_MS - ((nowMs() - firstAt) % HEARTBEAT_MS));
    });
    const idleCpuMs = this.#idleCores * ms;
    return {
      'replacement: ms until all know the new node': joinMs / REPLACEMENTS,
      'replacement: CPU ms above the idle load': (cpuMs - idleCpuMs) / REPLACEMENTS,
      'replacement: CPU ms of idle load, subtracted': idleCpuMs / REPLACEMENTS,
    };
  }

  async kill(size) {
    const { ms, rssBytes } = await this.#loseOne(size, 'SIGKILL');
    return { 'process with one node: MB of RSS': rssBytes / 1e6, 'kill: ms until all know': ms };
  }

  async freeze(size) {
    const { ms, avoidedMs } = await this.#loseOne(size, 'SIGSTOP');
    return { 'freeze: ms until all avoid it': avoidedMs, 'freeze: ms until all know': ms };
  }

  async #add() {
    const index = this.#nextIndex++;
    this.#indexes.push(index);
    await this.#system.start(index);
    return nameOf(index);
  }

  /** Adds a node in a process of its own, and sends that process the signal. */
  async #loseOne(size, signal) {
    const index = this.#nextIndex++;
    const child = await this.#system.startAlone(index);
    await this.untilAllCount(size + 1);
    await wait(SETTLE_MS);
    const endWatch = await this.#system.watchAvailability?.(index);
    const [rssBytes, sentAt] = [rssBytesOf(child.pid), nowMs()];
    this.#endedAt.set(nameOf(index), sentAt);
    child.kill(signal);
    await this.untilAllCount(size);
    child.kill('SIGKILL');
    const times = this.#downs.filter(({ name }) => name === nameOf(index)).map(({ at }) => at);
    const downAt = Math.max(...times);
    // Serf reports no suspicion to applications, so they avoid a member only once it has failed.
    const avoidedAt = endWatch ? await endWatch() : downAt;
    return { ms: downAt - sentAt, avoidedMs: avoidedAt - sentAt, rssBytes };
  }

  /** Waits until each node counts this many members, including itself. */
  untilAllCount(size) {
    return this.#untilAll(({ members }) => members === size);
  }

  /** The time limit of the phase bounds this wait. */
  async #untilAll(isReady) {
    for (;;) {
      const { nodes, downs } = await this.#system.status();
      this.#downs = this.#downs.concat(downs);
      if (nodes.every(isReady)) return;
      await wait(POLL_MS);
    }
  }
}
