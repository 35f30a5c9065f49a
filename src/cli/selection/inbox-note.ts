/** Says that `--status queued` lacks the jobs that are still in the inbox. */
import { ClusterError } from '../../errors.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import type { Call } from '../call/call.ts';

class InInboxError extends ClusterError {
  readonly code = 'STILL_IN_INBOX';
  readonly hint = 'Repeat the command once the workers have created them.';
}

export async function noteInbox({ guest, filter, options, note }: Call, kind: string) {
  if (filter.status !== 'queued') return;
  const reader = new InventoryReader(guest);
  const { machines } = await reader.running(options);
  const total = machines.find(({ machine }) => machine === `entity:${kind}`);
  // The list itself reports a store that does not answer.
  const stored = total && (await reader.stored(total, options).catch(() => undefined));
  const { waiting = 0, isCapped = false } = stored?.queue?.creations ?? {};
  if (waiting === 0) return;
  const count = `${waiting.toLocaleString('en')}${isCapped ? '+' : ''}`;
  note(new InInboxError(`the filter lacks the new jobs of ${kind} in the inbox: ${count}`));
}
