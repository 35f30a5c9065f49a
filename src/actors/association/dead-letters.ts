/** Counts and reports messages that were not delivered. */
import {
  type DeadLetter,
  type DeadLetterReason,
  kindOf,
  LETTER_EVENTS,
} from '../../inspect/dead-letter.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Counters } from '../../ports.ts';
import { SERVICE } from '../../wire/data.ts';
import { runText } from './actor-ref-base.ts';

interface PeerRun {
  readonly nodeId: NodeId;
  readonly uid: string;
}

type LetterHead = Pick<DeadLetter, 'target' | 'from' | 'reason'>;

export class DeadLetters {
  readonly #self: PeerRun;
  readonly #counters: Counters;
  readonly #emit: (letter: DeadLetter) => void;
  #isEmitting = false;

  constructor(self: PeerRun, counters: Counters, emit: (letter: DeadLetter) => void) {
    this.#self = self;
    this.#counters = counters;
    this.#emit = emit;
  }

  /** A message from this node to an actor elsewhere. `error` says why it cannot be sent. */
  unsent(
    to: PeerRun,
    number: number,
    message: unknown,
    reason: DeadLetterReason = 'node_down',
    error?: unknown,
  ): void {
    // Messages between services are useless to a node that is gone.
    if (number === SERVICE) return;
    const target = `${runText(to)}/${number}`;
    this.#dead({ target, from: this.#self.nodeId, reason }, message, error);
  }

  /** A message to an actor of this node. For the reason `threw`, `error` is the actor's error. */
  undelivered(
    reason: DeadLetterReason,
    number: number,
    from: NodeId,
    message: unknown,
    error?: unknown,
  ): void {
    this.#dead({ target: `${runText(this.#self)}/${number}`, from, reason }, message, error);
  }

  /** An event for an entity, from this node: no caller waits for the error. */
  unanswerable(entity: string, event: unknown, error: unknown): void {
    this.#dead({ target: entity, from: this.#self.nodeId, reason: 'entity' }, event, error);
  }

  /** An answer from this node. */
  unanswered(to: PeerRun, ask: number, answer: unknown): void {
    const target = `${to.nodeId}/ask/${ask}`;
    this.#dead({ target, from: this.#self.nodeId, reason: 'overloaded' }, answer);
  }

  /** Messages that waited for a node when the node was lost. */
  lost(to: PeerRun, count: number): void {
    this.#lost(runText(to), this.#self.nodeId, count);
  }

  /** Messages that were lost with a replaced link. */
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
    const fields = { ...head, message: kindOf(message), count: 1 };
    const letter = error === undefined ? fields : { ...fields, error };
    if (head.reason === 'entity') LETTER_EVENTS.set(letter, message);
    this.#report(letter);
  }

  /**
   * Reports a dead letter, unless a subscriber has caused it while handling another. Otherwise a
   * subscriber could send each dead letter to a lost actor, and never come to an end.
   */
  #report(letter: DeadLetter): void {
    if (this.#isEmitting) return;
    this.#isEmitting = true;
    try {
      this.#emit(letter);
    } finally {
      this.#isEmitting = false;
    }
  }
}
