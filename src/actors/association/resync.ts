/**
 * Repeats names, monitors and observed states, which nodes send only once and a replaced link may
 * have lost. The node with the loss asks the peer to repeat, and repeats its own part, too.
 */
import type { Association } from './association.ts';
import { pauseBefore } from './planned.ts';
import type { PartHost, ServicePart } from './service.ts';

/** The shortest pause between two repetitions, however often a peer reports losses. */
const PAUSE_MS = 100;

export interface Resync extends ServicePart {
  /** Messages of the peer were lost. Messages of this node may be lost, too. */
  request(association: Association): void;
}

/** `repeat` makes each part of the service repeat its messages to the node. */
export function createResync(
  { ports, retryQueue }: Pick<PartHost, 'ports' | 'retryQueue'>,
  repeat: (association: Association) => void,
): Resync {
  /** The nodes that get a repetition. `isAsked`: the node shall repeat its part, too. */
  const waiting = new Map<Association, { isAsked: boolean }>();
  const plan = (association: Association, isAsked: boolean) => {
    const due = waiting.get(association) ?? { isAsked };
    due.isAsked ||= isAsked;
    waiting.set(association, due);
    pause.plan();
  };
  const repeatAll = () => {
    for (const [association, { isAsked }] of [...waiting]) {
      // Queued messages leave first. Otherwise the queue would grow with each repetition.
      if (retryQueue.count(association) > 0) {
        pause.plan();
        continue;
      }
      waiting.delete(association);
      if (isAsked) retryQueue.sendToService(association, ['resync']);
      repeat(association);
    }
  };
  const pause = pauseBefore(repeatAll, ports.clock, PAUSE_MS);
  return {
    sends: { resync: (_, association) => plan(association, false) },
    request: (association) => plan(association, true),
    lost: (association) => void waiting.delete(association),
    stopped: () => {
      waiting.clear();
      pause.stop();
    },
  };
}
