/**
 * Finds the feeds with transitions that other nodes have written. All consumers of a store share
 * one statement, so that an idle node's traffic does not grow with the number of feeds.
 */
import type { Clock } from '../../ports.ts';
import type { StoreSession } from '../store/entity-store.ts';
import type { Consumer } from './consumer.ts';
import { cooldownAfter, type NextScan, POLL_MS, ScanLoop } from './scan-loop.ts';

export interface FeedPollHost {
  readonly store: Pick<StoreSession, 'waitingKinds'>;
  readonly clock: Clock;
  /** The consumers, by queue name. It is a live map, which each poll reads again. */
  readonly consumers: ReadonlyMap<string, Pick<Consumer, 'wake'>>;
}

/** Starts polling. The loop pauses while there is no consumer, and `wake` resumes it. */
export function pollFeeds(host: FeedPollHost): ScanLoop {
  return new ScanLoop(host.clock, () => poll(host));
}

async function poll({ store, clock, consumers }: FeedPollHost): Promise<NextScan> {
  if (consumers.size === 0) return { delayMs: Number.POSITIVE_INFINITY, cooldownMs: 0 };
  const startedAt = clock.now();
  try {
    for (const { kind, isParked } of await store.waitingKinds()) {
      consumers.get(kind)?.wake(isParked);
    }
  } catch {
    // The shared poll has failed, so wake every consumer. Each then scans for itself, and reports a
    // lasting failure for its own feed.
    for (const consumer of consumers.values()) consumer.wake(false);
    return { delayMs: POLL_MS, cooldownMs: POLL_MS };
  }
  return { delayMs: POLL_MS, cooldownMs: cooldownAfter(clock.now() - startedAt) };
}
