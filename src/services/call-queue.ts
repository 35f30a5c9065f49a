import { SERVICES } from '../limits/services.ts';
import type { TimedCall } from '../load/overload.ts';

/** A call that cannot start yet. It is in at most one queue at a time. */
export abstract class QueuedCall implements TimedCall {
  queue: CallQueue | undefined;
  previous: QueuedCall | undefined;
  next: QueuedCall | undefined;
  /** Its neighbours in the node's line, whichever node they come from. */
  older: QueuedCall | undefined;
  newer: QueuedCall | undefined;
  /** The asks from its caller's node, which identify that node. */
  abstract readonly asks: object;
  abstract readonly readAt: number;
  abstract readonly timeoutMs: number;
  /** The size of its message. */
  abstract readonly bytes: number;
  /** Leaves its queue, and then starts, fails or moves to another queue. */
  abstract takeTurn(mayStart?: boolean): void;
}

/** Waiting calls, oldest first. They are linked, because a call may leave from any position. */
export class CallQueue {
  first: QueuedCall | undefined;
  /** Includes a fixed amount for each call, so a limit on it also bounds the number of calls. */
  bytes = 0;
  #last: QueuedCall | undefined;

  add(call: QueuedCall): void {
    call.queue = this;
    call.previous = this.#last;
    if (this.#last) this.#last.next = call;
    else this.first = call;
    this.#last = call;
    this.bytes += call.bytes + SERVICES.waitingCallBytes;
  }

  remove(call: QueuedCall): void {
    const { previous, next } = call;
    if (previous) previous.next = next;
    else this.first = next;
    if (next) next.previous = previous;
    else this.#last = previous;
    call.queue = undefined;
    call.previous = undefined;
    call.next = undefined;
    this.bytes -= call.bytes + SERVICES.waitingCallBytes;
  }
}
