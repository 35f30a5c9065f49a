// Each event and each message runs once and in order, or is refused where the model refuses it.
import { groupBy } from '../history.mjs';
import { FIRST, refusal } from '../model.mjs';
import { TIMEOUT_MS, WAY_MS } from '../weather.mjs';
import { kindOf } from './failures.mjs';

const REFUSALS = ['threw', 'no_transition', 'not_storable', 'finished'];
/** These faults can hold up a call on its way, so that it arrives after its time limit. */
const HOLD_UPS = ['cut', 'slow', 'freeze'];

/**
 * An offer is one event for one entity: the event of some calls, or a message of a stored step. The
 * offers of one `lane` have to keep their order. Returns the offers by the id of the event.
 */
export function offersOf({ diary, histories }) {
  const offers = new Map();
  const letters = groupBy(diary.letters, ({ id }) => id);
  const add = (entity, event, more) => {
    const history = histories.get(entity);
    const own = {
      steps: [],
      unsure: [],
      triedIn: [],
      calls: [],
      letters: letters.get(event.id) ?? [],
    };
    offers.set(event.id, { history, event, ...own, ...more });
  };
  const withEvent = diary.calls.filter(({ event }) => event);
  for (const calls of groupBy(withEvent, ({ event }) => event.id).values()) {
    const [{ entity, event, process, at, once, how }] = calls;
    // Any of the repetitions with `once` may be the one that runs. A post takes another way.
    const isInLane = calls.length === 1 && how !== 'post';
    add(entity, event, { calls, at, once, lane: isInLane ? process : event.id });
  }
  for (const { entity, lives, isBroken } of histories.values()) {
    for (const { to, event, cause } of lives.flatMap(({ model }) => model.messages)) {
      if (offers.has(event.id) || isBroken) continue;
      add(to, event, { cause, at: cause.at, lane: entity });
    }
  }
  for (const { steps, unsure, computed } of histories.values()) {
    for (const step of computed) offers.get(step.id)?.triedIn.push(step.before.state);
    for (const step of steps) offers.get(step.id)?.steps.push(step);
    for (const step of unsure) offers.get(step.id)?.unsure.push(step);
  }
  return offers;
}

/**
 * Checks the order of the events of each sender. It also records on each offer between which stored
 * steps it must have been processed.
 */
export function judgeOrder({ history, find }, offers) {
  for (const lane of groupBy(offers, (offer) => offer.lane).values()) {
    let previous;
    for (const offer of lane) {
      const [step] = offer.steps;
      offer.firstPlace = previous?.place;
      if (step && previous && step.place < previous.place) {
        const rule = offer.cause
          ? 'a message overtook an earlier one'
          : 'a call overtook an earlier one';
        find('order', rule, `${step.id} ran before ${previous.id}, both from ${offer.lane}`);
      }
      previous = step ?? previous;
    }
    let endPlace = history.steps.length;
    for (const offer of lane.toReversed()) {
      offer.endPlace = endPlace;
      endPlace = offer.steps[0]?.place ?? endPlace;
    }
  }
  const named = offers.filter(({ once, steps }) => once !== undefined && steps.length > 0);
  for (const [once, rivals] of groupBy(named, (offer) => offer.once)) {
    if (rivals.length > 1) find('doubling', 'two events ran with one `once`', once);
  }
}

/** The reasons for which the model may have refused the event, up to that time. */
export function refusalsOf({ history, event, at, firstPlace, endPlace, triedIn }, to) {
  const states = [...triedIn, ...history.statesBetween(at, to, firstPlace, endPlace)];
  return states.flatMap((state) => refusal(history.design, state, event) ?? []);
}

/** An event runs once, or its failure is reported. */
export function judgeFate({ weather, history, offers, find }, offer) {
  const { event, at, cause, calls, steps, letters } = offer;
  const { entity } = history;
  const what = `${event.type} ${event.id} from ${offer.lane} at ${at}`;
  const noun = cause ? 'a message' : 'an event';
  const post = calls[0]?.how === 'post' ? calls[0] : null;
  const deadline = weather.deadline(entity, post?.endedAt ?? at);
  if (steps.length > 1) return find('doubling', `${noun} ran twice`, what);
  if (steps.length === 1) {
    const [step] = steps;
    const isDenied = ({ error }) => error?.delivered === 'no';
    const isFinal = ({ error }) =>
      !['maybe', 'yes'].includes(error.delivered) || error.reason === 'threw';
    // A repeated call with `once` may reach a later generation of the entity than the call that
    // became a dead letter.
    const isRefused = calls.length <= 1 && letters.some(isFinal);
    if (isRefused || (calls.length > 0 && calls.every(isDenied))) {
      find('doubling', `${noun} ran although it was refused`, what);
    }
    if ((cause || (post && 'value' in post)) && step.at > deadline)
      find('stalling', 'a message was late', `${what} ran at ${step.at}`);
    // An ask that was open at the stop of its node may run until its time limit.
    const endOf = ({ at, endedAt, error }) =>
      error?.reason === 'stopped' ? at + TIMEOUT_MS : endedAt;
    const isOver = (call) => call.how === 'ask' && step.at > endOf(call) + WAY_MS;
    if (!cause && calls.every(isOver) && !weather.hasFault(at, step.at, HOLD_UPS)) {
      find('order', 'an ask ran after it had failed', `${what} ran at ${step.at}`);
    }
    return;
  }
  for (const { error, at: toldAt } of letters) {
    if (refusalsOf(offer, toldAt).length > 0) continue;
    if (!cause && !weather.isFair(entity, at, toldAt) && !REFUSALS.includes(error.reason)) continue;
    find(kindOf(error), `${noun} that the model takes was a dead letter`, `${what}: ${error.text}`);
  }
  if (letters.length > Math.max(1, calls.length) && !weather.hasFault(at, letters.at(-1).at)) {
    find('doubling', 'a dead letter was told twice', what);
  }
  if (letters.length > 0 || offer.unsure.length > 0 || calls[0]?.how === 'ask') return;
  // A post that has resolved outlives its process.
  if (post ? !('value' in post) : !cause && weather.hasKill(at, deadline, calls[0].process)) return;
  if (refusalsOf(offer, deadline).length > 0) {
    // If a forwarded ask is refused, the original caller gets the error.
    if (weather.hasKill(at, deadline) || isAsked(offer, offers)) return;
    // The first event creates an entity even without a transition, and then does not become a dead
    // letter.
    const isDropped = refusal(history.design, FIRST, event) === 'no_transition';
    if (isDropped && history.claimBirth(at, deadline)) return;
    return find('loss', `${noun} was refused in silence`, what);
  }
  find('loss', `${noun} neither ran nor was a dead letter`, what);
}

function isAsked({ cause, calls }, offers) {
  if (!cause) return calls[0].how === 'ask';
  return cause.type === 'pass' && offers.has(cause.id) && isAsked(offers.get(cause.id), offers);
}
