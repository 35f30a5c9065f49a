/** Counts and reports messages that were not delivered. */
import {
  type DeadLetter,
  type DeadLetterReason,
  kindOf,
  LETTER_EVENTS,
} from '../../inspect/dead-letter.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Counters } from '../../ports.ts';
import { SYSTEM_ACTOR } from '../../wire/data.ts';
import { runText } from './actor-ref-base.ts';

interface PeerRun {
  readonly nodeId: NodeId;
  readonly uid: string;
}

type LetterHead = Pick<DeadLetter, 'target' | 'from' | 'reason'>;

/** `message` comes with an error, so that logs can hide the secrets that the error quotes. */
type Emit = (letter: DeadLetter, message?: unknown) => void;

export class DeadLetters {
  readonly #self: PeerRun;
  readonly #counters: Counters;
  readonly #emit: Emit;
  #isEmitting = false;

  constructor(self: PeerRun, counters: Counters, emit: Emit) {
    this.#self = self;
    this.#counters = counters;
    this.#emit = emit;
  }

  /** Reports a message that this node could not send. `error` is the cause. */
  unsent(
    to: PeerRun,
    number: number,
    message: unknown,
    reason: DeadLetterReason = 'node_down',
    error?: unknown,
  ): void {
    // A message to the system actor is not reported as a dead letter, because it is meaningless
    // once that node is gone.
    if (number === SYSTEM_ACTOR) return;
    const target = `${runText(to)}/${number}`;
    this.#dead({ target, from: this.#self.nodeId, reason }, message, error);
  }

  /** Reports a message that a local actor did not handle. For `threw`, `error` is what it threw. */
  undelivered(
    reason: DeadLetterReason,
    number: number,
    from: NodeId,
    message: unknown,
    error?: unknown,
  ): void {
    this.#dead({ target: `${runText(this.#self)}/${number}`, from, reason }, message, error);
  }

  /** Reports a failed event for an entity, which has no caller to receive the error. */
  unanswerable(entity: string, event: unknown, error: unknown): void {
    this.#dead({ target: entity, from: this.#self.nodeId, reason: 'entity' }, event, error);
  }

  /** Reports a reply that was dropped because the outbox was full. */
  unanswered(to: PeerRun, ask: number, answer: unknown): void {
    const target = `${to.nodeId}/ask/${ask}`;
    this.#dead({ target, from: this.#self.nodeId, reason: 'overloaded' }, answer);
  }

  /** Reports the messages that were still queued for a node when it was lost. */
  lost(to: PeerRun, count: number): void {
    this.#lost(runText(to), this.#self.nodeId, count);
  }

  /** Reports the messages from a peer that were lost when a link was replaced. */
  missing(from: NodeId, count: number): void {
    this.#lost(runText(this.#self), from, count);
  }

  #lost(target: string, from: NodeId, count: number): void {
    if (count === 0) return;
    this.#counters.add('letters.lost', count);
    this.#report({ target, from, reason: 'lost', message: null, count });
  }

  #dead(head: LetterHead, message: unknown, error?: unknown): void {
    this.#counters.add('letters.dead');
    // Field by field, because spreads are slow in a flood of failing messages.
    const { target, from, reason } = head;
    const kind = kindOf(message);
    if (error === undefined) return this.#report({ target, from, reason, message: kind, count: 1 });
    const letter = { target, from, reason, message: kind, count: 1, error };
    if (reason === 'entity') LETTER_EVENTS.set(letter, message);
    this.#report(letter, message);
  }

  /**
   * Emits a dead letter, unless a subscriber caused it while handling another one. Otherwise a
   * subscriber that forwards dead letters to a lost actor would loop forever.
   */
  #report(letter: DeadLetter, message?: unknown): void {
    if (this.#isEmitting) return;
    this.#isEmitting = true;
    try {
      this.#emit(letter, message);
    } finally {
      this.#isEmitting = false;
    }
  }
}
