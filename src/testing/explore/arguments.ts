/** Validates the arguments of `explore`. */
import * as v from 'valibot';
import { isKind } from '../../durable/kind.ts';
import { fieldsOf } from '../../fields.ts';
import { SimulationError } from '../clock/simulation-error.ts';
import { assertValid, CALLBACK, flag, number, options, SPAN } from '../clock/simulation-schema.ts';
import { TOKEN } from './choices.ts';
import type { UntypedScenario } from './scenario.ts';

const INVARIANTS = v.optional(v.record(v.string(), CALLBACK, 'must be an object of functions'));

const FAKE = v.custom(
  (fake) => typeof fake === 'function' || typeof fieldsOf(fake).transition === 'function',
  'must be a function or actor logic',
);

const SCENARIO = options({
  kinds: v.pipe(
    v.array(v.custom(isKind, 'must come from defineKind'), 'must be a list of kinds'),
    v.minLength(1, 'must not be empty'),
  ),
  world: v.optional(CALLBACK),
  steps: v.optional(v.record(v.string(), FAKE, 'must be an object of fakes')),
  start: CALLBACK,
  always: INVARIANTS,
  atEnd: INVARIANTS,
  forMs: v.optional(SPAN),
});

const integerFrom = (min: number) =>
  v.optional(number(`must be an integer from ${min}`, (n) => Number.isInteger(n) && n >= min));

const TOKEN_RULE = 'must be the token of an ExploreError';

const OPTIONS = options({
  faults: integerFrom(0),
  maxRuns: integerFrom(1),
  replay: v.optional(v.pipe(v.string(TOKEN_RULE), v.regex(TOKEN, TOKEN_RULE))),
  prune: flag,
  signal: v.optional(v.instance(AbortSignal, 'must be an AbortSignal')),
  onProgress: v.optional(CALLBACK),
});

/** @throws SimulationError `invalid_argument` */
export function checkArguments(given: object, exploreOptions: unknown): UntypedScenario {
  assertValid('the scenario', SCENARIO, given);
  assertValid('the options', OPTIONS, exploreOptions);
  const scenario = given as UntypedScenario;
  const names = scenario.kinds.map(({ name }) => name);
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice === undefined) return scenario;
  throw new SimulationError('invalid_argument', `two kinds have the name '${twice}'`);
}
