/**
 * Answers a list or a count for a node with an older version of the kind. During a deploy, that
 * node cannot interpret the states that newer nodes have stored, so it forwards the call.
 */
import { fieldsOf } from '../../fields.ts';
import { checkFilter } from './filter.ts';
import { countEntities, type ListHost, listEntities } from './listing.ts';
import { outdated } from './signatures.ts';
import { currentPathsOf, traceFault } from './stored-states.ts';

/**
 * `args` has the name of the `call`, its `filter`, and the `version` of the machine whose states
 * the filter names.
 *
 * @throws EntityError, InvalidEntityOptionError, StoreError
 */
export async function answerForwarded(host: ListHost, args: unknown): Promise<unknown> {
  const { kind } = host;
  const { call, filter, version } = fieldsOf(args);
  const { paths } = checkFilter(call === 'list' ? 'list' : 'count', filter);
  const fault = traceFault(kind, Number(version));
  if (fault !== null) throw outdated(kind.name, `the caller has version ${version}, and ${fault}`);
  const current = paths === null ? undefined : currentPathsOf(kind, paths, Number(version));
  if (current === null) throw outdated(kind.name, 'a migration has merged the wanted states');
  const run = call === 'list' ? listEntities : countEntities;
  return run(host, { ...fieldsOf(filter), in: current });
}
