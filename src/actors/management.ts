/** Answers programs that look after a node as a whole, such as the command line. */
import type { Diagnosis } from '../inspect/diagnosis.ts';
import type { ReplyTo } from './association/reply-to.ts';
import type { ServicePart } from './association/service.ts';

/** The node behind its actors. */
export interface NodeManager {
  diagnose(): Diagnosis;
  /** Resolves when other nodes have what this node served. */
  handOver(): Promise<void>;
  /** Leaves the cluster without a further hand-over. Never rejects. */
  leave(): Promise<void>;
}

/** `manager`: null while no node stands behind the actors, as in some tests. */
export function createManagement(manager: NodeManager | null): ServicePart {
  const drain = async (replyTo: ReplyTo<true>) => {
    replyTo.hold(null);
    try {
      await manager?.handOver();
    } catch (error) {
      return replyTo.fail('failed', 'yes', error);
    }
    // Sent ahead of the goodbye.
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
