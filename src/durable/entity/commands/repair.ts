/** Replies with the plan of a repair, or resumes a halted entity from its repaired record. */
import { answerTo } from '../repair/plan.ts';
import type { CommandRequest } from '../requests/admin-command.ts';
import type { Command, CommandMachine, LaunchOptions } from '../requests/command.ts';
import { answered, failed, type Outcome } from '../requests/outcome.ts';
import type { Repair } from '../requests/repair-request.ts';
import type { EntityParts } from '../state/entity-parts.ts';
import { versionRefusal } from './chosen-outputs.ts';

export class RepairCommand implements Command {
  isActive = false;
  readonly isUrgent = false;
  readonly awaits = 'write';
  readonly receiptIds = [];
  readonly launchOptions: LaunchOptions & { readonly repair: Repair };
  readonly #parts: EntityParts;

  constructor({ repair }: CommandRequest<'repair'>, parts: EntityParts) {
    this.launchOptions = { repair };
    this.#parts = parts;
  }

  whenHalted(): Outcome | 'resume' {
    const { record, assignment, host } = this.#parts;
    const refusal = versionRefusal(record.readableEnvelope?.outputs, assignment.kind);
    if (refusal) return failed('unexpected', 'no', new TypeError(refusal));
    const answer = answerTo(this.launchOptions.repair, record, assignment.kind, host);
    this.isActive = answer === null;
    return answer ?? 'resume';
  }

  run({ startFailure }: CommandMachine): Outcome {
    if (startFailure) return failed('threw', 'no', startFailure.cause);
    return answered({ value: this.isActive });
  }

  /** A repair adds no note to the history, because it is recorded there as a transition. */
  notes(): readonly never[] {
    return [];
  }

  /** A repair is valid only for the record that it was planned for, so it is checked again. */
  outdated(): void {
    this.isActive = false;
  }
}
