import type { ControlMessage } from '../../wire/messages.ts';

/** The number of small messages in one record. Even with ids of the greatest length they fit. */
const MAX_SMALL = 128;

/**
 * Groups control messages into records, in order. Small messages share a record. A message that may
 * carry a list of nodes or metadata gets its own.
 */
export function batches(messages: readonly ControlMessage[]): readonly ControlMessage[][] {
  const records: ControlMessage[][] = [];
  let open: ControlMessage[] | null = null;
  for (const message of messages) {
    if (message.type === 'hello' || message.type === 'view' || message.type === 'about') {
      records.push([message]);
      open = null;
    } else if (open && open.length < MAX_SMALL) {
      open.push(message);
    } else {
      open = [message];
      records.push(open);
    }
  }
  return records;
}
