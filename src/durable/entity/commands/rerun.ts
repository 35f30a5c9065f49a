/**
 * Gives a stale debounced key the input of its failed job again. The caller has read that input
 * from the job (see `debounce/rerun.ts`). The command runs in the key's own order of events, so it
 * is refused after any newer `run`, and a later `run` replaces its input.
 */
import { SUPERSEDED } from '../../../errors/matched-texts.ts';
import type { Execution } from '../../executor/execution.ts';
import { defaultKeyOf } from '../../executor/logic/run-logic.ts';
import { InvalidEventError, passSchema } from '../kind/event-checks.ts';
import type { CommandRequest } from '../requests/admin-command.ts';
import type { Command, CommandMachine, CommandResult } from '../requests/command.ts';
import { answered, failed, type Outcome } from '../requests/outcome.ts';
import type { Caller } from '../requests/queue.ts';
import type { EntityParts } from '../state/entity-parts.ts';
import { addReceipt } from './once-command.ts';

const KEY_GONE = 'the key that started it has been deleted, so a newer input may have run';

export class RerunCommand implements Command {
  readonly isActive = false;
  readonly isUrgent = false;
  readonly awaits = 'write';
  readonly receiptIds: readonly [string];
  readonly #request: CommandRequest<'rerun'>;
  readonly #parts: EntityParts;
  readonly #givenUpAt: number;

  constructor(request: CommandRequest<'rerun'>, parts: EntityParts, caller: Caller) {
    this.receiptIds = [request.id];
    this.#request = request;
    this.#parts = parts;
    this.#givenUpAt = caller.givenUpAt;
  }

  whenHalted(): Outcome {
    return failed('halted', 'no', new Error(this.#parts.record.halted ?? ''));
  }

  run({ execution, refusal }: CommandMachine): CommandResult {
    const { record, host, assignment } = this.#parts;
    const [{ job, input, by = null }, [id]] = [this.#request, this.receiptIds];
    const { debounces, schema } = assignment.kind;
    if (!debounces || !schema) return answered({ value: false });
    if (execution?.asks.get(id) ?? record.answerTo(id)) return answered({ value: true });
    if (job === undefined) {
      const isStale = execution?.root.getSnapshot().value === 'stale';
      return answered({ value: execution !== null && isStale && this.#jobKey(execution) });
    }
    if (execution === null) return superseded(KEY_GONE);
    const obstacle = this.#obstacleTo(job, execution);
    if (obstacle) return obstacle;
    if (input === undefined) return answered({ value: true });
    if (refusal) return failed(refusal.reason, 'no', refusal.cause);
    const event = { type: 'run', input };
    try {
      // A migration of the job may have changed the input since the key accepted it.
      passSchema(schema, event);
    } catch (cause) {
      if (cause instanceof InvalidEventError) return failed('invalid', 'no', cause);
      throw cause;
    }
    const thrown = execution.take(event, undefined, true, by);
    if (thrown) return failed(thrown.reason, 'no', thrown.cause);
    addReceipt(execution, id, this.#givenUpAt, host);
    return { type: 'store', notes: [], halt: undefined };
  }

  notes(): readonly never[] {
    return [];
  }

  /**
   * The key of the latest job. A debounced key does not store it, but it ends with that key's
   * counter, which only the start of a job advances (see `supersede.ts`).
   */
  #jobKey({ generation, counter }: Execution): string {
    return defaultKeyOf({ key: `${this.#parts.record.id}/${generation}#${counter}` });
  }

  #obstacleTo(job: string, execution: Execution): Outcome | null {
    const { value, context } = execution.root.getSnapshot();
    if (!job.includes(`.${execution.generation}.`)) return superseded(KEY_GONE);
    if (context.next !== null) return superseded('a newer input waits');
    const isRunning = typeof value !== 'string';
    if (job !== this.#jobKey(execution))
      return superseded(isRunning ? 'a newer input is running' : 'a newer input has run');
    if (value === 'stale') return null;
    if (!isRunning) return superseded('a newer input has arrived, and was cancelled');
    const cause = new TypeError('the key has not yet received the failure of its job: try again');
    return failed('unexpected', 'no', cause);
  }
}

function superseded(reason: string): Outcome {
  return failed('unexpected', 'no', new TypeError(`${SUPERSEDED}: ${reason}`));
}
