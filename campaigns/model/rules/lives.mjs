// The rules for whole generations (lives) of an entity: how they end, their effects, and what is
// left at the end.
import { groupBy, latestEffect } from '../history.mjs';
import { DONE } from '../model.mjs';
import { WAY_MS } from '../weather.mjs';
import { describe } from './failures.mjs';

/**
 * Each `forget` runs once and in order, and no generation (life) ends without a cause. Gap 0 is the
 * time before the first generation, gap 1 the time after it, and so on.
 */
export function judgeRemovals({ history, find }, offers) {
  const { lives, steps, design } = history;
  const lastGap = lives.filter(({ hasEnded }) => hasEnded).length;
  const forgets = [];
  for (const call of history.calls) {
    if (call.how !== 'forget' || call.error?.delivered === 'no') continue;
    const neighbours = offers.filter(
      ({ lane, steps: own }) => lane === call.process && own.length > 0,
    );
    const stepsOf = (isMeant) =>
      neighbours.filter(({ calls }) => isMeant(calls[0].number)).map((offer) => offer.steps[0]);
    const before = [
      ...stepsOf((number) => number < call.number),
      ...steps.filter(({ seenAt }) => seenAt < call.at),
    ];
    const after = [
      ...stepsOf((number) => number > call.number),
      ...steps.filter(({ at }) => at > latestEffect(call)),
    ];
    const from = before.reduce((gap, { life }) => Math.max(gap, life.index + 1), 0);
    const to = after.reduce((gap, { life }) => Math.min(gap, life.index), lastGap);
    if (from <= to) forgets.push({ from, to, at: call.at });
    else if ('value' in call) return find('order', 'a forget ran out of its turn', describe(call));
  }
  const called = forgets.length;
  forgets.sort((a, b) => a.to - b.to);
  for (const { index, model, last } of lives.slice(0, lastGap)) {
    const goneBy = lives[index + 1]?.first.seenAt ?? Number.POSITIVE_INFINITY;
    if (model.state === DONE && last.at + design.forgetAfterMs <= goneBy) continue;
    const cause = forgets.findIndex(
      ({ from, to, at }) => from <= index + 1 && to > index && at <= goneBy,
    );
    if (cause >= 0) forgets.splice(cause, 1);
    else if (called > 0)
      find('doubling', 'a forget ran twice, or out of its turn', `after ${last.at}`);
    else find('loss', 'an entity vanished', `after ${last.at}`);
  }
}

/** An ask that is refused creates no entity. A `send` or a message does. */
export function judgeBirths({ history, find }, offers) {
  const taken = offers.flatMap(({ steps }) => steps.map(({ life }) => life));
  for (const life of history.lives) {
    if (taken.includes(life) || history.unsure.length > 0) continue;
    const mayCreate = ({ at, calls, steps }) =>
      calls[0]?.how !== 'ask' && steps.length === 0 && at <= life.first.at;
    if (!offers.some(mayCreate))
      find('wrong', 'a refused ask created an entity', `at ${life.first.at}`);
  }
}

/** A halted entity takes no step until `retry` or `forget`. */
export function judgeStandstill({ diary, history, find }) {
  const cures = history.calls.filter(({ how }) => how === 'retry' || how === 'forget');
  // A retry also fails as `halted` if the entity has continued, and halted again before the reply.
  const endOf = (call) =>
    call.how === 'retry' && call.error?.reason === 'halted' ? call.endedAt : latestEffect(call);
  for (const { entity, at } of diary.halts) {
    if (entity !== history.entity) continue;
    const step = history.steps.find((each) => each.at > at);
    const isCure = (call) => call.at <= step.at && endOf(call) >= at - WAY_MS;
    if (step && !cures.some(isCure))
      find('wrong', 'a halted entity went on', `${step.id} at ${step.at}`);
  }
}

/** Effects run at least once, with a key of their own, and again only after a fault or a throw. */
export function judgeEffects({ weather, history, find }, effects) {
  const runsById = groupBy(effects, ({ id }) => id);
  const throws = history.computed.filter(({ type }) => type === 'boom' || type === 'overfill');
  for (const [id, runs] of runsById) {
    if (runs.some(({ key }) => typeof key !== 'string' || key !== runs[0].key)) {
      find('doubling', 'an effect ran with two keys', id);
    }
    for (const [index, { at }] of runs.slice(1).entries()) {
      const from = runs[index].at - WAY_MS;
      const hasThrown = throws.some((step) => step.at >= from && step.at <= at);
      if (hasThrown || !weather.isFair(history.entity, from, at)) continue;
      find(
        'doubling',
        'an effect ran again without a cause',
        `${id} at ${runs[index].at} and ${at}`,
      );
    }
  }
  for (const [key, runs] of groupBy(effects, (effect) => effect.key)) {
    if (runs.some(({ id }) => id !== runs[0].id)) find('loss', 'two effects had one key', key);
  }
  for (const { model } of history.lives) {
    for (const { number, at } of model.mails) {
      if (!runsById.has(`mail ${number}`))
        find('loss', 'an action never ran', `mail ${number} at ${at}`);
    }
  }
}

/** At the end no entity has work left, and none waits for its removal. */
export function judgeRest({ history, find }) {
  const { model, hasEnded } = history.lives.at(-1) ?? { hasEnded: true };
  if (hasEnded) return;
  for (const { id, due } of model.owed.values())
    find('stalling', 'own work never ended', `${id}, due at ${due}`);
  if (model.state === DONE && history.design.forgetAfterMs !== undefined) {
    find(
      'stalling',
      'a finished entity was never removed',
      `forgetAfterMs ${history.design.forgetAfterMs}`,
    );
  }
}
