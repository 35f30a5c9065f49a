/**
 * Parses the connection string of `postgresStore(url)`. No error message includes the string, since
 * it may hold a password.
 */
import { MissingPackageError } from '../../../errors/sharding.ts';
import { StoreSetupError } from '../../../errors/stores.ts';
import type { PostgresPool } from './client.ts';

/** Returns null if the string is not a PostgreSQL URL. */
function parseUrl(text: string): URL | null {
  // A socket URL such as `postgres://ann@/shop?host=/run/postgresql` has no host, which `URL`
  // refuses. Insert one for parsing.
  const standard = text.replace(/^([^/]*\/\/[^/]*@)\//, '$1localhost/');
  const isUrl = /^postgres(ql)?:\/\//i.test(text) && !text.includes('#') && URL.canParse(standard);
  return isUrl ? new URL(standard) : null;
}

/**
 * The URL's parameter `schema`, which Prisma puts into a `DATABASE_URL`.
 *
 * @throws StoreSetupError
 */
export function schemaInUrl(text: string): string | undefined {
  const url = parseUrl(text);
  if (url !== null) return url.searchParams.get('schema') ?? undefined;
  const hint =
    'Write postgres://USER:PASSWORD@HOST:PORT/DATABASE, with %23, %2F and %3F for #, / and ? in the password.';
  throw new StoreSetupError('postgres', 'invalid', 'the connection string is not a URL', hint);
}

/**
 * Creates a `pg` pool for a connection string. The store uses only its options and takes no
 * connection from it, so the pool needs no closing.
 *
 * @throws MissingPackageError
 */
export async function poolOf(connectionString: string): Promise<PostgresPool> {
  const pg = await importPg();
  return new pg.Pool({ connectionString });
}

async function importPg(): Promise<{ Pool: new (options: object) => PostgresPool }> {
  // Bundlers treat an import as optional only inside a `try` block.
  try {
    return (await import('pg')).default;
  } catch (cause) {
    throw new MissingPackageError('pg', { cause });
  }
}
