// Each call ends in time, with the result that the model predicts, or with a failure that has a
// known cause.
import { isDeepStrictEqual } from 'node:util';
import { latestEffect } from '../history.mjs';
import { DONE, exceedsMessage } from '../model.mjs';
import { TIMEOUT_MS, WAY_MS } from '../weather.mjs';
import { refusalsOf } from './events.mjs';
import { describe, kindOf, SILENCES } from './failures.mjs';

export function judgeCall(facts, call) {
  const { weather, history, find } = facts;
  const { how, at, endedAt, error, process } = call;
  if (how === 'send') return;
  if (how === 'watch') return judgeWatcher(facts, call);
  const what = describe(call);
  if (endedAt === undefined) {
    if (!weather.hasKill(at, weather.deadline(history.entity, at), process)) {
      find('stalling', 'a call never ended', what);
    }
    return;
  }
  const limit = timeoutStart(history, call) + TIMEOUT_MS + WAY_MS;
  if (endedAt > limit && !weather.hasFault(at, endedAt, ['freeze'])) {
    find('stalling', 'a call outlasted its time limit', what);
  }
  if (how === 'ask') return judgeAsk(facts, call);
  if (error === undefined) return how === 'snapshot' ? judgeRead(facts, call) : undefined;
  if (isExcused(weather, history, call)) return;
  if (how === 'snapshot' && isTooLarge(history, call)) return;
  find(kindOf(error), `a ${how} failed without a cause`, what);
}

/**
 * The default timeout of a queued post restarts whenever a post ahead of it succeeds
 * (docs/reference/entity-methods.md).
 */
function timeoutStart({ calls }, { how, at, endedAt, number, process }) {
  if (how !== 'post') return at;
  const successes = calls
    .filter((each) => each.how === 'post' && each.process === process && each.number < number)
    .filter((each) => each.error === undefined && each.endedAt <= endedAt);
  return Math.max(at, ...successes.map((each) => each.endedAt));
}

function isExcused(weather, { entity }, { at, endedAt, error }) {
  if (error.reason === 'halted') return weather.mayBeHalted(entity, at, endedAt);
  return SILENCES.includes(error.reason) && weather.hasFault(at, endedAt);
}

function isTooLarge({ steps }, { endedAt, error }) {
  return (
    !error.retryable && steps.some(({ at, ballast }) => at <= endedAt && exceedsMessage(ballast))
  );
}

function judgeAsk(facts, call) {
  const { offers, find } = facts;
  const { error, once } = call;
  // The path of the ask: each entity but the last has forwarded it.
  const way = [offers.get(call.event.id)];
  while (way.at(-1)?.event.type === 'pass' && way.at(-1).steps.length > 0) {
    way.push(offers.get(way.at(-1).event.messages[0].event.id));
  }
  if (way.some((offer) => offer === undefined || offer.history.isBroken || offer.steps.length > 1))
    return;
  // An ask with `once` may have been refused, although a repetition has run.
  const mayBeRefused = way[0].calls.length > 1 && way[0].steps[0]?.seenAt >= call.at;
  const ways = mayBeRefused ? [way, [{ ...way[0], steps: [] }]] : [way];
  if (error === undefined) {
    if (!ways.some((each) => isRightAnswer(facts, each, call)))
      find('wrong', 'an answer differs from the model', describe(call));
    const [{ steps, unsure, letters }] = way;
    const isUntold =
      steps.length + unsure.length + letters.length === 0 && call.value?.type === 'output';
    if (isUntold && !facts.weather.hasKill(call.at, call.endedAt)) {
      find('loss', 'an ask of a finished entity was no dead letter', describe(call));
    }
    return;
  }
  if (!ways.some((each) => isRightFailure(facts, each, call)))
    find(kindOf(error), 'an ask failed without a cause', describe(call));
  else if (error.delivered === 'yes' && error.retryable && once === undefined) {
    find('doubling', 'the error of a stored event invites a repetition', describe(call));
  }
}

/**
 * Whether the event with this `once` key belongs to a deleted entity. The key is then still known,
 * but its answer is not.
 */
function isErased({ calls, steps, unsure }, once) {
  const ids = calls.filter((call) => call.once === once).map(({ event }) => event.id);
  const erased = [...steps.filter(({ life }) => life.hasEnded), ...unsure];
  return erased.some(({ id }) => ids.includes(id));
}

/** The outputs of the entities that an ask reaches if each of them forwards it. */
function outputsBeyond(histories, event, time) {
  if (event.type !== 'pass') return [];
  const [next] = event.messages;
  const outputs = histories.get(next.to)?.outputsBy(time) ?? [];
  return [...outputs, ...outputsBeyond(histories, next.event, time)];
}

function isRightAnswer({ histories }, way, { value, once, endedAt }) {
  const { event, steps, unsure } = way.at(-1);
  const [step] = steps;
  if (value === undefined && once !== undefined && isErased(way[0].history, once)) return true;
  const answer = step?.life.model.answers.get(event.id);
  if (value?.type === 'output') {
    // An entity may have forwarded the ask just before a `forget`. The output carries no step
    // number of that entity, so check the entities after it.
    const beyond = unsure.length > 0 ? outputsBeyond(histories, event, endedAt) : [];
    if (beyond.some((output) => isDeepStrictEqual(output, value))) return true;
    // An entity that finishes answers its open questions with its output.
    const open = answer === undefined ? way : way.slice(0, -1);
    return open.some((offer) => {
      const outputs = offer.steps[0]
        ? [offer.steps[0].life.model.output]
        : offer.history.outputsBy(endedAt);
      const mayBeFinished = offer.steps[0] || refusalsOf(offer, endedAt).includes('finished');
      return mayBeFinished && outputs.some((output) => isDeepStrictEqual(output, value));
    });
  }
  if (step === undefined && unsure.length === 0) return false;
  if (['get', 'keep', 'pass'].includes(event.type) && value === undefined) return false;
  return isDeepStrictEqual(value, answer);
}

function isRightFailure({ weather }, way, call) {
  const { at, endedAt, error, once } = call;
  const last = way.at(-1);
  const [step] = last.steps;
  if (way.some(({ history }) => isExcused(weather, history, call))) return true;
  // If an ask may have been forwarded just before a `forget`, its further path is unknown.
  if (last.event.type === 'pass' && last.unsure.length > 0) return true;
  if (step && exceedsMessage(last.event.size) && last.event.type === 'get') {
    if (!error.retryable && error.delivered !== 'no') return true;
  }
  switch (error.reason) {
    case 'timeout': {
      // A timeout is right if a `keep` ask is answered too late, or if a forwarded ask waits for a
      // halted entity.
      const isKeptLong =
        last.event.type === 'keep' &&
        (step ?? last.unsure[0])?.at + last.event.ms > endedAt - WAY_MS;
      const waits = way.some(
        ({ history, steps }) =>
          (way.length > 1 || steps.length > 0) && weather.mayBeHalted(history.entity, at, endedAt),
      );
      return isKeptLong || waits;
    }
    case 'forgotten':
      return way.some((offer) => mayBeRemoved(offer, endedAt));
    case 'once_conflict':
      return way[0].history.calls.some(
        (other) => other.once === once && other.event.id !== call.event.id,
      );
    default:
      return step === undefined && refusalsOf(last, endedAt).includes(error.reason);
  }
}

/** Whether the entity may have been removed between the sending of the event and the time `by`. */
function mayBeRemoved({ history, at, steps: [step] }, by) {
  const isForget = (call) => call.how === 'forget' && call.at <= by && latestEffect(call) >= at;
  const last = step?.life.last;
  const hasExpired = last?.after.state === DONE && last.at + history.design.forgetAfterMs <= by;
  return hasExpired || history.calls.some(isForget);
}

/** A read gives a stored state, and none older than what was known when the read began. */
function judgeRead({ history, find }, call) {
  const { value, at, endedAt } = call;
  if (value === undefined) {
    if (!history.mayBeAbsent(at, endedAt))
      find('loss', 'a stored entity was not found', describe(call));
    return;
  }
  const step = history.byNumber.get(value.step);
  if (!isDeepStrictEqual(value, { step: step?.number, ...step?.after })) {
    find('wrong', 'a snapshot differs from the model', describe(call));
  } else if (history.steps[step.place + 1]?.seenAt < at) {
    find('order', 'a snapshot was older than an earlier answer', describe(call));
  }
}

/**
 * A subscriber never sees an older state after a newer one, gets the last state, and completes when
 * the watched generation of the entity ends.
 */
function judgeWatcher({ diary, weather, history, find }, call) {
  const { states, endedAt, error, process } = call;
  const steps = states.map(({ step }) => history.byNumber.get(step));
  const what = describe(call);
  if (steps.some((step, index) => step.place < steps[index - 1]?.place)) {
    find('order', 'a watcher went backwards', what);
  }
  if (weather.hasExited(process)) return;
  const last = steps.at(-1);
  const lastRead = diary.last.get(history.entity);
  if (endedAt === undefined) {
    if (steps.some(({ life }) => life.hasEnded))
      find('stalling', 'a watcher missed a removal', what);
    else if (lastRead.error === undefined && last?.number !== lastRead.value?.step) {
      find('stalling', 'a watcher missed the last state', what);
    }
  } else if (error !== undefined) {
    if (!isTooLarge(history, call)) find(kindOf(error), 'a watcher failed', what);
  } else if (last?.after.state !== DONE) {
    const isRemoved = last ? last.life.hasEnded : history.mayBeAbsent(call.at, endedAt);
    if (!isRemoved) find('wrong', 'a watcher completed too early', what);
  }
}
