// Planted bugs in the path that runs jobs without actors, and in the move from it to actors.
import { edit } from '../../harness/bundle.mjs';

const SEQUENCE = 'src/durable/executor/direct/direct-sequence.ts';
const STEP = 'src/durable/executor/direct/direct-step.ts';
const ACTORS = 'src/durable/executor/entity-actors.ts';

const bug = (name, finder, ...change) => ({
  name: `direct jobs: ${name}`,
  ...finder,
  edits: [edit(...change)],
});
const RESTARTS = [
  SEQUENCE,
  'undefined, children?.[step.name]?.snapshot',
  'children[step.name].snapshot.input',
];
const compared = {
  test: { file: 'test/durable/executor/direct/same-paths-long.test.ts', title: 'seed 1$' },
};
const tested = (title) => ({
  test: { file: 'test/durable/executor/direct/direct-sequence.test.ts', title },
});

export const DIRECT_SWARM_MUTANTS = [
  bug(
    'a restored step starts afresh',
    { rule: 'a step runs under two keys', seed: 1 },
    ...RESTARTS,
  ),
  bug(
    'a failed step is not passed on',
    { rule: 'a job never ends', seed: 1 },
    SEQUENCE,
    'this.successor?.send(event);',
    '',
  ),
];

/** For the campaign `model`, or for the test that compares both paths. */
export const DIRECT_MUTANTS = [
  bug('a result is dropped', { plan: 'late', seed: 2 }, STEP, 'doneEvent, output,', 'doneEvent,'),
  bug(
    'a move forgets late calls',
    tested('after its timeout'),
    STEP,
    'if (late) lateCalls.set(actor, late);',
    '',
  ),
  bug(
    'a move loses the attempt',
    { plan: 'late', seed: 1 },
    STEP,
    'this.#scope.self = actor;',
    "this.#scope.self = { getSnapshot: () => ({ status: 'stopped' }) };",
  ),
  bug('a move starts the step again', compared, ACTORS, 'this.isTakingOver = true;', ''),
  bug(
    'a move leaves the backoff behind',
    tested('during its backoff'),
    ACTORS,
    'this.delays.pass(from, to)',
    '{}',
  ),
  bug(
    'a move copies the context',
    tested('marks'),
    SEQUENCE,
    'restored.context = this.snapshot.context',
    'restored.context = structuredClone(this.snapshot.context)',
  ),
  bug('a mutated context is not reported', tested('in place'), SEQUENCE, 'checkContext?.();', ''),
];
