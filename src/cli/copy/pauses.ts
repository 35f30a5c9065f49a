/**
 * Selects the pauses of limits for copying to the target. The rest of `chartmesh_limit` is not
 * copied, because its permits belong to the nodes of the source.
 */
import { EMPTY_LEDGER } from '../../durable/permits/ledger-state.ts';
import { decodeLedger, encodeLedger } from '../../durable/permits/stored-ledger.ts';
import type { SourceRow } from './source.ts';

/** The pause in a row of `chartmesh_limit`; null if it has none, or the pause is over. */
export function pauseIn({ body }: SourceRow, now: number) {
  if (!(body instanceof Uint8Array)) return null;
  const { pausedUntil = 0, pausedBy } = decodeLedger(body);
  return pausedUntil > now ? { pausedUntil, ...(pausedBy && { pausedBy }) } : null;
}

/** The rows of the paused limits, with nothing but their pauses. */
export function onlyPauses(rows: readonly SourceRow[], now: number): readonly SourceRow[] {
  return rows.flatMap((row) => {
    const pause = pauseIn(row, now);
    return pause ? [{ ...row, body: encodeLedger({ ...EMPTY_LEDGER, ...pause }) }] : [];
  });
}
