// Planted bugs in the rules for slow crashes and blocking steps. The model campaign has no job that
// kills its process or blocks its event loop, so each bug names a test that must find it.
import { edit } from '../../harness/bundle.mjs';

const ISOLATION = 'src/durable/entity/host/crash-isolation.ts';
const STEP = 'src/durable/executor/logic/step-logic.ts';
const OWNERSHIP = 'src/durable/ownership';
const DURATION = `${OWNERSHIP}/lease-duration.ts`;
const TABLE = `${OWNERSHIP}/lease-table.ts`;

const foundIn =
  (file) =>
  (name, title, ...change) => ({
    name: `heavy jobs: ${name}`,
    test: { file: `test/durable/${file}.test.ts`, title },
    edits: [edit(...change)],
  });
const crash = foundIn('entities/slow-crashes');
const block = foundIn('entities/blocking-steps');
const lease = foundIn('ownership/long-lease');

export const HEAVY_JOB_MUTANTS = [
  crash(
    'all suspects pause equally long',
    'all jobs of a burst finish',
    STEP,
    'longestMs * host.chance()',
    'longestMs',
  ),
  crash('the pause does not grow', 'from the third crash', ISOLATION, '* 2 **', '* 1 **'),
  crash(
    'a lone suspect pauses',
    'no other step was running',
    ISOLATION,
    'this.#isolation.hasOtherSuspects(this.#arrivalMs)',
    'true',
  ),
  crash(
    'isolated crashes count',
    'early enough for crash-loop isolation',
    ISOLATION,
    'isMissed && ',
    '',
  ),
  crash(
    'an error keeps the count',
    'an error resets',
    STEP,
    'reported = withoutCrashes',
    'reported = ',
  ),
  crash(
    'a checkpoint keeps the count',
    'a checkpoint resets',
    STEP,
    'withoutCrashes(kept)',
    'kept',
  ),
  block(
    'a lost lease asks for no longer one',
    'on 3 nodes, a step that blocks the event loop for 6 s',
    DURATION,
    'if (this.#pending) this.#add(this.#pending);',
    '',
  ),
  block(
    'a blocked successor gets no longer lease',
    'on 3 nodes, a step that blocks the event loop for 6 s',
    TABLE,
    'adapts ? this.neededMs : 0',
    '0',
  ),
  block('a pause counts as a block', 'a process that is paused', DURATION, '!isBlock || ', ''),
  block(
    'a block without a step counts',
    'while no step runs',
    DURATION,
    ' || steps.length === 0',
    '',
  ),
  block(
    'a survived block counts',
    'did not cost the lease',
    DURATION,
    'this.wantedMs > leaseMs && ',
    '',
  ),
  block(
    'the longer lease never ends',
    'an hour after the last',
    DURATION,
    '< NEEDED_FOR_MS',
    '< Infinity',
  ),
  block(
    'a further block does not prolong the lease',
    'an hour after the last',
    DURATION,
    'block.blockedMs >= leaseMs',
    'false',
  ),
  block(
    'an explicit leaseMs grows',
    'an explicit leaseMs',
    `${OWNERSHIP}/timing.ts`,
    'adaptsLease: false',
    'adaptsLease: true',
  ),
  block(
    'others ignore an explicit leaseMs',
    'is taken over promptly',
    TABLE,
    'adapts ? this.neededMs : 0',
    'this.neededMs',
  ),
  lease(
    'a holder relies on an unstored lease',
    'only once it has stored it',
    `${OWNERSHIP}/ownership.ts`,
    'row ? leaseMsOf(row) : 0',
    'Infinity',
  ),
  lease(
    'an overdue lease is written',
    'whose lease is overdue',
    `${OWNERSHIP}/registration.ts`,
    "reach.reach.state === 'away'",
    'false',
  ),
];
