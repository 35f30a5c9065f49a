/** Says that `--status queued` and `--status active` lack the jobs that are still in the inbox. */
import { ClusterError } from '../../errors.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import type { Call } from '../call/call.ts';

class InInboxError extends ClusterError {
  readonly code = 'STILL_IN_INBOX';
  readonly hint =
    'Repeat the command once the workers have created these jobs. If you are clearing a backlog, resume its limit only when no job is queued or in the inbox.';
}

export async function noteInbox(call: Call, kind: string): Promise<void> {
  const inInbox = await inboxNoteOf(call, kind);
  if (inInbox) call.note(inInbox);
}

/**
 * Returns a note if new jobs of the kind wait in the inbox. Call it before selecting the entities,
 * because the selection also misses jobs that leave the inbox while it runs.
 */
export async function inboxNoteOf(
  { guest, filter, options }: Call,
  kind: string,
): Promise<ClusterError | undefined> {
  if (filter.status !== 'queued' && filter.status !== 'active') return undefined;
  const reader = new InventoryReader(guest);
  const { machines } = await reader.running(options);
  const total = machines.find(({ machine }) => machine === `entity:${kind}`);
  // The list itself reports a store that does not answer.
  const stored = total && (await reader.stored(total, options).catch(() => undefined));
  const { waiting = 0, isCapped = false } = stored?.queue?.creations ?? {};
  if (waiting === 0) return undefined;
  const count = `${waiting.toLocaleString('en')}${isCapped ? '+' : ''}`;
  return new InInboxError(
    `the filter does not cover the new jobs of ${kind} in the inbox: ${count}`,
  );
}
