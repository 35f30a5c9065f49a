/** Handles remote requests about the node as a whole, such as those of the command line. */
import type { Diagnosis } from '../inspect/diagnosis.ts';
import type { ReplyTo } from './association/reply-to.ts';
import type { ServicePart } from './association/service.ts';

/** The operations of the cluster object that a remote request can trigger. */
export interface NodeManager {
  diagnose(): Diagnosis;
  /** Hands what this node serves over to other nodes. */
  handOver(): Promise<void>;
  /** Leaves the cluster without a further hand-over. Never rejects. */
  leave(): Promise<void>;
}

/** `manager` is null for actors without a cluster object, as in some tests. */
export function createManagement(manager: NodeManager | null): ServicePart {
  const drain = async (replyTo: ReplyTo<true>) => {
    replyTo.hold(null);
    try {
      await manager?.handOver();
    } catch (error) {
      return replyTo.fail('failed', 'yes', error);
    }
    // Reply first, so that the reply is sent before the goodbye.
    replyTo.send(true);
    await manager?.leave();
  };
  return {
    asks: {
      diagnose: (_, replyTo) => {
        const diagnosis = manager?.diagnose();
        if (diagnosis) replyTo.send(diagnosis);
        else replyTo.fail('failed', 'no');
      },
      drain: (_, replyTo) => void drain(replyTo),
    },
  };
}
