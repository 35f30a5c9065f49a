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
 * Whether a chart's last failure only means that no node is available at the address. The reason
 * `refused` is a closed port. Any other failure is a rejection, as for a wrong secret, which
 * dialling more often would not overcome.
 */
export function isAbsence(failure: Failure): boolean {
  return ABSENCES.has(failure);
}
