// Judges the act of composition.mjs. None of its calls or messages has a reason to be a dead
// letter.
import { judgeCheckout } from './checkouts.mjs';
import { judgeClaim } from './claims.mjs';
import { judgeChild } from './families.mjs';
import { judgeBasket } from './launches.mjs';
import { judgeMail } from './mailings.mjs';
import { judgePayout } from './payouts.mjs';
import { judgeRuns } from './replacements.mjs';
import { judgePayment } from './resolutions.mjs';
import { judgeShares } from './shares.mjs';
import { judgeSlowJob } from './slow-jobs.mjs';
import { judgeWorkers } from './workers.mjs';

/** Returns counts for the report. */
export function judgeComposition(diary, findAt) {
  const { composed } = diary;
  const { calls, letters, children, payments, runs, payouts, baskets, mails, provided } = composed;
  const callsTo = (key) => calls.filter((call) => call.key === key);
  const findIn = (entity) => (kind, rule, detail) => findAt(kind, rule, entity, detail);
  for (const { kind, key, reason, event } of letters) {
    const detail = `${event?.type}: ${reason}`;
    findAt('wrong', 'a composed workflow left a dead letter', `${kind}/${key}`, detail);
  }
  for (const each of children) {
    judgeChild(each, callsTo(each.key), findIn(`children/${each.key}.${each.name}`));
  }
  for (const each of payments) {
    judgePayment(each, callsTo(each.key), composed.charges, findIn(`payments/${each.key}`));
  }
  for (const each of payouts) {
    judgePayout(each, callsTo(each.key), provided, findIn(`payouts/${each.key}`));
  }
  for (const each of baskets) judgeBasket(each, composed, findIn(`baskets/${each.key}`));
  for (const each of mails)
    judgeMail(each, callsTo(each.key), provided, findIn(`mails/${each.key}`));
  for (const each of composed.slowJobs)
    judgeSlowJob(each, callsTo(each.key), composed.slowCalls, findIn(`slowJobs/${each.key}`));
  judgeWorkers(composed, findAt);
  judgeShares(composed, findAt);
  judgeRuns(composed, (kind, rule, key, detail) => findAt(kind, rule, `jobs/${key}`, detail));
  const recoveries = [
    ...composed.checkouts.map((each) =>
      judgeCheckout(each, callsTo(each.key), diary, findIn(`checkouts/${each.key}`)),
    ),
    ...composed.claims.map((each) =>
      judgeClaim(each, callsTo(each.key), provided, findIn(`claims/${each.key}`)),
    ),
  ];
  const totals = {};
  for (const [name, count] of recoveries.flatMap(Object.entries))
    totals[name] = (totals[name] ?? 0) + count;
  return {
    ...totals,
    children: children.filter(({ child }) => child).length,
    cancels: children.filter(({ child }) => child?.context.cancels > 0).length,
    interventions: payments.flatMap(({ history }) => history.filter(({ by }) => by)).length,
    provided: provided.length,
    payoutHalts: payouts.flatMap(({ notes }) => notes.filter(({ type }) => type === 'halted'))
      .length,
    baskets: baskets.length,
    returned: baskets.filter(({ hadLetter }) => hadLetter).length,
    cancelledMails: mails.filter(({ state }) => state === 'cancelled').length,
    lateSuccesses: composed.slowJobs.filter(({ output }) => output?.isLate).length,
    perNode: composed.workerCalls.filter(({ running }) => running).length,
    runs: new Set(runs.map(({ id }) => id)).size,
  };
}
