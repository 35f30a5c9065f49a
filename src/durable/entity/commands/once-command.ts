import type { Execution } from '../../executor/execution.ts';
import type { Refusal } from '../../executor/refusal.ts';
import type { StoredNote } from '../../record/notes.ts';
import type { CommandRequest } from '../requests/admin-command.ts';
import type { Command, CommandMachine, CommandResult, CommandWrite } from '../requests/command.ts';
import { answered, failed, type Outcome } from '../requests/outcome.ts';
import type { Caller } from '../requests/queue.ts';
import type { EntityParts } from '../state/entity-parts.ts';
import { DUPLICATE_WINDOW_MS } from '../state/receipt-lookup.ts';

/**
 * The result of a command that the machine has accepted. `halt` is called after any deferred events
 * have run, and returns a cause if the entity must stay halted.
 */
export interface Applied {
  halt?(): CommandWrite['halt'];
}

const FINISHED: Refusal = { reason: 'finished', cause: undefined };

/**
 * The base class of commands that change the machine and must apply only once. Each gets a separate
 * write, which also stores a receipt by which a retry of the command is recognised.
 */
export abstract class OnceCommand<TRequest extends CommandRequest> implements Command {
  isActive = false;
  readonly isUrgent = true;
  readonly awaits = 'write';
  readonly receiptIds: readonly [string];
  protected readonly request: TRequest;
  protected readonly parts: EntityParts;
  /** If true, the command applies only to a halted entity. Any other entity replies `false`. */
  protected abstract readonly needsHalt: boolean;
  readonly #givenUpAt: number;
  #isNoted = false;

  constructor(request: TRequest, parts: EntityParts, { givenUpAt }: Caller) {
    this.receiptIds = [request.id];
    this.request = request;
    this.parts = parts;
    this.#givenUpAt = givenUpAt;
  }

  protected abstract apply(execution: Execution): Applied | Refusal;
  protected abstract note(at: number): StoredNote;

  whenHalted(): 'resume' {
    this.isActive = true;
    return 'resume';
  }

  run(machine: CommandMachine): CommandResult {
    const result = this.#runOnce(machine);
    if (result.type === 'store') return result;
    // The command has had no effect. Discard the machine if it has thrown, or if it was restored
    // only for this command, because a halted entity must stay halted.
    if (machine.execution?.invalidation || this.parts.record.halted !== null) machine.discard();
    return result;
  }

  notes(): readonly StoredNote[] {
    return this.isActive ? this.#unstoredNotes() : [];
  }

  noted(): void {
    this.#isNoted = true;
  }

  #runOnce({ execution, refusal }: CommandMachine): Outcome | CommandWrite {
    const { record, host } = this.parts;
    const [id] = this.receiptIds;
    if (execution?.asks.get(id) ?? record.answerTo(id)) return answered({ value: true });
    if (this.needsHalt && record.halted === null) return answered({ value: false });
    if (execution === null) return failed('not_found', 'no', undefined);
    const applied = refusal ?? (execution.isFinished ? FINISHED : this.apply(execution));
    if ('reason' in applied) return failed(applied.reason, 'no', applied.cause);
    addReceipt(execution, id, this.#givenUpAt, host);
    execution.deferred.release();
    return { type: 'store', halt: applied.halt?.(), notes: this.#unstoredNotes() };
  }

  #unstoredNotes(): readonly StoredNote[] {
    return this.#isNoted ? [] : [this.note(this.parts.host.clock.wallNow())];
  }
}

/** Stores a command's receipt with the next write, for as long as its caller may send it again. */
export function addReceipt(
  execution: Execution,
  id: string,
  givenUpAt: number,
  { clock, form }: EntityParts['host'],
): void {
  const until = clock.wallNow() + Math.max(0, givenUpAt - clock.now()) + DUPLICATE_WINDOW_MS;
  const ask = execution.asks.begin({ id, print: null, until, back: null });
  execution.replies.close(ask, form.nothing);
}
