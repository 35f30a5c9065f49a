import { DURABLE } from '../../../limits/durable.ts';
import { environmentSql, type StoredEnvironment } from '../environment.ts';
import type { Connections } from './connections.ts';

const SQL = environmentSql('$1', `convert_to($2, 'UTF8')`);

export function environmentRow(connections: Connections, cluster: string): StoredEnvironment {
  const run = (text: string, ...values: readonly string[]) =>
    connections.run(text, [cluster, ...values], DURABLE.slowStatementMs);
  const select = `select convert_from(body, 'UTF8') from ${SQL.row} order by born, revision`;
  return {
    read: async () => (await run(select))[0]?.[0] ?? null,
    add: (name) => run(SQL.add, name),
    replace: (name) => (name === null ? run(SQL.remove) : run(SQL.replace, name)),
  };
}
