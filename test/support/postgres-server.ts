/** Tests that need a PostgreSQL server of their own. */
import { BOUNCER, isThere, programFolder } from '../../harness/postgres-server.mjs';
import { describeUnless } from './describe-unless.ts';

export { PostgresServer } from '../../harness/postgres-server.mjs';

/** Without a server, skips the tests and prints the reason. In CI they fail instead. */
export function describePostgres(name: string, tests: () => void): void {
  const problem = programFolder() === null ? 'PostgreSQL is not installed' : null;
  describeUnless(problem, name, tests);
}

/** Without PgBouncer, skips the tests and prints the reason. In CI they fail instead. */
export function describePgBouncer(name: string, tests: () => void): void {
  const folders = ['/usr/sbin', ...(process.env.PATH ?? '').split(':')];
  const isInstalled = folders.some((folder) => isThere(`${folder}/${BOUNCER}`));
  describeUnless(isInstalled ? null : `${BOUNCER} is not installed`, name, tests);
}
