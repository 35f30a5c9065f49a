/**
 * Lets a job from the inbox wait briefly for its permit before its first write, so that one write
 * creates the job and starts its step. Its inbox row keeps it safe meanwhile.
 */
import { PERMITS } from '../../limits/steps.ts';
import type { Clock } from '../../ports.ts';
import type { Admissions } from '../executor/logic/admission.ts';
import type { Ticket } from '../machine/permits.ts';

/** For each queue of permits: since when all waits for it have timed out. */
const lateSince = new WeakMap<object, number>();

/**
 * Resolves when the write is due. Null if the limit is so slow that waiting only hides the job, or
 * if other nodes share it. A node whose waits time out would be slower than the others, and its
 * jobs would fall further and further behind.
 */
export function postponement(
  { permits }: Ticket,
  admissions: Admissions,
  clock: Clock,
): Promise<void> | null {
  if (permits.isContested) return null;
  const [since, busySince] = [clock.now(), clock.busyMs?.() ?? 0];
  if (permits.queued <= 1) lateSince.delete(permits);
  if (since - (lateSince.get(permits) ?? since) > PERMITS.slowLimitMs) return null;
  return new Promise((resolve) => {
    const end = (isGranted = false) => {
      if (isGranted) lateSince.delete(permits);
      clock.clearTimeout(timer);
      admissions.endPostponement = null;
      resolve();
    };
    const review = () => {
      const now = clock.now();
      // On a busy event loop, a further write would only slow the queue down.
      const isBusy = (clock.busyMs?.() ?? 0) - busySince > (now - since) / 2;
      if (isBusy && now - since < PERMITS.maxPostponeMs) {
        timer = clock.setTimeout(review, PERMITS.postponeMs);
        return;
      }
      if (!lateSince.has(permits)) lateSince.set(permits, now);
      end();
    };
    let timer = clock.setTimeout(review, PERMITS.postponeMs);
    admissions.endPostponement = end;
  });
}
