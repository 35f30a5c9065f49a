// A campaign passes or fails on guarantees. Its other rows are figures.

/** An upper limit on wall-clock time. A lower limit, such as "not down too early", is a guarantee. */
const TIME_LIMIT = /^(?:at most|below) [\d,.]+ (?:m?s|times as long)\b/;
const HOST_RESOURCE = /\bof (?:one core|all cores)\b|\(RSS\)/;

/** Whether a row has no goal, or measures the host as much as chartmesh: time, CPU load or RSS. */
export function isFigure({ what, goal }) {
  return goal === 'none set' || TIME_LIMIT.test(goal) || HOST_RESOURCE.test(what);
}
