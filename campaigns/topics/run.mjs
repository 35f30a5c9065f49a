// Topics and metadata in simulated clusters, through resets, cuts, stalls, full outboxes, joins,
// stops, crashes and short-lived publishers. Some seeds have slow links and pauses. Then each rule
// gets a planted bug, which the fixed seeds, or those of `--seeds`, have to find.
// ../planted-bugs/search.mjs says what counts.
//
//   npm run campaign -- topics [--seeds 1..500] [--only TEXT] [--rule RULE] [--no-bugs] [--record]
import { TOPIC_MUTANTS } from '../planted-bugs/topics.mjs';
import { runWithBugs } from '../play-seeds.mjs';

await runWithBugs({
  name: 'topics',
  title: 'Topics deliver in order or report a gap, in simulated clusters with random faults',
  bugs: TOPIC_MUTANTS,
  notesOf: (sum) => [
    `${sum('delivered')} messages were delivered, and ${sum('gaps')} gaps reported.`,
    `${sum('unknowable')} messages came from a run that ended without ever reaching the subscriber, so no gap can name their publisher.`,
  ],
});
