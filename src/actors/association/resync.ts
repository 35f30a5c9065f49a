/**
 * A resync resends names, monitors and observed states. Nodes normally send these only once, so
 * they may have been lost when a link was replaced. The node that detects a loss resends its own
 * data, and asks the peer to do the same.
 */

import { pauseBefore } from '../../support/planned.ts';
import type { Association } from './association.ts';
import type { PartHost, SystemPart } from './system.ts';

/** The minimum interval between two resyncs, however often a peer reports losses. */
const PAUSE_MS = 100;

export interface Resync extends SystemPart {
  /** Schedules a resync in both directions, because messages from the peer were lost. */
  request(association: Association): void;
}

/** `resend` makes each part of the system actor resend its state to the node. */
export function createResync(
  { ports, retryQueue }: Pick<PartHost, 'ports' | 'retryQueue'>,
  resend: (association: Association) => void,
): Resync {
  /** The nodes for which a resync is due. `isAsked`: also ask that node to resend its state. */
  const waiting = new Map<Association, { isAsked: boolean }>();
  const plan = (association: Association, isAsked: boolean) => {
    const due = waiting.get(association) ?? { isAsked };
    due.isAsked ||= isAsked;
    waiting.set(association, due);
    pause.plan();
  };
  const resendAll = () => {
    for (const [association, { isAsked }] of [...waiting]) {
      // Wait for queued messages to leave, or the queue would grow with each resync.
      if (retryQueue.count(association) > 0) {
        pause.plan();
        continue;
      }
      waiting.delete(association);
      if (isAsked) retryQueue.sendToSystem(association, ['resync']);
      resend(association);
    }
  };
  const pause = pauseBefore(resendAll, ports.clock, PAUSE_MS);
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
