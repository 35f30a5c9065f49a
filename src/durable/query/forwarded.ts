/**
 * Answers a list or a count for a node with an older version of the kind. During a deploy, that
 * node cannot interpret the states that newer nodes have stored, so it forwards the call.
 */
import { fieldsOf } from '../../fields.ts';
import { movedPath, type Stage, stagesOf } from '../executor/migration/migrations.ts';
import { checkFilter } from './filter.ts';
import { countEntities, type ListHost, listEntities } from './listing.ts';
import { outdated } from './signatures.ts';
import { traceFault } from './stored-states.ts';

/**
 * Runs a `list` or `count` that a node with an older machine version has forwarded. `args` has the
 * `call` name, its `filter`, that machine's `version`, and the paths of all its `states`.
 *
 * @throws EntityError, InvalidEntityOptionError, StoreError
 */
export async function answerForwarded(host: ListHost, args: unknown): Promise<unknown> {
  const { kind } = host;
  const { call, filter, version, states } = fieldsOf(args);
  const { paths } = checkFilter(call === 'list' ? 'list' : 'count', filter);
  const fault = traceFault(kind, Number(version));
  if (fault !== null) throw outdated(kind.name, `the caller has version ${version}, and ${fault}`);
  const stages = stagesOf(kind.migrations, Number(version), kind.version);
  const current = paths ? translate(paths, [states].flat().map(String), stages) : undefined;
  if (current === null) throw outdated(kind.name, 'a migration has merged the wanted states');
  const run = call === 'list' ? listEntities : countEntities;
  return run(host, { ...fieldsOf(filter), in: current });
}

/**
 * Translates a filter's `wanted` states, and their descendants, from the old machine's paths to the
 * current machine's. `states` lists all paths of the old machine. Returns null if a migration has
 * merged a wanted state with an unwanted one, because the translated filter would match too many
 * entities.
 */
function translate(
  wanted: readonly string[],
  states: readonly string[],
  stages: readonly Stage[],
): readonly string[] | null {
  const move = (path: string) =>
    stages.reduce((moved, { names }) => movedPath(moved.split('.'), names).join('.'), path);
  const selected = states.filter((path) => isWithin(path, wanted)).map(move);
  if (states.some((path) => !isWithin(path, wanted) && isWithin(move(path), selected))) return null;
  // Drop each path whose ancestor is also selected, since a filter on the ancestor covers it.
  // Keeping it could do harm: the current machine may have removed that child state, and a filter
  // that names an unknown state is rejected.
  return selected.filter((path) => !selected.some((outer) => path.startsWith(`${outer}.`)));
}

function isWithin(path: string, outers: readonly string[]): boolean {
  return outers.some((outer) => `${path}.`.startsWith(`${outer}.`));
}
