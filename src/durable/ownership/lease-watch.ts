/** Lets a process that has no lease of its own find out whether other nodes are running. */
import type { Clock } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import type { LeaseId, LeaseRow, StoreSession } from '../store/entity-store.ts';
import { leaseMsOf } from './lease.ts';

/**
 * An id that no lease has. `renew` renews one lease and returns all active ones, so calling it with
 * this id reads the leases without renewing any.
 */
export const NOBODY: LeaseId = 0;
/** How often to check whether a node that may have died is still renewing its lease. */
const POLL_MS = 250;

/**
 * Watches the chosen leases until each has ended or expired, and returns the expired ones, whose
 * holders are presumed dead.
 *
 * @throws the result of `refusal` as soon as one of them is renewed; StoreError
 */
export async function expiredLeases(
  { store, clock }: { readonly store: StoreSession; readonly clock: Clock },
  isChosen: (row: LeaseRow) => boolean,
  refusal: (running: LeaseRow) => Error,
  durationMsOf: (row: LeaseRow) => number = leaseMsOf,
): Promise<readonly LeaseRow[]> {
  const read = async () => (await store.renew(NOBODY)).lives.filter(isChosen);
  const first = await read();
  const sinceMs = clock.now();
  let present = first;
  while (present.some((row) => clock.now() - sinceMs < durationMsOf(row))) {
    await pause(clock, POLL_MS);
    present = await read();
    const running = present.find(({ life, beat }) =>
      first.every((each) => each.life !== life || each.beat !== beat),
    );
    if (running) throw refusal(running);
  }
  return present;
}
