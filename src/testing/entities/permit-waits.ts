/**
 * Watches the stored state (ledger) of each limit on a simulated node, to compute when a waiting
 * step can get a permit.
 */
import { rateRoom } from '../../durable/permits/rate-log.ts';
import { decodeLedger } from '../../durable/permits/stored-ledger.ts';
import type { StoreSession } from '../../durable/store/entity-store.ts';

export class PermitWaits {
  readonly #bodies = new Map<string, Uint8Array>();

  observe(session: StoreSession): void {
    const swapLimit = session.swapLimit.bind(session);
    session.swapLimit = async (swap) => {
      const row = await swapLimit(swap);
      if (row.body) this.#bodies.set(swap.name, row.body);
      return row;
    };
  }

  /**
   * For each limit with waiting steps, the time for which a pause or a full rate holds them back.
   * It is 0 if they wait for another reason.
   */
  waitsMs(now: number): readonly number[] {
    return [...this.#bodies.values()].flatMap((body) => {
      const { members, starts, pausedUntil = 0 } = decodeLedger(body);
      if (members.every(({ wants }) => wants.length === 0)) return [];
      const rates = members.flatMap(({ rules }) => rules.flatMap(({ rate }) => rate ?? []));
      const { room, waitMs } = rateRoom(starts, rates, now);
      return Math.max(pausedUntil - now, room > 0 ? 0 : waitMs);
    });
  }
}
