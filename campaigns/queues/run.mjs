// A queue with random options in simulated clusters, with failing calls, controls, late commits and
// faults of nodes and of the store. Then its rules get planted bugs, which the fixed seeds, or those
// of `--seeds`, have to find. ../planted-bugs/search.mjs says what counts.
//
//   npm run campaign -- queues [--seeds 1..100] [--only TEXT] [--rule RULE] [--no-bugs] [--record]
import { QUEUE_MUTANTS } from '../planted-bugs/queues.mjs';
import { runWithBugs } from '../play-seeds.mjs';

await runWithBugs({
  name: 'queues',
  title: 'Queues lose and reorder no item, and keep their rates and pauses, during faults',
  bugs: QUEUE_MUTANTS,
  notesOf: (sum) => [`${sum('items')} items were added, and ${sum('calls')} calls have started.`],
});
