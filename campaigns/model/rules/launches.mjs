// Each child that a transition starts is created once, or the failure is reported to its parent or
// in the log.
import { AWAITED, DETACHED, DROPPED } from '../launches.mjs';

export function judgeBasket({ key, basket, parcel, hadLetter }, { provided, troubles }, findAt) {
  const { way } = basket.context;
  const booked = provided.filter(({ subject }) => subject === key).length;
  const facts = { ...basket.context, value: basket.value, halted: basket.halted, booked };
  const find = (kind, rule) => findAt(kind, rule, JSON.stringify(facts));
  const isRefused = basket.value === 'refused';
  const isAwaited = AWAITED.includes(way);
  const isOwed = DETACHED.includes(way) || (isAwaited && !isRefused);

  if (basket.halted !== undefined) find('stalling', 'a retry did not repeat a refused creation');
  else if (isOwed && parcel?.parent === undefined && !(parcel && hadLetter))
    find('loss', 'a started child was never created');
  else if (isAwaited && isOwed && basket.status !== 'done')
    find('loss', 'a parent did not get the output of its child');
  if (booked > (isOwed ? 1 : 0)) find('doubling', 'a parcel was booked that nobody awaits');
  if (isAwaited && hadLetter) find('wrong', 'a refusal that a parent got was a dead letter too');
  const isReported = troubles.some(
    ({ entity, text }) => entity === `baskets/${key}` && text.includes('never runs'),
  );
  if (DROPPED.includes(way) && !isReported) find('loss', 'dropped work was not reported');
}
