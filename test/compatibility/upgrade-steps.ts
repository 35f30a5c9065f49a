/**
 * Applies the upgrade steps of the changelog to the last release's tests, examples and recipes.
 * Unlike an exemption, that keeps all their checks. Empty these lists after a release.
 */

const SERVES = "ifIncompatible: 'serve'";

/** Each pair has a part of a released source file, and what replaces it. */
const REPLACEMENTS: readonly (readonly [string | RegExp, string])[] = [
  ['PROTOCOL_VERSION: 1,', 'PROTOCOL_VERSION: 3,'],
  // The internal host of an association has a work line.
  [
    "import { LIMITS, type Limits } from '../../src/limits.ts';\nimport { NodeId }",
    "import { LIMITS, type Limits } from '../../src/limits.ts';\nimport { WorkLine } from '../../src/load/work-line.ts';\nimport { NodeId }",
  ],
  [
    '    limits: { ...LIMITS, ...limits },\n    table: new ActorTable(),',
    '    line: new WorkLine(clock), limits: { ...LIMITS, ...limits }, table: new ActorTable(),',
  ],
  // Tests that deploy a broken machine on purpose pass `ifIncompatible`.
  [
    'entities(cluster, kind, { store }) as unknown',
    `entities(cluster, kind, { store, ${SERVES} }) as unknown`,
  ],
  ['entities(cluster, served.kind);', `entities(cluster, served.kind, { ${SERVES} });`],
  ['{ store: stores[kind.name] });', `{ store: stores[kind.name], ${SERVES} });`],
  // The internal report of a node always has these two lists.
  [
    'longLeases: [], unreachedSeeds',
    'longLeases: [], refusedKinds: [], kindTimeouts: [], unreachedSeeds',
  ],
];

/** The parts of messages that released tests expect, each with today's wording. */
const REWORDED: readonly (readonly [string, string])[] = [
  // The error of a call that finds no replica ends with a remedy.
  ["('gte'))).message.split('; ')[1]", '(`gte`))).message.match(/did.*\\?/)?.[0]'],
  [
    'has no replica for the method "who"',
    'has no replica for the method "who". If its node is starting or joining, call `waitFor` first',
  ],
  // The warning of a stop lists only the work that is unfinished.
  ['asks without a reply: 0, servers whose \\`terminate\\` has not finished: 0, ', ''],
  ['asks without a reply: 1,', 'asks without a reply: 1'],
  [
    'promises of `waitUntil`: 1, handlers of sent messages: 1',
    'handlers of sent messages: 1, promises of `waitUntil`: 1',
  ],
];

/** Files that the released tests get in addition to their own, by path. */
export const ADDED_FILES: Readonly<Record<string, string>> = {};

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
