// Planted bugs in kept outputs and in `reopen`, one for each of their rules in the model campaign.
import { edit } from '../../harness/bundle.mjs';

const STEP = 'src/durable/executor/logic/step-logic.ts';
const HALTING = 'src/durable/entity/halting.ts';
const RETRY = 'src/durable/entity/commands/retry.ts';
const REOPEN = 'src/durable/entity/commands/reopen.ts';
const ENTERING = 'src/durable/executor/reopening/entering.ts';
const OWN_RECEIPT = 'receipt.print === this.#request.id';

/** `rule` must find the bug. */
const MUTANTS = [
  {
    name: 'a halt does not keep the output on which the machine has thrown',
    rule: 'a successful call was repeated',
    edits: [
      edit(
        'src/durable/executor/logic/step-attempt.ts',
        'ended(call, this.#outcome)',
        "ended(call, 'none')",
      ),
    ],
  },
  {
    name: 'an output that comes after the halt is not stored',
    rule: 'the output of a call was lost',
    edits: [edit(HALTING, 'else if (outputs || !isTraced) await', 'else if (!isTraced) await')],
  },
  {
    name: 'a halted entity is unloaded while an attempt runs',
    rule: 'an attempt was aborted without a retry or a fault',
    edits: [
      edit('src/durable/entity/entity.ts', 'return this.#halting.late !== null;', 'return false;'),
    ],
  },
  {
    name: 'a step takes the kept output of a parallel step',
    rule: 'a step took the output of another call',
    edits: [
      edit(
        'src/durable/executor/logic/output-replay.ts',
        '!obstacle && isSameCall(kept, call)',
        '!obstacle',
      ),
    ],
  },
  {
    name: 'a plain retry discards the kept outputs',
    rule: 'a successful call was repeated',
    edits: [edit(RETRY, ': { confirmed };', ": { confirmed, outputs: 'discard' };")],
  },
  {
    name: 'a step with a kept output is not resumed',
    rule: 'a fixed checkout never ended',
    edits: [edit(STEP, 'if (replayed) return replayed;', 'if (replayed) return state;')],
  },
  {
    name: 'reopen ignores its receipt',
    rule: 'one ticket reopened a claim twice',
    edits: [edit(REOPEN, 'if (repetition) return repetition;', '')],
  },
  {
    name: 'all values of once share a receipt',
    rule: 'a new ticket counted as a repetition',
    edits: [edit(REOPEN, '[born, this.#request.reopening.once]', '[born]')],
  },
  {
    name: 'the loser of a race is told that it has reopened the entity',
    rule: 'a reopening is missing from the history',
    edits: [edit(REOPEN, OWN_RECEIPT, 'true')],
  },
  {
    name: 'a reopening takes its own receipt for that of another call',
    rule: 'a reopening that was denied took effect',
    edits: [edit(REOPEN, OWN_RECEIPT, 'false')],
  },
  {
    name: 'reopen ignores from',
    rule: 'a claim was reopened from another state',
    edits: [edit(REOPEN, 'if (matchesState(from, value)) return', 'return')],
  },
  {
    name: 'reopen ignores accept',
    rule: 'a reopening ran an unaccepted risk',
    edits: [edit('src/durable/reopen.ts', 'open.length > 0', 'false')],
  },
  {
    name: 'a plan applies to a later ending',
    rule: 'a reopening differed from its plan',
    edits: [edit(REOPEN, 'stamp !== plan.stamp', 'false')],
  },
  {
    name: 'a reopened entity counts its idempotency keys from the start',
    rule: 'a reopened step used an old idempotency key',
    edits: [edit(ENTERING, 'spent: [] }', 'spent: [], counter: 0 }')],
  },
  {
    name: 'a reopened entity does not run its step',
    rule: 'a reopened claim never ended',
    edits: [
      edit(ENTERING, 'delays: [], invocations }', 'delays: [], invocations: [] }'),
      edit(REOPEN, 'incompatibilities.some(halts)', 'false'),
    ],
  },
];

export const RECOVERY_MUTANTS = MUTANTS.map((mutant) => ({
  ...mutant,
  plan: 'recovery',
  name: `recovery: ${mutant.name}`,
}));
