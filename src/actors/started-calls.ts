/** Tells a caller, and the stop of the node, whether calls of services still wait to start. */
import { SYSTEM_ACTOR } from '../wire/data.ts';
import { type AskHandlers, NodePart, type PartHost } from './association/system.ts';
import { type Drain, POLL_MS } from './stop/drain.ts';
import type { WorkSource } from './stop/work-source.ts';

export class StartedCalls
  extends NodePart<PartHost & { readonly drain: Drain }>
  implements WorkSource
{
  /** The calls of services that wait for the node's thread. Unset until the node serves one. */
  line: { hasCallReadBy(time: number, from?: object): boolean } | undefined;
  /** A stop first runs the calls that it has read, because no other node may be able to. */
  readonly isBacklog = true;
  readonly stage = 'work';
  #stoppedAt = -Infinity;
  readonly count = (): number => Number(this.line?.hasCallReadBy(this.#stoppedAt) === true);

  readonly asks = {
    'calls.started': ([number, method], replyTo, { incomingAsks }) => {
      const { clock } = this.node.ports;
      const askedAt = clock.now();
      const replica = this.node.table.get(typeof number === 'number' ? number : SYSTEM_ACTOR);
      const hasWaiting = () =>
        this.line?.hasCallReadBy(askedAt, incomingAsks) ||
        replica?.awaitsSlot?.(incomingAsks, method, askedAt);
      const check = () => {
        if (!replyTo.isDone && hasWaiting()) clock.setTimeout(check, POLL_MS);
        else replyTo.send(replica?.unrelatedMethods?.(method) ?? []);
      };
      replyTo.hold(null);
      check();
    },
  } satisfies AskHandlers;

  /** Called when a call that has waited in the line gives the thread back. */
  ran(readAt: number): void {
    if (readAt <= this.#stoppedAt) this.node.drain.postpone(this.node.drain.elapsedMs);
  }

  begin(): void {
    this.#stoppedAt = this.node.ports.clock.now();
  }
}
