export { groupBy } from '../model/history.mjs';

export const times = (length, make = (index) => index) =>
  Array.from({ length }, (_, index) => make(index));

export const total = (list, amountOf) => list.reduce((sum, each) => sum + amountOf(each), 0);
