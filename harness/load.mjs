// Sends pings to several nodes at a steady rate, one at a time to each node.
import { setTimeout as wait } from 'node:timers/promises';

/** Number of failures kept in full text. */
const KEPT = 5;

export class Load {
  tally = { count: 0, failed: 0, longestMs: 0, failures: [] };
  #cluster;
  #loops = new Map();

  constructor(cluster) {
    this.#cluster = cluster;
  }

  /** Sets the nodes to ping. Resolves when no ping to any earlier node is under way. */
  async aim(targets, everyMs) {
    const ended = [];
    for (const [target, loop] of this.#loops) {
      if (targets.includes(target)) continue;
      loop.isWanted = false;
      this.#loops.delete(target);
      ended.push(loop.over);
    }
    for (const target of targets) {
      if (this.#loops.has(target)) continue;
      const loop = { isWanted: true, over: null };
      loop.over = this.#ask(target, everyMs, loop);
      this.#loops.set(target, loop);
    }
    await Promise.all(ended);
    return this.tally;
  }

  async #ask(target, everyMs, loop) {
    while (loop.isWanted) {
      const startedAt = performance.now();
      await this.#askOnce(target);
      this.tally.longestMs = Math.max(this.tally.longestMs, performance.now() - startedAt);
      await wait(everyMs);
    }
  }

  async #askOnce(target) {
    this.tally.count += 1;
    try {
      // Without a connection, a ping would include a handshake, and hide the measured time.
      if (!this.#cluster.isNodeConnected(target)) throw new Error('not connected');
      await this.#cluster.roundTrip(target, { timeoutMs: 2_000 });
    } catch (error) {
      this.tally.failed += 1;
      if (this.tally.failures.length < KEPT) this.tally.failures.push(`${target}: ${error}`);
    }
  }
}
