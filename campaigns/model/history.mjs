// Finds the steps (transitions) of each entity that were stored, and replays them on the reference
// model. A step was stored if a reply, snapshot, message or effect carries its number, or that of a
// later step. In each life (generation) of an entity, the stored steps must form one sequence that
// the model allows.
import { isDeepStrictEqual } from 'node:util';
import { DONE, FIRST, Life, lengthOf, refusal, targetOf } from './model.mjs';

/** Dates in records are whole milliseconds. */
const ROUNDING_MS = 2;

/**
 * Returns the histories by entity. Each violation is passed to `find(kind, rule, entity, detail)`.
 */
export function historiesOf(plan, diary, weather, find) {
  const events = new Map();
  const learn = ({ event }) => {
    if (event) events.set(event.id, event);
    for (const message of event?.messages ?? []) learn(message);
  };
  for (const call of diary.calls) learn(call);
  const seenAt = firstSightings(diary);
  const histories = new Map();
  const historyOf = (entity) => {
    const design = plan.designs.find(({ name }) => entity.startsWith(`${name}/`));
    if (!histories.has(entity)) histories.set(entity, new History(entity, design, weather, find));
    return histories.get(entity);
  };
  for (const call of diary.calls) historyOf(call.entity).calls.push(call);
  for (const step of diary.steps) {
    const history = historyOf(step.entity);
    history.computed.push(step);
    if (seenAt.has(step.number)) history.add(step, seenAt.get(step.number), events.get(step.id));
  }
  for (const history of [...histories.values()]) {
    history.close(diary.last.get(history.entity));
    for (const { to } of history.lives.flatMap(({ model }) => model.messages)) historyOf(to);
  }
  return histories;
}

/** When each stored step was first known to be stored. */
function firstSightings({ steps, sightings, calls }) {
  const byId = groupBy(steps, ({ id }) => id);
  // The answer `undefined` carries no step number. But if its event was computed only once, that
  // computation must be the stored one.
  const answered = calls
    .filter((call) => call.how === 'ask' && 'value' in call && call.value === undefined)
    .filter(({ event }) => byId.get(event.id)?.length === 1)
    .filter(({ once }) => once === undefined)
    .map(({ event, endedAt }) => ({ step: byId.get(event.id)[0].number, at: endedAt }));
  const seenAt = new Map();
  for (const { step, at } of [...sightings, ...answered].sort((a, b) => a.at - b.at)) {
    for (let each = step; each !== null && !seenAt.has(each); each = steps[each].parent) {
      seenAt.set(each, at);
    }
  }
  return seenAt;
}

class History {
  entity;
  design;
  calls = [];
  computed = [];
  /**
   * The stored steps of all lives, each with `place`, `life`, `seenAt` and the state `after` it.
   */
  steps = [];
  byNumber = new Map();
  /** `{ index, model, first, last, hasEnded }`. */
  lives = [];
  /** Steps that were never observed, but may have been stored just before a `forget`. */
  unsure = [];
  /**
   * Whether the steps contradict the model. Further findings for this entity would then only be
   * consequences.
   */
  isBroken = false;
  #claimed = new Set();
  #weather;
  #find;

  constructor(entity, design, weather, find) {
    this.entity = entity;
    this.design = design;
    this.#weather = weather;
    this.#find = find;
  }

  add(computed, seenAt, event) {
    if (this.isBroken) return;
    if (computed.parent === null) {
      this.lives.push({ index: this.lives.length, model: new Life(this.design, computed) });
    }
    const life = this.lives.at(-1);
    const step = { ...computed, seenAt, life, place: this.steps.length };
    const fault = step.parent === null ? null : this.#replay(step, event);
    if (fault !== null) {
      this.isBroken = true;
      this.#find(...fault, this.entity, `${step.type} ${step.id} at ${step.at}`);
      return;
    }
    step.after = stateOf(life.model);
    step.ballast = life.model.ballast;
    life.first ??= step;
    life.last = step;
    this.steps.push(step);
    this.byNumber.set(step.number, step);
  }

  /** Returns the kind of the violation and the rule, or null if the model allows the step. */
  #replay(step, event) {
    const { model, last } = step.life;
    if (step.parent !== last.number) return ['loss', 'a stored step was undone'];
    if (!isDeepStrictEqual(step.before, stateOf(model))) {
      return ['wrong', 'a state differs from the model'];
    }
    if (event !== undefined) {
      if (refusal(this.design, model.state, event)) return ['wrong', 'a refused event was stored'];
      model.take(event, step);
      return null;
    }
    const owed = model.owed.get(step.id);
    if (owed === undefined) return ['doubling', 'own work ended twice, or after it was cancelled'];
    const note = (kind, rule) =>
      this.#find(kind, rule, this.entity, `${step.id}, due at ${owed.due}, ended at ${step.at}`);
    if (step.at < owed.due - ROUNDING_MS) note('order', 'own work ended before its time');
    if (step.at > this.#weather.deadline(this.entity, this.#weather.afterQueue(owed)))
      note('stalling', 'own work was late');
    const isEarlier = ({ isDelay, due }) => isDelay && due < owed.due - ROUNDING_MS;
    if (owed.isDelay && [...model.owed.values()].some(isEarlier)) {
      note('order', 'a delay overtook an earlier one');
    }
    model.take(owed, step);
    return null;
  }

  close(lastRead) {
    for (const life of this.lives) {
      const isGone = lastRead?.error === undefined && lastRead?.value === undefined;
      life.hasEnded = life !== this.lives.at(-1) || isGone;
    }
    const forgets = this.calls.filter(({ how }) => how === 'forget');
    const open = new Set(this.lives.filter((life) => life.hasEnded).map(({ last }) => last.number));
    for (const step of this.computed) {
      if (this.byNumber.has(step.number)) continue;
      if (step.parent !== null && !open.has(step.parent)) continue;
      if (!forgets.some((forget) => latestEffect(forget) >= step.at)) continue;
      open.add(step.number);
      this.unsure.push(step);
    }
  }

  /**
   * The states in which the entity may have been between two times, considering the stored steps
   * from index `firstPlace` to before `endPlace`. An entity that does not exist counts as being in
   * its initial state.
   */
  statesBetween(from, to, firstPlace = 0, endPlace = this.steps.length) {
    const states = new Set();
    for (let place = firstPlace; place < endPlace; place += 1) {
      const [step, next] = [this.steps[place], this.steps[place + 1]];
      if (step.at > to && place > firstPlace) break;
      if (next === undefined || this.#storedBy(next) >= from) states.add(step.after.state);
    }
    for (const { at, type, before } of this.unsure) {
      if (at <= to && before) states.add(targetOf(this.design, before.state, type) ?? before.state);
    }
    if (this.mayBeAbsent(from, to)) states.add(FIRST);
    return [...states];
  }

  mayBeAbsent(from, to) {
    return !this.lives.some(
      ({ first, last, hasEnded }) => first.seenAt < from && (!hasEnded || last.at > to),
    );
  }

  /**
   * Whether the entity was created between the two times, by a creation not yet attributed to
   * another event. It attributes the earliest such creation, since a later one may be the only one
   * that fits a later event.
   */
  claimBirth(from, to) {
    const births = [...this.lives.map(({ first }) => first), ...this.unsure];
    births.sort((a, b) => a.at - b.at);
    const birth = births.find(
      ({ type, number, at }) =>
        type === 'birth' && at >= from && at <= to && !this.#claimed.has(number),
    );
    if (birth) this.#claimed.add(birth.number);
    return birth !== undefined;
  }

  /** The outputs of the lives that had finished by that time. */
  outputsBy(time) {
    const finished = this.lives.filter(
      ({ model, last }) => model.state === DONE && last.at <= time,
    );
    return finished.map(({ model }) => model.output);
  }

  #storedBy({ at, seenAt }) {
    return this.#weather.isFair(this.entity, at, at + 1_000)
      ? Math.min(seenAt, at + 1_000)
      : seenAt;
  }
}

function stateOf({ state, total, ballast }) {
  return { state, total, ballast: lengthOf(ballast) };
}

/**
 * The last time at which a call may take effect. A call with an unknown outcome may do so at any
 * later time.
 */
export function latestEffect({ endedAt = Number.POSITIVE_INFINITY, error }) {
  if (error === undefined) return endedAt;
  return error.delivered === 'no' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}

export function groupBy(list, keyOf) {
  const groups = new Map();
  for (const item of list) {
    const key = keyOf(item);
    if (groups.has(key)) groups.get(key).push(item);
    else groups.set(key, [item]);
  }
  return groups;
}
