/**
 * Stores the name of the environment that a cluster's data belongs to. This keeps staging nodes,
 * for example, from running on a copy of production. The name is stored in a row of
 * `chartmesh_history` whose column `kind` is `/`, a value that no entity type can have. So it needs
 * no new table, and every backup includes it.
 */
import { StoreSetupError } from '../../errors/stores.ts';
import { preview } from '../../errors.ts';
import type { OpenOptions } from '../../ports.ts';

/**
 * Builds the SQL statements that read and write the row with the environment's name. `cluster` and
 * `body` are SQL expressions, in the store's dialect, for the columns of those names.
 */
export function environmentSql(cluster: string, body: string) {
  const row = `chartmesh_history where cluster = ${cluster} and kind = '/' and key = 'environment'`;
  const insert = `insert into chartmesh_history (cluster, kind, key, born, revision, at, body)
    values (${cluster}, '/', 'environment', 0, 0, 0, ${body})
    on conflict (cluster, kind, key, born, revision) do`;
  return {
    row,
    add: `${insert} nothing`,
    replace: `${insert} update set body = excluded.body`,
    remove: `delete from ${row}`,
  };
}

export interface StoredEnvironment {
  read(): Promise<string | null>;
  /** Stores the name, unless another node has just stored one. */
  add(name: string): Promise<unknown>;
  replace(name: string | null): Promise<unknown>;
}

/**
 * Checks that the store belongs to this node's `environment`, such as `production`, and stores that
 * name if the store has none. With `adopts`, which the command `chartmesh adopt` sets, it
 * overwrites the stored name without a check. `store` is the store's name, for error messages.
 *
 * @throws StoreSetupError, StoreError
 */
export async function checkEnvironment(
  store: string,
  stored: StoredEnvironment,
  { environment, adopts, mustExist }: OpenOptions,
): Promise<void> {
  if (environment === undefined) return;
  if (adopts) return void (await stored.replace(environment));
  let found = await stored.read();
  // A client or a command-line tool (which passes `mustExist`) never stores its environment's name.
  // If it were pointed at the wrong store, that name would lock out the store's own nodes.
  if (found === null && environment !== null && !mustExist) {
    await stored.add(environment);
    found = await stored.read();
  }
  if (found === null || found === environment) return;
  const own = environment === null ? 'has no `environment`' : `has ${preview(environment)}`;
  throw new StoreSetupError(
    store,
    'environment',
    `it belongs to the environment ${preview(found)}, and this node ${own}`,
    'Correct the store or the option `environment`. If the store is a copy, and it is safe ' +
      'to run its pending work here, run: chartmesh adopt ENVIRONMENT --store STORE',
  );
}
