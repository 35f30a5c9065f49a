// Planted bugs that repeat or lose a call that cannot be undone, for the model campaign.
import { edit } from '../../harness/bundle.mjs';

const STEP = 'src/durable/executor/logic/step-logic.ts';
const SCOPE = 'src/durable/executor/logic/holding-scope.ts';
const HALTS = 'src/durable/executor/logic/halt-watch.ts';
const GUARD = 'src/durable/machine/no-attempt.ts';
const REFUSED = 'src/durable/entity/batch/refused-creations.ts';

/** `test` is for a bug that no seed can reach. */
const MUTANTS = [
  {
    name: 'a crash repeats an atMostOnce step',
    edits: [
      edit(
        STEP,
        'if (mustNotRepeat(step)) return',
        'if (mustNotRepeat(step) && hostOf(scope).wasHalted) return',
      ),
    ],
  },
  {
    name: 'a deploy repeats an atMostOnce step',
    edits: [
      edit(
        STEP,
        'if (hasStarted && rules.atMostOnce) return { ...state, step };',
        'if (hasStarted) return queue(state, { ...step, repeatableAfter: step.attempt }, scope);',
      ),
    ],
  },
  {
    name: 'a timeout or a retryable error repeats an atMostOnce step',
    edits: [
      edit(
        'src/durable/machine/attempts.ts',
        "fieldsOf(error).delivered === 'no'",
        'fieldsOf(error).retryable !== false',
      ),
    ],
  },
  {
    name: 'a retry repeats the atMostOnce step that the halt has interrupted',
    edits: [
      edit(HALTS, 'error !== undefined && this.#resumption.repeats', 'this.#resumption.repeats'),
    ],
  },
  {
    name: 'a retry without a confirmation repeats an atMostOnce step',
    edits: [edit(HALTS, 'error !== undefined && this.#resumption.repeats', 'error !== undefined')],
  },
  {
    name: 'resolving one step repeats the other',
    edits: [edit('src/durable/entity/commands/resolve.ts', 'unknown.length === 0', 'true')],
  },
  {
    name: 'resolve ends a later call of the step',
    edits: [edit('src/durable/executor/resolvable.ts', 'key !== idempotencyKey', 'false')],
  },
  {
    name: 'a cancel waits for a step that has not begun',
    edits: [
      edit(
        GUARD,
        '!wasPromise && (attempt === 0 || Reflect.get(actor, IS_UNWRITTEN) === true)',
        'false',
      ),
    ],
  },
  {
    name: 'a cancel stops a step that has begun',
    edits: [
      edit(
        GUARD,
        '!wasPromise && (attempt === 0 || Reflect.get(actor, IS_UNWRITTEN) === true)',
        'true',
      ),
    ],
  },
  {
    name: 'a child that is started on the way to a final state is not created',
    edits: [edit(SCOPE, "stopped && fate === 'starts'", 'false')],
  },
  {
    name: 'a step that is started on the way to a final state is dropped silently',
    edits: [edit(SCOPE, 'if (stopped && fate) this', 'if (false) this')],
  },
  {
    name: 'retry delivers a refused creation again',
    edits: [
      edit(
        'src/durable/entity/batch/dispatcher.ts',
        '!this.execution?.children.createAgain(id, reply.answer)',
        'true',
      ),
    ],
  },
  {
    name: 'a refusal that the parent gets is a dead letter too',
    edits: [edit(REFUSED, 'mode === null ||', 'true ||')],
  },
  {
    name: 'a refusal that nobody awaits is lost',
    edits: [edit(REFUSED, 'if (children?.awaits(id) && !debounces) return;', 'return;')],
  },
  {
    name: 'a refusal that nobody awaits cannot be resent',
    edits: [edit(REFUSED, ' || once === null', '')],
  },
  {
    name: 'an invalid delay fires at once',
    test: {
      file: 'test/durable/entities/definition-mistakes.test.ts',
      title: 'a transition fails',
    },
    edits: [edit(SCOPE, 'checkDelay(params, this.#name, this.#delayNames);', '')],
  },
  {
    name: 'check passes an old shape in the input of a step',
    test: {
      file: 'test/durable/versions/old-shapes.integration.test.ts',
      title: 'leaves the old shape in the input',
    },
    edits: [
      edit(
        'src/durable/executor/migration/reconcile-work.ts',
        'if (changed) actor',
        'if (false) actor',
      ),
    ],
  },
];

export const ONCE_MUTANTS = MUTANTS.map((mutant) => ({
  ...mutant,
  name: `once: ${mutant.name}`,
}));
