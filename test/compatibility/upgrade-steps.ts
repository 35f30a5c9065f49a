/**
 * Applies the upgrade steps of the changelog to the last release's tests, examples and recipes.
 * Unlike an exemption, that keeps all their checks. Empty these lists after a release.
 */
import { readFileSync } from 'node:fs';

/** Each pair has a part of a released source file, and what replaces it. */
const REPLACEMENTS: readonly (readonly [string | RegExp, string])[] = [
  [/\bonLife\b/g, 'onStart'],
  [
    /entities\(Cluster, \{ (name: 'carts', machine), (store: memoryStore\(\)) \}\)/g,
    'entities(Cluster, defineKind({ $1 }), { $2 })',
  ],
  // These two type tests are about the form without `defineKind` itself.
  [/^typeOf\(entities\(Cluster, \{ name: 'rooms', machine: room, store .*/gm, 'void store;'],
  [/^entities\(Cluster, (\{\n {2}\.\.\.second,\n) {2}store,/gm, 'defineKind($1'],
  ['src/durable/index.ts', 'test/durable-upgraded.ts'],
  [/\b(\w+)\.ifFailed!\(/g, 'ifFailed($1, '],
  [
    /^import \{(.*) rooms \} from '(.*)\/entries\/sharding\.ts';/gm,
    "import {$1 } from '$2/sharding/index.ts'; import { rooms } from '$2/rooms/index.ts';",
  ],
  [
    /\bactorHandler\(/g,
    '((of: Parameters<typeof actorHandler>[0], given?: object) => actorHandler(of, { cacheSize: 1_024, ...given }))(',
  ],
  ['actorHandler, [create, { idleMs', 'actorHandler, [create, { cacheSize: 1, idleMs'],
  ["singleton('clock', options)", "singleton('clock', { handOver: false, ...options })"],
  ["[actors.singleton('room'),", "[actors.singleton('room', { handOver: false }),"],
  [
    "serve('users', { remove: () => {} })",
    "serve('users', { remove: () => {} }, { ifServed: 'replace' })",
  ],
  // This test runs `doctor --strict`, whose verdict now agrees with its exit code.
  [/(pool as `concurrency`'\),\n.*\^)[a-z ]+/g, '$1problems found'],
  // The released tests do not await `fc.assert`, so they could not fail with version 5.
  ["from 'fast-check'", "from 'fast-check-older'"],
  // This internal is no longer asynchronous.
  ["openDatabase(':memory:').then(", "Promise.resolve(openDatabase(':memory:')).then("],
  // These internals have only been renamed.
  ['import { SERVICE } from', 'import { SYSTEM_ACTOR as SERVICE } from'],
  ['sendToService', 'sendToSystem'],
  ['stopOnSignals: (_stop, announce) =>', 'stopOnSignals: ({ announce }) =>'],
  ["{ pause } from '../../../src/durable/support/", "{ pause } from '../../../src/support/"],
];

/** The parts of messages that released tests expect, each with today's wording. */
const REWORDED: readonly (readonly [string, string])[] = [
  ['remedy}no problem in the nodes', 'remedy}problems found'],
  ['no problem in the nodes', 'only warnings'],
  ['to run without a secret, omit the option', 'set the variable or the file that it comes from'],
  [
    'must implement Standard Schema v1 (https://standardschema.dev)',
    'must be an implementation of Standard Schema v1 (https://standardschema.dev), got a value of type object',
  ],
];

/** Files that the released tests get in addition to their own, by path. */
export const ADDED_FILES: Readonly<Record<string, string>> = {
  // Many fixtures serve a kind without `defineKind`. This makes the documented change for them.
  'test/durable-upgraded.ts': `
    import * as durable from '../src/durable/index.ts';
    export * from '../src/durable/index.ts';
    export function entities(cluster, given, ...rest) {
      if (!given?.machine || !given.store) return durable.entities(cluster, given, ...rest);
      const { store, ...options } = given;
      const kind = durable.defineKind({ input: (key) => ({ key }), ...options });
      return durable.entities(cluster, kind, { store });
    }`,
  // The internal host of a node's parts has gained a field.
  'test/actors/part-host.ts': readFileSync(
    new URL('../actors/part-host.ts', import.meta.url),
    'utf8',
  ),
  // A shared fixture imports these internals, and passes them to code that no longer reads them.
  'src/durable/compat/policies.ts': 'export const [KIND_POLICIES, LEGACY_POLICIES] = [{}, {}];',
};

export function upgraded(source: string): string {
  return REPLACEMENTS.reduce((result, [old, today]) => result.replaceAll(old, today), source);
}

/** Makes the source of a released test expect today's wording. */
export function withTodaysWording(source: string): string {
  // A long message is split into several literals, which must be joined before a part can match.
  let result = source.replace(/' \+\n\s*'/g, '');
  for (const [old, today] of REWORDED) {
    result = result.replaceAll(old, today.replaceAll("'", "\\'"));
  }
  return result;
}
