/** Validates the arguments of `explore` and `testEntities`. */
import * as v from 'valibot';
import { definitionOf, isKind } from '../../../durable/kind.ts';
import { fieldsOf } from '../../../fields.ts';
import { SimulationError } from '../../clock/simulation-error.ts';
import {
  assertValid,
  CALLBACK,
  flag,
  number,
  options,
  SPAN,
} from '../../clock/simulation-schema.ts';
import { TOKEN } from './choices.ts';
import type { ExploreOptions, UntypedScenario, WillOptions } from './scenario.ts';

const INVARIANTS = v.optional(v.record(v.string(), CALLBACK, 'must be an object of functions'));

const FAKE = v.custom(
  (fake) => typeof fake === 'function' || typeof fieldsOf(fake).transition === 'function',
  'must be a function or actor logic',
);

const FAKED_KINDS = {
  kinds: v.pipe(
    v.array(v.custom(isKind, 'must come from defineKind'), 'must be a list of kinds'),
    v.minLength(1, 'must not be empty'),
  ),
  steps: v.optional(v.record(v.string(), FAKE, 'must be an object of fakes')),
};

const SCENARIO = options({
  ...FAKED_KINDS,
  world: v.optional(CALLBACK),
  start: CALLBACK,
  always: INVARIANTS,
  atEnd: INVARIANTS,
  forMs: v.optional(SPAN),
});

const integerFrom = (min: number) =>
  v.optional(number(`must be an integer from ${min}`, (n) => Number.isInteger(n) && n >= min));

const TOKEN_RULE = 'must be the replay token of an ExploreError';
const ONLY_RULE = 'must be a list of the names of faults and choices';

const OPTIONS = options({
  faults: integerFrom(0),
  choices: integerFrom(0),
  only: v.optional(v.array(v.string(ONLY_RULE), ONLY_RULE)),
  maxRuns: integerFrom(1),
  replay: v.optional(v.pipe(v.string(TOKEN_RULE), v.regex(TOKEN, TOKEN_RULE))),
  prune: flag,
  signal: v.optional(v.instance(AbortSignal, 'must be an AbortSignal')),
  onProgress: v.optional(CALLBACK),
});

const WILL_OPTIONS = options({ when: v.optional(CALLBACK) });

type Faked = Pick<UntypedScenario, 'kinds' | 'steps'>;

/** @throws SimulationError `invalid_argument` */
export function checkArguments(given: object, exploreOptions: ExploreOptions): UntypedScenario {
  assertValid('the scenario', SCENARIO, given);
  assertValid('the options', OPTIONS, exploreOptions);
  if (exploreOptions.only && exploreOptions.replay !== undefined) {
    throw new SimulationError('invalid_argument', 'pass either `only` or `replay`');
  }
  const scenario = withDistinctKinds(given as UntypedScenario);
  const queue = scenario.kinds.find((kind) => definitionOf(kind).queue);
  if (queue === undefined) return scenario;
  const problem = `explore cannot search the queue '${queue.name}': test it with testEntities`;
  throw new SimulationError('invalid_argument', problem);
}

/** @throws SimulationError `invalid_argument` */
export function checkTestOptions(given: object): Faked {
  assertValid('the options', options(FAKED_KINDS), given);
  return withDistinctKinds(given as Faked);
}

/** @throws SimulationError `invalid_argument` */
export function checkWillOptions(given: unknown): WillOptions<unknown> {
  if (given !== undefined) assertValid('the options of will()', WILL_OPTIONS, given);
  return given ?? {};
}

function withDistinctKinds<T extends Faked>(given: T): T {
  const names = given.kinds.map(({ name }) => name);
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice === undefined) return given;
  throw new SimulationError('invalid_argument', `two kinds have the name '${twice}'`);
}
