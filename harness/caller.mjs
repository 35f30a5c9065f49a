// Asks actors on all nodes, and follows the advice of the errors.
import { setTimeout as wait } from 'node:timers/promises';
import { OverloadedError } from '../dist/index.js';

const TIMEOUT_MS = 1_000;
const GIVE_UP_MS = 10_000;

const timeNow = () => Number(process.hrtime.bigint()) / 1e6;

/**
 * Sends asks at a fixed rate, each to any node. Repeats a failed ask to another node while the
 * error is retryable. The actor answers a repeated ask the same way.
 */
export class Caller {
  asked = 0;
  answered = 0;
  /** The asks that were repeated, each with the node that did not answer. */
  retried = [];
  lost = [];
  #cluster;
  #actors;
  #behavior;
  #refs = new Map();
  #isWanted = true;
  #open = new Set();
  #ticking;
  #forget;

  constructor(cluster, actors, behavior, perSecond) {
    this.#cluster = cluster;
    this.#actors = actors;
    this.#behavior = behavior;
    this.#forget = cluster.onNodeDown((nodeId) => this.#refs.delete(nodeId));
    this.#ticking = this.#tick(perSecond);
  }

  async stop() {
    this.#isWanted = false;
    await this.#ticking;
    await Promise.all(this.#open);
    this.#forget();
    const { asked, answered, retried, lost } = this;
    return { asked, answered, retried, lost };
  }

  async #tick(perSecond) {
    const startedAt = performance.now();
    while (this.#isWanted) {
      const due = ((performance.now() - startedAt) / 1_000) * perSecond;
      while (this.asked < due) {
        const call = this.#call(this.asked);
        this.asked += 1;
        this.#open.add(call);
        call.then(() => this.#open.delete(call));
      }
      await wait(2);
    }
  }

  async #call(n) {
    const until = performance.now() + GIVE_UP_MS;
    for (let attempt = 0; ; attempt += 1) {
      const nodes = this.#cluster.getConnectedNodes();
      const nodeId = nodes[(n + attempt) % nodes.length]?.id;
      const askedAt = timeNow();
      try {
        const ref = await this.#refOn(nodeId);
        if ((await ref.ask({ n }, { timeoutMs: TIMEOUT_MS })).n !== n) this.lost.push('wrong');
        this.answered += 1;
        return;
      } catch (error) {
        this.#refs.delete(nodeId);
        if (error.retryable !== true || performance.now() > until) {
          this.lost.push(String(error));
          return;
        }
        const reason = error.reason ?? error.code;
        this.retried.push({ nodeId, reason, askedAt, tookMs: timeNow() - askedAt });
        await wait(5);
      }
    }
  }

  /** Returns the actor on that node. One is spawned for each run of each node. */
  #refOn(nodeId) {
    if (nodeId === undefined) throw new OverloadedError('nobody');
    const known = this.#refs.get(nodeId);
    if (known) return known;
    const ref = this.#actors.spawn(this.#behavior, { on: nodeId, timeoutMs: TIMEOUT_MS });
    this.#refs.set(nodeId, ref);
    return ref;
  }
}
