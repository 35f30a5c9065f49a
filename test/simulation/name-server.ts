/**
 * Simulates special host names: one that resolves to any node, like a load balancer, and some for
 * which the DNS server never answers.
 */
import { isIP } from 'node:net';
import type { Clock, Resolver } from '../../src/ports.ts';
import { Lookups } from '../../src/system/lookups.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';

/** Resolves to a random node at each lookup. */
export const ANY_NODE = 'any';
export const MUTE_NAMES: readonly string[] = ['mute1', 'mute2', 'mute3', 'mute4'];

/** The number of threads on which a Node.js process runs DNS lookups. */
const THREADS = 2;
/** The system resolver tries twice, and waits for 5 s each time. */
const LOOKUP_MS = 10_000;
const ASK_MS = 4_000;

/**
 * A resolver that answers for all names except `MUTE_NAMES`. It schedules lookups with the same
 * code as a real process, and calls `starved` when hanging lookups occupy all threads.
 */
export function halfMuteServer(names: Resolver, own: Clock, starved: () => void): Resolver {
  const clock = clockOfProcess(own);
  let hanging = 0;
  const lookups = new Lookups({
    clock,
    lookUp: (host, done) => {
      if (!MUTE_NAMES.includes(host)) return void names.resolve(host, done);
      hanging += 1;
      if (hanging === THREADS) starved();
      clock.setTimeout(() => {
        hanging -= 1;
        done({ ok: false, error: new Error(`getaddrinfo EAI_AGAIN ${host}`) });
      }, LOOKUP_MS);
    },
    isAnswered: (host, done) => {
      const isMute = MUTE_NAMES.includes(host);
      clock.setTimeout(() => done(!isMute), isMute ? ASK_MS : 1);
    },
  });
  return {
    resolve: (host, done) => (isIP(host) ? names : lookups).resolve(host, done),
  };
}

/**
 * A clock for work that belongs to the process: its timers do not count as those of the node, which
 * may have stopped.
 */
function clockOfProcess(own: Clock): Pick<Clock, 'now' | 'setTimeout' | 'clearTimeout'> {
  if (!(own instanceof NodeClock)) return own;
  const cancelled = new WeakSet<object>();
  return {
    now: () => own.now(),
    setTimeout: (fire, delayMs) => {
      const timer = {};
      own.deliver(() => {
        if (!cancelled.has(timer)) fire();
      }, delayMs);
      return timer;
    },
    clearTimeout: (timer) => {
      if (typeof timer === 'object' && timer !== null) cancelled.add(timer);
    },
  };
}
