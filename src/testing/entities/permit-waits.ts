/** Follows the ledgers of a simulated node, and so knows when a waiting step can get a permit. */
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
   * The time for which a pause or a full rate holds back all steps that wait for a limit. It is 0
   * if some step waits for another reason, and null if no ledger has a waiting step.
   */
  idleMs(now: number): number | null {
    const waitsMs = [...this.#bodies.values()].flatMap((body) => {
      const { members, starts, pausedUntil = 0 } = decodeLedger(body);
      if (members.every(({ wants }) => wants.length === 0)) return [];
      const rates = members.flatMap(({ rules }) => rules.flatMap(({ rate }) => rate ?? []));
      const { room, waitMs } = rateRoom(starts, rates, now);
      return Math.max(pausedUntil - now, room > 0 ? 0 : waitMs);
    });
    return waitsMs.length === 0 ? null : waitsMs.reduce((a, b) => Math.min(a, b));
  }
}
