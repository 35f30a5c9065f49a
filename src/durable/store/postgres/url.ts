/**
 * Parses a PostgreSQL connection string, for `postgresStore(url)` and for the commands. No message
 * includes the string, since it may hold a password.
 */
import { MissingPackageError } from '../../../errors/sharding.ts';
import { StoreSetupError } from '../../../errors/stores.ts';
import { preview } from '../../../errors.ts';
import { unwrapped } from '../typed-name.ts';

/** The longest `connect_timeout`. It also stands for 0, with which libpq would wait forever. */
const MAX_CONNECT_SECONDS = 600;

export const URL_ESCAPES = 'with %23, %2F and %3F for #, / and ? in the password';

/** The parts of a URL that chartmesh reads itself. `pg` reads the others, such as `sslmode`. */
export interface PostgresUrl {
  /** The URL without its user, password and parameters, which is safe to show in messages. */
  readonly label: string;
  /** The parameter `schema`, which Prisma puts into a `DATABASE_URL`. */
  readonly schema: string | undefined;
  /** From the parameter `connect_timeout`, which the JavaScript client of `pg` ignores. */
  readonly connectTimeoutMs: number | undefined;
  /** True for `channel_binding=require`, which `pg` ignores in a URL. */
  readonly bindsChannel: boolean;
  readonly hasSecondQuestionMark: boolean;
  /** A warning for each part of the URL that probably does not work as its author expects. */
  readonly warnings: readonly string[];
}

const UNENFORCED_BINDING =
  "The URL's channel_binding=require is not enforced: `pg` 8.14 or later uses channel binding if " +
  'the server offers it, but also connects without. Set sslmode=verify-full, which authenticates ' +
  'the server by its certificate, and remove channel_binding to end this warning.';

const TRAILING_SPACE =
  'The URL ends with a space, which `pg` reads as part of the last value, whereas the commands ' +
  'ignore it. Remove the space, or write it as %20.';

const SPACE_IN_SSLMODE =
  'The URL has a space after its sslmode, so `pg` does not recognize the mode, and requires TLS ' +
  'with a verified certificate. Remove the space.';

export const SEVERAL_HOSTS = {
  problem: 'the URL has several hosts, which `pg` does not support',
  hint: 'Use a single address that always leads to the primary, such as a DNS name or a proxy.',
};

/** Whether the URL lists hosts, as in `postgres://one:5432,two:5432/shop`, which libpq accepts. */
export function hasSeveralHosts(text: string): boolean {
  const [, authority = '', rest = ''] = /^postgres(?:ql)?:\/\/([^/?#]*)(.*)/is.exec(text) ?? [];
  // An unescaped slash in a password ends the authority early, before the real host.
  const isCut = !authority.includes('@') && /^[^?]*@/.test(rest);
  return !isCut && authority.slice(authority.lastIndexOf('@') + 1).includes(',');
}

/**
 * Removes the quotes and the whitespace that cannot belong to a URL. Other trailing spaces stay,
 * because they may be part of a password or of the name of a database. Even `sslmode=disable `
 * keeps its space: `pg` reads that value as a request for TLS, on which a program may depend.
 */
export function connectionStringOf(typed: string): string {
  return /^["'\s]/.test(typed) ? unwrapped(typed) : typed;
}

/** Returns null if the value is not a PostgreSQL URL with at most one host. */
export function parseUrl(text: unknown): PostgresUrl | null {
  if (typeof text !== 'string' || hasSeveralHosts(text)) return null;
  // A socket URL such as `postgres://ann@/shop?host=/run/postgresql` has no host, which `URL`
  // refuses. Insert one for parsing.
  const standard = text.replace(/^([^/]*\/\/[^/]*@)\//, '$1localhost/');
  const isUrl = /^postgres(ql)?:\/\//i.test(text) && !text.includes('#') && URL.canParse(standard);
  if (!isUrl) return null;
  const { host, pathname, search, searchParams } = new URL(standard);
  // The last of a repeated parameter counts, as in libpq.
  const timeout = searchParams.getAll('connect_timeout').at(-1)?.trim();
  const connectTimeoutMs = timeout ? millisecondsOf(Number(timeout)) : undefined;
  const bindsChannel = searchParams.getAll('channel_binding').at(-1) === 'require';
  return {
    label: `postgres://${host}${pathname}`,
    schema: searchParams.get('schema') ?? undefined,
    connectTimeoutMs,
    bindsChannel,
    hasSecondQuestionMark: /.\?\w+=/.test(search),
    warnings: [
      ...(timeout && connectTimeoutMs === undefined
        ? [
            `The URL's connect_timeout is ignored: write a number of seconds, not ${preview(timeout)}.`,
          ]
        : []),
      ...(bindsChannel ? [UNENFORCED_BINDING] : []),
      ...spaceWarnings(text),
    ],
  };
}

/** The error does not quote the schema, whose name may end with a `password` parameter. */
export function secondQuestionMarkError({ schema }: PostgresUrl): StoreSetupError {
  const problem = 'the URL has a second ?, so what follows it, such as an sslmode, has no effect';
  const rename = schema?.includes('?')
    ? ' If nodes have run with this URL, the name of their schema includes the ? and what follows it. Stop them, and rename it: alter schema "NAME?REST" rename to "NAME"'
    : '';
  const hint = `Join parameters with &, and write a ? inside a value as %3F.${rename}`;
  return new StoreSetupError('postgres', 'invalid', problem, hint);
}

function spaceWarnings(text: string): readonly string[] {
  if (/[?&]sslmode=[\w-]+ /.test(text)) return [SPACE_IN_SSLMODE];
  return text.slice(text.trimEnd().length).includes(' ') ? [TRAILING_SPACE] : [];
}

function millisecondsOf(seconds: number): number | undefined {
  if (Number.isNaN(seconds)) return undefined;
  const bounded = seconds > 0 ? Math.min(seconds, MAX_CONNECT_SECONDS) : MAX_CONNECT_SECONDS;
  return Math.ceil(bounded * 1_000);
}

/** The part of a `pg` pool that the store and the commands use. */
interface Pool<TClient> {
  readonly options: object;
  connect(): Promise<TClient>;
  end(): Promise<void>;
}

/**
 * Creates a `pg` pool for a connection string. The store uses only its options and takes no
 * connection from it, so the store's pool needs no closing.
 *
 * @throws MissingPackageError
 */
export async function poolOf<TClient>(connectionString: string): Promise<Pool<TClient>> {
  const pg = await importPg();
  const url = parseUrl(connectionString);
  return new pg.Pool({
    connectionString,
    connectionTimeoutMillis: url?.connectTimeoutMs,
    enableChannelBinding: url?.bindsChannel,
  }) as Pool<TClient>;
}

async function importPg(): Promise<{ Pool: new (options: object) => Pool<unknown> }> {
  // Bundlers treat an import as optional only inside a `try` block.
  try {
    return (await import('pg')).default;
  } catch (cause) {
    throw new MissingPackageError('pg', { cause });
  }
}
