/** Pairs a kind with its access rules. Whatever no rule allows is denied. */

import type { AnyStateMachine } from 'xstate';
import { isSchema, type StandardSchema } from '../actors/running/standard-schema.ts';
import type { Exposed } from '../client/shape.ts';
import { isThenable } from '../codec/realm.ts';
import { type AnyLive, liveKindOf } from '../durable/live.ts';
import { otherCopyProblem, ownedByThisCopy } from '../errors/copies.ts';
import { InvalidWebOptionError } from '../errors/web.ts';
import { preview } from '../errors.ts';
import { fieldsOf, isPlain } from '../fields.ts';
import { liveRooms } from '../rooms/live-rooms.ts';
import type { Rooms } from '../rooms/room-types.ts';
import { isMachine } from '../xstate/machines.ts';
import { checkNotForgeable, checkTracking } from './presence-rule.ts';
import type {
  CreationOf,
  FieldIn,
  MachineIn,
  Rules,
  Schema,
  Schemas,
  Sent,
  WithShared,
} from './rules.ts';

type Rule = (facts: object) => unknown;
type Right = (facts: object) => boolean;

/** The validated rules of a kind. */
export interface Exposure {
  readonly live: AnyLive;
  readonly machine: AnyStateMachine;
  readonly events: ReadonlyMap<string, StandardSchema | null>;
  readonly answers: ReadonlyMap<string, Rule>;
  readonly delays: ReadonlySet<unknown>;
  readonly progress: ReadonlyMap<string, Rule>;
  readonly view: Rule;
  readonly shared: readonly string[];
  readonly mayRead: Right;
  readonly maySend: Right;
  readonly isPresent: Right | null;
  /** Whether the caller may create the entity by sending its first event. */
  readonly mayBegin: Right;
  readonly creation: {
    readonly schema: StandardSchema | null;
    readonly allows: Right;
    readonly input: Rule;
  } | null;
}

const RULES = [
  'read',
  'view',
  'events',
  'send',
  'create',
  'answers',
  'delays',
  'progress',
  'present',
  'shared',
];

const exposures = new WeakMap<object, Exposure>();

/**
 * Defines what callers may do with a kind. `handle` is the result of `entities` or `rooms`.
 *
 * Nothing is read, sent or created, and no context, reply or error message leaves the server,
 * unless a rule allows it.
 *
 * See `docs/reference/web.md` for how an exposed room differs from an entity.
 *
 * @throws InvalidWebOptionError
 */
export function expose<
  THandle extends { readonly started: Promise<void> } | Pick<Rooms, 'forget'>,
  TView,
  TSchemas extends Schemas<THandle> = Record<never, never>,
  TAnswers = Record<never, never>,
  const TDelay extends string = never,
  TData extends Schema | null = never,
  TProgress = Record<never, never>,
  const TShared extends FieldIn<THandle> = never,
>(
  handle: THandle,
  rules: Rules<THandle, TSchemas, TView, TAnswers, TDelay, TData, TProgress, TShared>,
): Exposed<
  NoInfer<{
    machine: MachineIn<THandle>;
    event: Sent<TSchemas>;
    view: WithShared<THandle, TView, TShared>;
    answers: TAnswers;
    delay: TDelay;
    progress: TProgress;
    creation: CreationOf<TData>;
  }>
>;
export function expose(handle: unknown, rules: unknown): object {
  const live: AnyLive | undefined = liveKindOf(handle) ?? liveRooms.get(fieldsOf(handle));
  if (!live) {
    const problem = otherCopyProblem(handle, 'the result of rooms() or the result of entities()');
    throw wrong(
      problem ??
        'the first argument of expose() must be the result of entities(cluster, kind) or rooms(cluster, kind)',
    );
  }
  const { machine } = live;
  if (!machine || !isMachine(machine)) {
    throw wrong(
      `expose() needs the machine of ${preview(live.name)}: pass the kind to ${live.terms.factory}`,
    );
  }
  checkNames(rules, RULES, 'a rule');
  const { read, view, events, send = no, create = no, answers, delays = [] } = fieldsOf(rules);
  const schemas = new Map(Object.entries(fieldsOf(events)).map(eventOf));
  const { present, progress, shared } = fieldsOf(rules);
  if (present !== undefined) checkTracking(machine);
  checkNotForgeable(machine, [...schemas.keys()]);
  if (progress !== undefined && !live.hasProgress) {
    throw wrong(`${live.terms.one} has no \`progress\`: keep it in the context, for \`view\``);
  }
  const isFunction = typeof create === 'function';
  if (isFunction && create !== no && !live.beginsWithEvent) {
    const remedy = 'give the kind an `input`, or write `create: { schema, allow, input }`';
    throw wrong(
      `\`create\` is a function that allows an event to create its target, but no event creates ${live.terms.one} of ${preview(live.name)}: ${remedy}`,
    );
  }
  // Any string is accepted, since a machine can compute the id of a delayed event at run time.
  if (!Array.isArray(delays) || delays.some((name) => typeof name !== 'string')) {
    throw wrong('`delays` must be an array of strings');
  }
  const exposed = Object.freeze(ownedByThisCopy({}));
  exposures.set(exposed, {
    live,
    get machine() {
      const served = live.servedMachine;
      return served && isMachine(served) ? served : machine;
    },
    events: schemas,
    answers: new Map(
      Object.entries(fieldsOf(answers)).map(([type, shown]) => {
        if (!schemas.has(type))
          throw wrong(
            `\`answers\` has ${preview(type)}, and \`events\` not: each type in \`answers\` must also be listed in \`events\``,
          );
        return [type, ruleOf(shown, `answers.${type}`)];
      }),
    ),
    delays: new Set(delays),
    progress: progressRulesOf(progress, machine),
    view: ruleOf(view, 'view'),
    shared: sharedNamesOf(shared),
    mayRead: rightOf(read, 'read'),
    maySend: rightOf(send, 'send'),
    isPresent: present === undefined ? null : rightOf(present, 'present'),
    mayBegin: isFunction ? rightOf(create, 'create') : no,
    creation: isFunction ? null : creationOf(create),
  });
  return exposed;
}

export function exposureOf(exposed: unknown): Exposure | undefined {
  return exposures.get(fieldsOf(exposed));
}

/**
 * Refuses unknown names, because a misspelt rule or limit would silently have no effect.
 *
 * @throws InvalidWebOptionError
 */
export function checkNames(given: unknown, known: readonly string[], what: string): void {
  const unknown = Object.keys(fieldsOf(given)).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  throw wrong(`${preview(unknown)} is not ${what}; it must be one of ${known.join(', ')}`);
}

const no = () => false;
const wrong = (reason: string) => new InvalidWebOptionError(reason);

function eventOf([type, schema]: [string, unknown]): [string, StandardSchema | null] {
  if (type.startsWith('xstate.') || type.includes('*')) {
    throw wrong(
      `the event ${preview(type)} cannot be exposed: name each of your own events, without \`*\` or the prefix \`xstate.\``,
    );
  }
  return [type, schemaOf(schema, `events.${type}`)];
}

/** Any string is accepted, since a machine may add a field to its context later. */
function sharedNamesOf(given: unknown = []): readonly string[] {
  const names: unknown[] | null = Array.isArray(given) ? [...given] : null;
  if (names?.every((name) => typeof name === 'string')) return names;
  const got = names
    ? `the item ${preview(names.find((name) => typeof name !== 'string'))}`
    : preview(given);
  throw wrong(`\`shared\` must be an array with names of fields of the context, got ${got}`);
}

function progressRulesOf(rules: unknown = {}, machine: AnyStateMachine): Exposure['progress'] {
  if (!isPlain(rules)) throw wrong('`progress` must be an object with a function for each step');
  checkNames(rules, [...actorNamesIn(machine)], 'an actor of the machine');
  return new Map(
    Object.entries(rules).map(([name, rule]) => [name, ruleOf(rule, `progress.${name}`)]),
  );
}

/** Collects the actor names of a machine and its child machines, which may reference each other. */
function actorNamesIn(root: AnyStateMachine): ReadonlySet<string> {
  const names = new Set<string>();
  const machines = new Set([root]);
  for (const machine of machines) {
    for (const [name, logic] of Object.entries(machine.implementations.actors)) {
      names.add(name);
      if ('transition' in logic && isMachine(logic)) machines.add(logic);
    }
  }
  return names;
}

function creationOf(create: unknown): Exposure['creation'] {
  checkNames(create, ['schema', 'allow', 'input'], 'a part of `create`');
  const { schema, allow, input } = fieldsOf(create);
  return {
    schema: schemaOf(schema, 'create.schema'),
    allows: rightOf(allow, 'create.allow'),
    input: ruleOf(input, 'create.input'),
  };
}

function schemaOf(schema: unknown, name: string): StandardSchema | null {
  if (schema === null || isSchema(schema)) return schema;
  throw wrong(`\`${name}\` must be a Standard Schema, or null if there is no data`);
}

function ruleOf(rule: unknown, name: string): Rule {
  if (typeof rule !== 'function') throw wrong(`\`${name}\` must be a function`);
  return (facts) => {
    const result: unknown = rule(facts);
    if (!isThenable(result)) return result;
    result.then(undefined, () => {});
    throw wrong(`\`${name}\` must not return a promise: do asynchronous lookups in \`caller\``);
  };
}

function rightOf(rule: unknown, name: string): Right {
  const run = ruleOf(rule, name);
  return (facts) => run(facts) === true;
}
