/**
 * Delivers a burst of messages whole. What does not fit into an actor's mailbox waits in a backlog.
 * If that backlog grows large, its senders are notified, and their `send` throws until it shrinks.
 */
import { FIXED } from '../../limits.ts';
import type { DataPlaneHost } from '../../node/session/data-plane.ts';
import { Fifo } from '../../support/fifo.ts';
import { pauseBefore } from '../../support/planned.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import { isActorNumber, type LocalActor } from './actor-table.ts';
import type { Association } from './association.ts';
import { Backlog } from './backlog.ts';
import { NodePart, type PartHost, type SendHandlers, type SystemPart } from './system.ts';

/** Backlogs are rare, so they are polled, which spares every message a completion callback. */
const POLL_MS = 10;

interface MailboxesHost extends Omit<PartHost, 'mailboxes'> {
  readonly host: Pick<DataPlaneHost, 'warn' | 'isMailboxGiven'>;
}

export class Mailboxes extends NodePart<MailboxesHost> implements SystemPart {
  readonly #backlogs = new Map<number, Backlog>();
  /** For each node, the actors that were reported to it as full. */
  readonly #reported = new Map<Association, Set<number>>();
  /** The sizes of each actor's latest messages, as many as it has not finished handling. */
  readonly #recent = new WeakMap<LocalActor, { readonly sizes: Fifo<number>; bytes: number }>();
  readonly #poll = pauseBefore(() => this.#refill(), this.node.ports.clock, POLL_MS);
  readonly #fullBytes = FIXED.fullMailboxFactor * this.node.limits.maxDataQueueBytes;
  #hasWarned = false;

  readonly sends = {
    'mailboxes.full': (numbers, from) => {
      from.fullActors = numbers.length > 0 ? new Set(numbers.filter(isActorNumber)) : null;
    },
  } satisfies SendHandlers;

  /** The number of sent messages in all backlogs. */
  get sendCount(): number {
    return [...this.#backlogs.values()].reduce((sum, { sendCount }) => sum + sendCount, 0);
  }

  /** Passes a sent message to its actor, now or later. */
  deliver(
    number: number,
    actor: LocalActor,
    message: unknown,
    from: Association,
    bytes: number,
  ): void {
    let backlog = this.#backlogOf(number);
    if (!backlog && this.#reserve(actor, bytes)) {
      this.#receive(number, actor, message, from);
      if (actor.isBackedUp?.()) this.#report(number, from);
      return;
    }
    backlog ??= new Backlog(this.node.foreign);
    this.#backlogs.set(number, backlog);
    this.#poll.plan();
    if (backlog.bytes >= this.#fullBytes) this.#report(number, from);
    // The other half is for the messages that are in transit when their sender is notified.
    if (backlog.bytes < 2 * this.#fullBytes) backlog.add(message, from, bytes);
    else this.#drop(number, message, from);
  }

  /** Whether an ask to the actor would overtake sent messages. */
  hasBacklog(number: number): boolean {
    return this.#backlogOf(number) !== undefined;
  }

  /** Calls `ask` after the actor's backlog. Returns false if there is no room for it. */
  postpone(number: number, ask: () => void, from: Association, bytes: number): boolean {
    const backlog = this.#backlogOf(number);
    if (!backlog || backlog.bytes >= this.#fullBytes) return false;
    backlog.addAsk(ask, from, bytes);
    return true;
  }

  lost(association: Association): void {
    this.#reported.delete(association);
    association.fullActors = null;
  }

  resync(association: Association): void {
    const numbers = this.#reported.get(association) ?? [];
    this.node.retryQueue.sendToSystem(association, ['mailboxes.full', ...numbers]);
  }

  stopped(): void {
    this.#poll.stop();
    const { deadLetters, self } = this.node;
    deadLetters.lost({ nodeId: self.id, uid: self.uid }, this.sendCount);
    this.#backlogs.clear();
  }

  #backlogOf(number: number): Backlog | undefined {
    return this.#backlogs.size > 0 ? this.#backlogs.get(number) : undefined;
  }

  /** Returns whether the mailbox has room for a message of this size, and if so, counts it. */
  #reserve(actor: LocalActor | undefined, bytes: number): boolean {
    const count = actor?.mailboxLength?.() ?? 0;
    if (!actor || count === 0 || this.node.host.isMailboxGiven) return true;
    const recent = this.#recent.get(actor) ?? { sizes: new Fifo<number>(), bytes: 0 };
    this.#recent.set(actor, recent);
    const unfinished = actor.unfinishedSends?.() ?? 0;
    while (recent.sizes.length > unfinished) recent.bytes -= recent.sizes.shift() ?? 0;
    if (count >= this.node.limits.maxMailbox || recent.bytes >= this.#fullBytes) return false;
    recent.sizes.push(bytes);
    recent.bytes += bytes;
    return true;
  }

  #receive(
    number: number,
    actor: LocalActor | undefined,
    message: unknown,
    from: Association,
  ): void {
    const { deadLetters } = this.node;
    if (!actor) return deadLetters.undelivered('no_actor', number, from.nodeId, message);
    try {
      // A record holds the messages of many callers, so each message gets its own async context.
      runWithoutContext(() => actor.receive(message, from));
    } catch (error) {
      deadLetters.undelivered('threw', number, from.nodeId, message, error);
    }
  }

  #drop(number: number, message: unknown, from: Association): void {
    this.node.deadLetters.undelivered('mailbox_full', number, from.nodeId, message);
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const text =
      `messages from ${from.nodeId} to the actor #${number} were dropped, because its mailbox stays ` +
      'full. Find out why the actor is slow or stuck, or use `ask`. `deadLetters$` reports each loss';
    this.node.host.warn([{ code: 'CHARTMESH_MAILBOX_FULL', message: text }]);
  }

  #report(number: number, to: Association): void {
    const numbers = this.#reported.get(to) ?? new Set();
    if (numbers.has(number) || to.isClosed) return;
    this.#reported.set(to, numbers.add(number));
    this.resync(to);
    this.#poll.plan();
  }

  #refill(): void {
    const { limits, table } = this.node;
    for (const [number, backlog] of this.#backlogs) {
      const receive = (message: unknown, from: Association) =>
        this.#receive(number, table.get(number), message, from);
      // The count is limited, so that a quick actor does not hold the event loop.
      for (let left = limits.maxMailbox; left > 0; left -= 1) {
        const { nextBytes } = backlog;
        if (nextBytes === undefined || !this.#reserve(table.get(number), nextBytes)) break;
        backlog.takeNext(receive);
      }
      if (backlog.bytes === 0) this.#backlogs.delete(number);
    }
    const isFull = (number: number) =>
      (this.#backlogs.get(number)?.bytes ?? 0) > this.#fullBytes / 2 ||
      table.get(number)?.isBackedUp?.();
    for (const [association, numbers] of this.#reported) {
      const { size } = numbers;
      for (const number of numbers) if (!isFull(number)) numbers.delete(number);
      if (numbers.size === 0) this.#reported.delete(association);
      if (numbers.size < size) this.resync(association);
    }
    if (this.#backlogs.size + this.#reported.size > 0) this.#poll.plan();
  }
}
