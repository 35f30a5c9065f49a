import { Cluster } from 'chartmesh';

/** A message for the sockets of one room or, without `room`, for all sockets. */
export interface Broadcast {
  readonly room?: string;
  readonly message: object;
}

/** Each node has one member, which passes a broadcast to its own sockets. */
export const gateways = Cluster.actors.group<(broadcast: Broadcast) => void>('gateways');
