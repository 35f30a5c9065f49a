import { LocalCluster } from '../../api/cluster.ts';
import { systemPorts } from '../../api/config/cluster-ports.ts';
import { type GuestConfig, joinAsGuest } from '../../api/guest.ts';
import { ConnectError } from '../../errors.ts';

export interface VisitConfig extends GuestConfig {
  /** The whole secret file, for nodes that have read it with its line break or byte order mark. */
  readonly secretAsSaved?: Uint8Array | undefined;
}

/**
 * Joins the cluster as a guest, without printing warnings. If the guest is refused, the error
 * contains the cause that they would report.
 */
export async function visit({ secretAsSaved, ...config }: VisitConfig): Promise<LocalCluster> {
  // A command prints its own errors.
  const silent = { warn: () => {}, print: undefined };
  const guest = new LocalCluster({ ...systemPorts(), ...silent, isGuest: true });
  try {
    return await joinAsGuest(guest, config, { mayBeAlone: false });
  } catch (error) {
    const isRefused = error instanceof ConnectError && error.reason === 'auth';
    if (!isRefused || secretAsSaved === undefined) throw error;
    return visit({ ...config, clusterSecret: secretAsSaved });
  }
}
