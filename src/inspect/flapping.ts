/** A peer that a node keeps losing, and the words with which the log and the tools report it. */

export interface FlappingPeer {
  readonly peer: string;
  /** The number of recent losses. */
  readonly count: number;
  /** The time from the first of these losses to the latest. */
  readonly spanMs: number;
  /** The `SessionCause` of the latest loss. A later release may send one that is unknown here. */
  readonly cause: string;
  /** Whether the latest loss and the one before it were losses of different processes. */
  readonly hasRestarted: boolean;
}

const CAUSES = new Map([
  ['closed', 'its connection closed'],
  ['silent', 'it sent nothing for the heartbeat timeout'],
  ['stalled', 'it stopped reading from its connection'],
]);

/** Completes a sentence whose subject is the peer. */
export function lossesText({ count, spanMs, cause, hasRestarted }: FlappingPeer): string {
  const seconds = Math.max(1, Math.round(spanMs / 1_000));
  const why = CAUSES.get(cause) ?? `its session ended with the cause ${cause}`;
  const restart = hasRestarted ? '. Its process has restarted between the losses' : '';
  return `was lost ${count} times in ${seconds} s, most recently because ${why}${restart}`;
}

export function flappingAdvice({ cause, hasRestarted }: FlappingPeer): string {
  if (cause === 'silent' || cause === 'stalled')
    return 'Check whether its process is paused or blocks its event loop, and whether the network drops packets';
  if (hasRestarted)
    return 'Check its log and its supervisor for why it crashes or is killed. If it is restarted on purpose, end it with SIGTERM, and let it finish its stop';
  // A node that was frozen finds that its peers have closed their connections meanwhile.
  if (cause === 'closed')
    return 'Check the network and any proxy between the nodes, and whether the node that lost it was itself paused';
  return 'Look up that cause under SessionCause in the reference';
}
