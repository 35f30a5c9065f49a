// Planted bugs in child entities, resolutions and replacements, for the model campaign.
import { edit } from '../../harness/bundle.mjs';

const EXECUTION = 'src/durable/executor/execution.ts';
const CHILDREN = 'src/durable/executor/child-entities.ts';
const DISPATCHER = 'src/durable/entity/batch/dispatcher.ts';
const NEXT = 'src/durable/entity/next-action.ts';

const MUTANTS = [
  {
    name: 'a parent that stops waiting does not cancel its child',
    edits: [edit(CHILDREN, 'if (!cancel || open?.has(id)) continue;', 'continue;')],
  },
  {
    name: 'a restored parent does not know its open children',
    edits: [edit(CHILDREN, 'stored && this.#restored ? openChildrenOf(stored) : null', 'null')],
  },
  {
    name: 'forget does not cancel the children',
    edits: [
      edit(
        'src/durable/entity/storage/deletion-rows.ts',
        'cancellationsOf(record.life, record.root)',
        '[]',
      ),
    ],
  },
  {
    name: 'a forwarded cancel is sent again when the parent leaves',
    edits: [edit('src/durable/executor/logic/run-logic.ts', '{ ...state, cancel: null }', 'state')],
  },
  {
    name: 'a cancel for a finished child becomes a dead letter',
    edits: [edit(DISPATCHER, '(isMisdirected || this.execution?.isFinished)', 'isMisdirected')],
  },
  {
    name: 'a deferred cancel becomes a dead letter when the child finishes',
    edits: [
      edit(
        'src/durable/executor/deferred-events.ts',
        'deferred.isCancel && execution.isFinished',
        'false',
      ),
    ],
  },
  {
    name: 'a restored child does not know its parent',
    edits: [edit(EXECUTION, 'this.#parent = read?.parent;', '')],
  },
  {
    name: 'a child replies to its parent before it has finished',
    edits: [edit(EXECUTION, 'this.asks.store(this.#withParent(held),', 'this.asks.store(held,')],
  },
  {
    name: 'a resolution that is retried after a lost reply is not deduplicated',
    edits: [
      edit(
        'src/durable/entity/commands/once-command.ts',
        'execution?.asks.get(id) ?? record.answerTo(id)',
        'false',
      ),
    ],
  },
  {
    name: 'a halted entity resumes before its resolution runs',
    edits: [edit(NEXT, "if (facts.hasUrgentCommand) return 'runUrgentCommand';", '')],
  },
  {
    name: 'a resolution leaves no note in the history',
    edits: [
      edit(
        'src/durable/entity/commands/once-command.ts',
        '[this.note(this.parts.host.clock.wallNow())]',
        '[]',
      ),
    ],
  },
  {
    name: 'replaceFinished replaces a running entity',
    edits: [edit(DISPATCHER, 'replaces && this.execution?.isFinished ?', 'replaces ?')],
  },
  {
    name: 'replaceFinished keeps a finished entity',
    edits: [edit(DISPATCHER, 'replaces && this.execution?.isFinished ?', 'false ?')],
  },
  {
    name: 'a replacement that is retried after a lost reply is not deduplicated',
    edits: [
      edit(
        'src/durable/entity/state/incoming.ts',
        'fromParent: null,\n    id,',
        'fromParent: null, id: isReplacement(request) ? id + Math.random() : id,',
      ),
    ],
  },
];

export const COMPOSITION_MUTANTS = MUTANTS.map((mutant) => ({
  ...mutant,
  name: `composition: ${mutant.name}`,
}));
