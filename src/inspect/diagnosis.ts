/** The report of a node to a program like `chartmesh doctor`. */
import type { ClusterEvent } from './events.ts';

/** The release of this package. */
export const RELEASE = '0.2.0';

/** Something that does not work now, or has not worked within the last minutes. */
export interface Trouble {
  readonly type: ClusterEvent['type'];
  /** Of a refused peer. */
  readonly reason: string | null;
  /** For people. */
  readonly text: string;
}

export interface Diagnosis {
  readonly release: string;
  /** The host's wall-clock time, in milliseconds since 1970. */
  readonly wallMs: number;
  readonly troubles: readonly Trouble[];
  /** The option of the node, for programs that print whole states. Older releases leave it out. */
  readonly secretNames?: readonly string[];
  /** The nodes to which this node has a link through the store. Older releases leave it out. */
  readonly storeLinks?: readonly string[];
}
