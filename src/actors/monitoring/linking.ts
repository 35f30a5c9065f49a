/** Asks the nodes of two actors to link or unlink them. The caller may be on a third node. */
import {
  ActorLinkError,
  AskError,
  isActorLinkReason,
  OverloadedError,
} from '../../errors/actors.ts';
import type { AskOptions, Association } from '../association/association.ts';
import { checkAskOptions, timeLimitMs, usableSignal } from '../association/deadlines.ts';
import type { PartHost } from '../association/system.ts';
import type { LinkOutcome, SystemAsk } from '../association/system-messages.ts';
import type { Ref, RefHost } from '../refs/ref.ts';

interface LinkingHost extends RefHost {
  readonly node: Pick<PartHost, 'limits' | 'retryQueue'>;
}

/** Rejects with ActorLinkError, OverloadedError, ClusterNotStartedError or InvalidArgumentError. */
export async function link(host: LinkingHost, a: Ref, b: Ref, options?: AskOptions): Promise<void> {
  checkOptions(options);
  if (a.equals(b)) return;
  const { association, pair } = routeTo(host, a, b);
  const { retryQueue, limits } = host.node;
  // A failed link is undone through the retry queue, so the queue must have room.
  if (retryQueue.count(association) >= limits.maxMonitors)
    throw new OverloadedError(association.nodeId);
  // The retry queue may hold the removal of an earlier link of the two actors, which would then
  // remove the new link.
  const hasQueued = retryQueue.count(association) > 0;
  const { outcome, cause }: LinkAnswer = hasQueued
    ? { outcome: 'overloaded' }
    : await askAboutLink(association, ['link', ...pair], options);
  if (outcome === 'done') return;
  // Undo the link, since it may exist or still be made despite the failure.
  const back = routeTo(host, a, b);
  retryQueue.sendToSystem(back.association, ['unlink', ...back.pair]);
  throw new ActorLinkError(a.id, b.id, outcome, { cause });
}

/** Rejects with ActorLinkError, ClusterNotStartedError or InvalidArgumentError. */
export async function unlink(host: RefHost, a: Ref, b: Ref, options?: AskOptions): Promise<void> {
  checkOptions(options);
  if (a.equals(b)) return;
  const { association, pair } = routeTo(host, a, b);
  const { outcome, cause } = await askAboutLink(association, ['unlink', ...pair], options);
  if (outcome !== 'done') throw new ActorLinkError(a.id, b.id, outcome, { cause });
}

/** Validates the options before the first message, so that invalid ones leave nothing to undo. */
function checkOptions(options: AskOptions = {}): void {
  checkAskOptions(options);
  const { timeoutMs, signal } = options;
  timeLimitMs(timeoutMs);
  usableSignal(signal);
}

/** Asks the node of `a`, or the node of `b` while the node of `a` cannot be reached. */
function routeTo(host: RefHost, a: Ref, b: Ref) {
  const association = host.associationTo(a.nodeId, a.uid);
  if (!association.isClosed) return { association, pair: [a.number, b] as const };
  return { association: host.associationTo(b.nodeId, b.uid), pair: [b.number, a] as const };
}

export interface LinkAnswer {
  readonly outcome: LinkOutcome;
  readonly cause?: unknown;
}

/** Never rejects. */
export async function askAboutLink(
  association: Association,
  message: SystemAsk,
  options?: AskOptions,
): Promise<LinkAnswer> {
  try {
    return { outcome: outcomeOf(await association.askSystem(message, options)) };
  } catch (cause) {
    if (cause instanceof OverloadedError) return { outcome: 'overloaded', cause };
    return { outcome: cause instanceof AskError ? outcomeOf(cause.reason) : 'failed', cause };
  }
}

function outcomeOf(value: unknown): LinkOutcome {
  if (value === 'busy') return 'overloaded';
  return value === 'done' || isActorLinkReason(value) ? value : 'failed';
}
