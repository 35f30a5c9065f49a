/** The caller's part of `backfill`: it requests one page after another, and paces the requests. */
import type { AskOptions } from '../../actors/association/association.ts';
import { checkAskOptions, timeLimitMs } from '../../actors/association/deadlines.ts';
import { InvalidEntityOptionError } from '../../errors/durable.ts';
import { FeedError } from '../../errors/feeds.ts';
import { preview } from '../../errors.ts';
import { BACKFILLS } from '../../limits/transitions.ts';
import type { Clock, Random } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import { feedKindOf } from '../record/transition-entry.ts';
import { randomId } from '../store/entity-store.ts';
import type { BackfillReport, Portion, PortionRequest } from './backfill-portion.ts';

export interface BackfillOptions {
  /**
   * If true, the call starts with the first entity even if an earlier call was interrupted. Use it
   * after you have emptied the table that the handler fills. Default: false.
   */
  readonly restart?: boolean | undefined;
  /** Called after each batch of entities, with the totals so far. */
  readonly onProgress?: ((report: BackfillReport) => void) | undefined;
  /** How long the call may go without progress, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number | undefined;
  /** Interrupts the backfill when the signal is aborted. A later call continues it. */
  readonly signal?: AbortSignal | undefined;
}

/** The part of the `Router` that a backfill uses. */
interface Caller {
  readonly clock: Clock;
  readonly random: Random;
  query(
    kind: string,
    name: 'backfill',
    args: PortionRequest,
    options: AskOptions,
  ): Promise<Portion>;
}

/** @throws InvalidEntityOptionError, EntityError, FeedError */
export async function backfill(
  router: Caller,
  kind: string,
  feed: string,
  options?: BackfillOptions,
): Promise<BackfillReport> {
  checkAskOptions(options, 'restart', 'onProgress');
  const { restart = false, onProgress = () => {}, signal } = options ?? {};
  if (typeof restart !== 'boolean') {
    throw new InvalidEntityOptionError(`restart must be true or false, got ${preview(restart)}`);
  }
  if (typeof onProgress !== 'function') {
    throw new InvalidEntityOptionError(`onProgress must be a function, got ${preview(onProgress)}`);
  }
  const timeoutMs = timeLimitMs(options?.timeoutMs ?? BACKFILLS.timeoutMs);
  const { clock, random } = router;
  const call = `${randomId(random)}`;
  let start: PortionRequest['start'] = restart ? 'restart' : 'resume';
  for (let advancedAt = clock.now(); ;) {
    const sentAt = clock.now();
    const request = { feed, call, start };
    const portion: Portion = await router.query(kind, 'backfill', request, { timeoutMs, signal });
    const tookMs = clock.now() - sentAt;
    if ('report' in portion) {
      onProgress(portion.report);
      if (portion.isDone) return portion.report;
      [start, advancedAt] = [null, clock.now()];
    } else if (portion.reason === 'contended') {
      // A concurrent call has stored a page first. Continue from its progress, unless this call
      // must restart the backfill.
      [start, advancedAt] = [start === 'restart' ? start : null, clock.now()];
    } else if (clock.now() - advancedAt >= timeoutMs) {
      throw new FeedError(feedKindOf(kind, feed), portion.reason, { detail: portion.detail });
    }
    // After a page, wait for as long as it took, so that the backfill leaves half of the time to
    // other work.
    const restMs = 'report' in portion ? Math.min(tookMs, BACKFILLS.maxRestMs) : BACKFILLS.pollMs;
    await pause(clock, restMs);
  }
}
