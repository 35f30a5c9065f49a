// Commands with which a child process puts load on other nodes, and measures the effects.
import { setTimeout as wait } from 'node:timers/promises';
import { OverloadedError } from '../../dist/index.js';
import { Caller } from '../../harness/caller.mjs';

const timeNow = () => Number(process.hrtime.bigint()) / 1e6;

export function registerStress({ behaviors }) {
  let taken = 0;
  behaviors.register('tally', (_, replyTo) => {
    if (replyTo) return taken;
    taken += 1;
  });
  behaviors.register('size', (message) => message.length);
}

/** Asks repeatedly, one ask after another, until stopped. */
class Probe {
  #isWanted = true;
  answered = 0;
  longestMs = 0;
  failures = [];
  over;

  constructor(ref) {
    this.over = this.#run(ref);
  }

  async stop() {
    this.#isWanted = false;
    await this.over;
    const { answered, longestMs, failures } = this;
    return { answered, longestMs, failures };
  }

  async #run(ref) {
    while (this.#isWanted) {
      const startedAt = performance.now();
      try {
        await ref.ask('probe');
        this.answered += 1;
      } catch ({ code, reason }) {
        this.failures.push(reason ?? code);
      }
      this.longestMs = Math.max(this.longestMs, performance.now() - startedAt);
      await wait(2);
    }
  }
}

export function stressCommands(cluster) {
  const { actors } = cluster;
  const busy = [];
  const letters = [];
  actors.busy$.subscribe((change) => busy.push({ at: timeNow(), ...change }));
  actors.deadLetters$.subscribe((letter) => letters.push(letter));
  const probes = new Map();
  const flooded = new Map();
  let caller = null;
  let peak = { rssBytes: 0, heapBytes: 0 };
  let sampling;

  function sample() {
    const { rss, heapUsed, external } = process.memoryUsage();
    peak = {
      rssBytes: Math.max(peak.rssBytes, rss),
      heapBytes: Math.max(peak.heapBytes, heapUsed + external),
    };
  }

  return {
    busyChanges: () => busy,
    isBusy: (nodeId) => actors.isBusy(nodeId),
    deadLetters: () => letters,
    async untilCalm(nodeId) {
      while (actors.isBusy(nodeId)) await wait(10);
    },
    watchMemory() {
      peak = { rssBytes: 0, heapBytes: 0 };
      clearInterval(sampling);
      sampling = setInterval(sample, 20);
    },
    peakMemory: () => peak,
    /** Sends as much as possible for this time, and retries refused messages. */
    async flood(nodeId, bytes, forMs) {
      // Reuses the reference, since no new actor could start on a flooded node.
      const ref = flooded.get(nodeId) ?? (await actors.spawn('tally', { on: nodeId }));
      flooded.set(nodeId, ref);
      const message = new Uint8Array(bytes);
      const until = performance.now() + forMs;
      let [sent, refused] = [0, 0];
      while (performance.now() < until) {
        try {
          for (let i = 0; i < 50; i += 1) {
            ref.send(message);
            sent += 1;
          }
        } catch (error) {
          if (!(error instanceof OverloadedError)) throw error;
          refused += 1;
        }
        await wait(2);
      }
      return { sent, refused };
    },
    async taken(nodeId) {
      return (await actors.spawn('tally', { on: nodeId })).ask('how many');
    },
    async askLarge(nodeId, bytes) {
      const ref = await actors.spawn('size', { on: nodeId });
      const startedAt = performance.now();
      const answer = await ref.ask(new Uint8Array(bytes), { timeoutMs: 30_000 });
      return { answer, tookMs: performance.now() - startedAt };
    },
    async startProbe(nodeId) {
      probes.set(nodeId, new Probe(await actors.spawn('echo', { on: nodeId })));
    },
    stopProbe: (nodeId) => probes.get(nodeId).stop(),
    startCalls(behavior, perSecond) {
      caller = new Caller(cluster, actors, behavior, perSecond);
    },
    stopCalls: () => caller.stop(),
    async untilCalled(more) {
      for (const before = caller.answered; caller.answered < before + more;) await wait(5);
    },
  };
}
