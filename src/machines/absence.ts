import type { ConnectReason } from '../errors.ts';
import type { NodeDownReason } from '../membership/node-info.ts';

type Failure = ConnectReason | NodeDownReason | null;

const ABSENCES: ReadonlySet<Failure> = new Set<Failure>([
  null,
  'connection_closed',
  'graceful_shutdown',
  'heartbeat_timeout',
  'refused',
  'timeout',
  'unreachable',
  'busy',
  'leaving',
]);

/**
 * Whether the last failure of a peer or a seed only means that no node is available at the address.
 * That includes `refused`, which means a closed port. Any other failure is a rejection, such as for
 * a wrong secret, and dialling more often would not help.
 */
export function isAbsence(failure: Failure): boolean {
  return ABSENCES.has(failure);
}

/** Refusals that a retry will not fix, each with a remedy if the event's detail has none. */
export const PERSISTENT_REFUSALS: ReadonlyMap<ConnectReason, string> = new Map([
  ['auth', ''],
  ['certificate', ''],
  ['plaintext', ''],
  ['cluster_name', ''],
  ['version', ''],
  ['name_conflict', '; a live node has this id: give this node another nodeName or port'],
]);
