// The random choices of a plan. Each seed omits many features, so that the others meet more often.
import { DRAWN, TARGETS, THEMES } from './features.mjs';

export function createDraw(random) {
  const below = (bound) => Math.floor(random.float() * bound);
  const chance = (share) => random.float() < share;
  const pick = (values) => values[below(values.length)];
  const theme = chance(0.5) ? pick(Object.values(THEMES)) : {};
  const share = pick([0.4, 0.6, 0.8]);
  // An operation exempts its jobs from some rules, so operations are rarer.
  const enabled = DRAWN.filter((name) => chance(name in TARGETS ? share / 2 : share));
  const has = (name) => (theme[name] ? theme[name].length > 0 : enabled.includes(name));
  const choose = (name, values) => pick(theme[name] ?? values);
  const maybe = (name, values = [true]) =>
    theme[name] || (has(name) && chance(0.6)) ? choose(name, values) : undefined;
  /** Draws a value, or none, for each of these features. */
  const options = (choices) =>
    Object.fromEntries(
      Object.entries(choices).map(([name, values]) => [name, maybe(name, values)]),
    );
  return { below, chance, pick, has, choose, maybe, options };
}
