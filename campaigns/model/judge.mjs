// Checks the observations of a run (its diary) against the guarantees of docs/start/concepts.md.
// Each finding has one of these kinds:
//   order     events, messages, delays or a `forget` ran in another order than guaranteed
//   doubling  something ran twice, or ran although it had been refused
//   overflow  a burst or a size within the limits failed a call or halted an entity
//   stalling  a call, message, delay or invocation was late or never ended, without a fault
//   loss      something stored or sent is gone, and the loss was not reported
//   wrong     any other difference from the model
import { judgeCreations } from './creations.mjs';
import { groupBy, historiesOf } from './history.mjs';
import { judgeLimit } from './limits.mjs';
import { judgeAttempts } from './rules/attempts.mjs';
import { judgeCall } from './rules/calls.mjs';
import { judgeComposition } from './rules/composition.mjs';
import { judgeDesks } from './rules/desks.mjs';
import { judgeFate, judgeOrder, offersOf } from './rules/events.mjs';
import { isOverflow } from './rules/failures.mjs';
import { judgeFeeds, judgeHistory, judgeLists } from './rules/kinds.mjs';
import {
  judgeBirths,
  judgeEffects,
  judgeRemovals,
  judgeRest,
  judgeStandstill,
} from './rules/lives.mjs';
import { WAY_MS, Weather } from './weather.mjs';

export const KINDS = ['order', 'doubling', 'overflow', 'stalling', 'loss', 'wrong'];

/** Returns the findings, each with `kind`, `rule`, `entity` and `detail`, and some counts. */
export function judge(plan, diary) {
  const findings = [];
  const find = (kind, rule, entity, detail) => findings.push({ kind, rule, entity, detail });
  const weather = new Weather(diary);
  const halted = judgeHalts(diary, weather, find);
  if (diary.breakdown !== null) {
    const { isStuck, text } = diary.breakdown;
    find(isStuck ? 'stalling' : 'wrong', 'the run broke off', 'the cluster', text);
  }
  // Without `endedAt` the diary is incomplete, and cannot be judged. A run that aborted only while
  // its nodes stopped still has a complete diary.
  if (diary.endedAt === undefined) return { findings, counts: { calls: 0, messages: 0, steps: 0 } };
  const histories = historiesOf(plan, diary, weather, find);
  for (const entity of halted) histories.get(entity).isBroken = true;
  const facts = { diary, weather, histories, find };
  const offers = offersOf(facts);
  const sound = [...histories.values()].filter(({ isBroken }) => !isBroken);
  const offersTo = groupBy(offers.values(), ({ history }) => history);
  const effects = groupBy(diary.effects, ({ step }) => diary.steps[step].entity);
  const attempts = groupBy(diary.attempts, ({ step }) => diary.steps[step].entity);
  const ofAttempts = { attempts: 0, judged: 0, judgedInFaults: 0 };
  const fed = groupBy(diary.fed, ({ entity }) => entity);
  const factsOf = (history) => ({
    ...facts,
    history,
    offers,
    find: (kind, rule, detail) => find(kind, rule, history.entity, detail),
  });
  for (const history of sound) {
    const own = factsOf(history);
    judgeOrder(own, offersTo.get(history) ?? []);
    judgeRemovals(own, offersTo.get(history) ?? []);
    judgeEffects(own, effects.get(history.entity) ?? []);
    const counts = judgeAttempts(own, attempts.get(history.entity) ?? []);
    for (const [name, count] of Object.entries(counts)) ofAttempts[name] += count;
    judgeBirths(own, offersTo.get(history) ?? []);
    judgeStandstill(own);
    judgeRest(own);
    judgeHistory(own);
    if (history.design.isKind) judgeFeeds(own, fed.get(history.entity) ?? []);
  }
  judgeLists(facts);
  ofAttempts.limited = judgeLimit(facts);
  judgeCreations(facts);
  // This needs a second pass, because judging a forwarded ask uses the positions that `judgeOrder`
  // has found at other entities.
  for (const history of sound) {
    const own = factsOf(history);
    for (const offer of offersTo.get(history) ?? []) judgeFate(own, offer);
    for (const call of history.calls) judgeCall(own, call);
  }
  const steps = sound.reduce((sum, history) => sum + history.steps.length, 0);
  const notes = judgeDesks(diary, find);
  const ofComposition = judgeComposition(diary, find);
  const messages = [...offers.values()].filter(({ cause }) => cause).length;
  return {
    findings,
    counts: {
      calls: diary.calls.length,
      messages,
      steps,
      notes,
      fed: diary.fed.length,
      creations: diary.creations.length,
      ...ofAttempts,
      ...ofComposition,
    },
  };
}

/** Only a delayed event that throws may halt an entity. Returns all others that have halted. */
function judgeHalts(diary, weather, find) {
  const halted = new Set();
  for (const { entity, error, at } of diary.halts) {
    if (weather.mayBeHalted(entity, at - WAY_MS, at) || error.text.includes('fuse')) continue;
    find(
      isOverflow(error) ? 'overflow' : 'stalling',
      'a healthy entity halted',
      entity,
      error.text,
    );
    halted.add(entity);
  }
  return halted;
}
