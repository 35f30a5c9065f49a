/**
 * Stands in for `readRetention` and `swapRetention` if the application wraps a store in code for an
 * earlier release. It remembers the retention only within this run, and has only the node's clock.
 */
import type { Warning } from '../../node/charts/node-config.ts';
import type { Clock } from '../../ports.ts';
import type { LeaseRow, StoreSession } from '../store/entity-store.ts';
import type { RetentionRow, RetentionSession } from '../store/retention-session.ts';
import { schedulesIn } from './remembered.ts';

const WARNING: Warning = {
  code: 'CHARTMESH_RETENTION',
  message:
    'the wrapper of the store lacks readRetention and swapRetention. So a shorter history.keepMs ' +
    'deletes at once, the grace period of forgetAfterMs starts again with each node, and the ' +
    'clock of this node decides what has expired. Forward both methods',
};

export function unrememberedRetention(
  store: Pick<StoreSession, 'keepHistory'>,
  host: { readonly clock: Clock; leases(): readonly LeaseRow[]; warn(warning: Warning): void },
): RetentionSession {
  const rows = new Map<string, RetentionRow>();
  const missing = { tag: 0, body: null, historyMs: null, oldestEntryAt: null };
  let hasWarned = false;
  return {
    readRetention: async (kinds) => ({
      now: Math.floor(host.clock.wallNow()),
      rows: kinds.map((kind) => rows.get(kind) ?? { kind, ...missing }),
      leases: host.leases().map((lease) => ({ ...lease, hasEnded: false })),
    }),
    async swapRetention({ kind, was, body, historyMs }) {
      if (historyMs !== null) await store.keepHistory(kind, historyMs);
      const { entities, history } = schedulesIn(body) ?? {};
      const doesExpire = typeof (entities?.keepMs ?? history?.keepMs) === 'number';
      if (doesExpire && !hasWarned) host.warn(WARNING);
      hasWarned ||= doesExpire;
      rows.set(kind, { ...missing, kind, tag: was + 1, body, historyMs });
      return true;
    },
  };
}
