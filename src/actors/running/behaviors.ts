/** Registered behaviors. Any node can start actors from them by name. */

import { BehaviorAlreadyRegisteredError, InvalidBehaviorError } from '../../errors/actors.ts';
import { type OptionRules, optionProblem } from '../../errors/option-rules.ts';
import { unknownName } from '../../errors/unknown-name.ts';
import { preview } from '../../errors.ts';
import { checkActions, checkDefinition } from '../../xstate/definition-mistakes.ts';
import { refuseXState6 } from '../../xstate/unsupported.ts';
import { classifyBehavior } from '../refs/behavior.ts';
import { RESTART_DEFAULTS, type RestartPolicy, restartProblem } from './restart-policy.ts';
import { isSchema, type StandardSchema } from './standard-schema.ts';

const KINDS =
  'a behavior must be XState logic, a function, or a server with init, handleCall and handleCast';

export interface Behaviors {
  /**
   * Lets `spawn` start this behavior on this node: XState logic, a function or a server.
   *
   * @throws BehaviorAlreadyRegisteredError, InvalidBehaviorError (the behavior or the options),
   *   InvalidArgumentError (a mistake in a machine), UnsupportedXStateError
   */
  register(name: string, behavior: unknown, options?: BehaviorOptions): void;
  /** The behavior of this name, or undefined. */
  get(name: string): unknown;
  /** The options, with all defaults. Undefined for an unknown name. */
  getOptions(name: string): KnownOptions | undefined;
  /** Whether a behavior has this name. */
  has(name: string): boolean;
  /** Removes a behavior. Returns whether the name was registered. Running actors continue. */
  unregister(name: string): boolean;
  /** The registered names, sorted. */
  getNames(): readonly string[];
  /** How many behaviors are registered, and their names, sorted. */
  getStats(): { readonly count: number; readonly names: readonly string[] };
}

/** Classes are refused as behaviors, because calling one with a message would throw. */
function isClass(value: unknown): boolean {
  return typeof value === 'function' && /^class\b/.test(Function.prototype.toString.call(value));
}

export function createBehaviors(): Behaviors {
  const behaviors = new Map<string, { readonly behavior: unknown; readonly known: KnownOptions }>();
  const getNames = () => [...behaviors.keys()].sort();
  return {
    register: (name, behavior, options = {}) => {
      if (typeof name !== 'string' || name === '')
        throw new InvalidBehaviorError(name, 'the name must be a non-empty string');
      if (behaviors.has(name)) throw new BehaviorAlreadyRegisteredError(name);
      if (isClass(behavior)) throw new InvalidBehaviorError(name, `${KINDS}; this is a class`);
      refuseXState6(behavior, `the behavior ${preview(name)}`);
      const classified = classifyBehavior(behavior);
      if (!classified)
        throw new InvalidBehaviorError(name, `${KINDS}; this is ${preview(behavior)}`);
      if (classified.kind === 'logic') {
        checkDefinition(classified.logic, name);
        checkActions(classified.logic, name);
      }
      behaviors.set(name, { behavior, known: checkOptions(name, options) });
    },
    get: (name) => behaviors.get(name)?.behavior,
    getOptions: (name) => behaviors.get(name)?.known,
    has: (name) => behaviors.has(name),
    unregister: (name) => behaviors.delete(name),
    getNames,
    getStats: () => ({ count: behaviors.size, names: getNames() }),
  };
}

/** A `RestartPolicy` in which missing fields have their defaults. */
export type RestartOptions = { readonly [K in keyof RestartPolicy]?: RestartPolicy[K] | undefined };

export interface BehaviorOptions {
  /**
   * Validates each message on the actor's node, and passes the schema's output to the actor. The
   * schema must be synchronous, and need not include `replyTo`.
   *
   * An invalid ask fails with the reason `invalid`. Any other invalid message becomes a dead
   * letter. If the behavior is a `Server` with `handleInfo`, the `down` and `restarting` events
   * from its monitors are not validated.
   */
  readonly schema?: StandardSchema | undefined;
  /**
   * Whether an actor is restarted when it ends. The restarted actor keeps its reference and its
   * input, and starts from its initial state. Until the restart, asks fail with the reason `busy`,
   * and messages are dead letters. Default: never.
   */
  readonly restart?: RestartOptions | undefined;
}

/** The validated options, with defaults applied. */
export interface KnownOptions {
  readonly schema: StandardSchema | null;
  readonly restart: RestartPolicy;
}

const RULES: OptionRules = {
  schema: [
    (value) => value === null || isSchema(value),
    'an implementation of Standard Schema v1 (https://standardschema.dev)',
  ],
  restart: [(value) => typeof value === 'object' && value !== null, 'an object'],
};
const RESTART_OPTIONS = Object.keys(RESTART_DEFAULTS);

/** @throws InvalidBehaviorError */
function checkOptions(behavior: string, options: BehaviorOptions): KnownOptions {
  const refuse = (reason: string) => new InvalidBehaviorError(behavior, reason);
  const fault = optionProblem(options, RULES);
  if (fault !== null) throw refuse(fault);
  const { schema = null, restart: given = {} } = options;
  const unknown = unknownName(Object.keys(given), RESTART_OPTIONS, 'restart option');
  if (unknown !== null) throw refuse(unknown);
  // Drop undefined fields, so that their defaults apply.
  const set = Object.entries(given).filter(([, value]) => value !== undefined);
  const restart: RestartPolicy = { ...RESTART_DEFAULTS, ...Object.fromEntries(set) };
  const problem = restartProblem(restart);
  if (problem !== null) throw refuse(`restart.${problem}`);
  return { schema, restart };
}
