// Rows of a report, with a goal, a measurement and the result.

const shown = (value) => (Number.isInteger(value) ? value : Math.round(value * 10) / 10);
const withUnit = (value, unit) =>
  `${shown(value).toLocaleString('en', { signDisplay: 'negative' })}${unit === '' ? '' : ` ${unit}`}`;

export function atMost(what, limit, value, unit = '') {
  const goal = `at most ${withUnit(limit, unit)}`;
  return { what, goal, measured: withUnit(value, unit), ok: value <= limit };
}

export function atLeast(what, limit, value, unit = '') {
  const goal = `at least ${withUnit(limit, unit)}`;
  return { what, goal, measured: withUnit(value, unit), ok: value >= limit };
}

/** A figure without a goal, for information only. Depends on the machine, or is not promised. */
export function unjudged(what, value, unit = '') {
  return { what, goal: 'none set', measured: withUnit(value, unit), ok: true };
}

export function exactly(what, wanted, value, unit = '') {
  return {
    what,
    goal: wanted === 0 ? 'none' : withUnit(wanted, unit),
    measured: withUnit(value, unit),
    ok: value === wanted,
  };
}
