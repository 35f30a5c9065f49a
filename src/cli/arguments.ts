/** What the user gives: arguments, environment and files. */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import type { GuestConfig } from '../api/guest.ts';
import { thrownText } from '../errors/short-text.ts';
import { preview } from '../errors.ts';
import { readDuration } from './durations.ts';
import { UsageError } from './failures.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

const TEXT = { type: 'string' } as const;
const SWITCH = { type: 'boolean' } as const;
const OPTIONS = {
  seed: { type: 'string', multiple: true },
  store: TEXT,
  'secret-file': TEXT,
  'cluster-name': TEXT,
  tls: SWITCH,
  cert: TEXT,
  key: TEXT,
  ca: TEXT,
  timeout: TEXT,
  state: TEXT,
  older: TEXT,
  halted: SWITCH,
  json: SWITCH,
  host: TEXT,
  port: TEXT,
  'no-open': SWITCH,
  help: { type: 'boolean', short: 'h' },
} as const;

type Values = ReturnType<typeof readArguments>['values'];

/** @throws UsageError */
export function readArguments(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options: OPTIONS, allowPositionals: true });
  } catch (error) {
    throw new UsageError(thrownText(error));
  }
}

/** Where the nodes are found. At least one of the two is given. */
export interface WayIn {
  readonly seeds: string | readonly string[] | undefined;
  /** For `openStore`. */
  readonly store: string | undefined;
}

/** Either option hides both variables, which may name another cluster. @throws UsageError */
export function readWayIn({ seed, store }: Values, env: Environment): WayIn {
  if (seed !== undefined || store !== undefined) return { seeds: seed, store };
  const seeds = env.CHARTMESH_SEEDS?.trim();
  if (seeds) return { seeds, store: undefined };
  if (env.CHARTMESH_STORE?.trim()) return { seeds: undefined, store: env.CHARTMESH_STORE };
  throw new UsageError(
    'name a node by --seed HOST:PORT, or in CHARTMESH_SEEDS',
    'Or name the store of the nodes by --store, or in CHARTMESH_STORE.',
  );
}

/** Without the store, which has to be opened. @throws UsageError */
export function guestConfig(values: Values, env: Environment): GuestConfig {
  const { seeds = [] } = readWayIn(values, env);
  const file = values['secret-file'];
  const { cert, key, ca } = values;
  const certificates = [cert, key, ca].filter((path) => path !== undefined);
  if (certificates.length % 3 > 0) throw new UsageError('--cert, --key and --ca belong together');
  const [certFile, keyFile, caFile] = certificates;
  return {
    seeds,
    // Most editors end a file with a line break.
    clusterSecret: (file ? read(file).replace(/\r?\n$/, '') : env.CHARTMESH_SECRET) || undefined,
    clusterName: values['cluster-name'],
    tls:
      certFile && keyFile && caFile
        ? { cert: read(certFile), key: read(keyFile), ca: read(caFile) }
        : values.tls,
  };
}

/** @throws UsageError */
export function readSeconds(text = '5'): number {
  const ms = Number(text) * 1_000;
  if (ms > 0 && Number.isFinite(ms)) return ms;
  throw new UsageError(`--timeout takes seconds, such as 0.5, got ${preview(text)}`);
}

/** What a list shows. */
export interface ListFilter {
  readonly state?: string | undefined;
  readonly olderThanMs?: number | undefined;
  readonly isHalted?: boolean | undefined;
}

/** @throws UsageError */
export function readFilter({ state, older, halted }: Values): ListFilter {
  const olderThanMs = older === undefined ? undefined : readDuration('older', older);
  return { state, olderThanMs, isHalted: halted };
}

/** Where `chartmesh page` listens. */
export interface PageArguments {
  readonly host: string;
  /** Null for any. */
  readonly port: number | null;
  readonly isOpened: boolean;
}

/** @throws UsageError */
export function readPage({ host = '127.0.0.1', port, ...values }: Values): PageArguments {
  const number = port === undefined ? null : Number(port);
  if (number !== null && !(Number.isInteger(number) && number >= 0 && number < 65_536)) {
    throw new UsageError(`--port takes a number up to 65535, got ${preview(port)}`);
  }
  return { host, port: number, isOpened: values['no-open'] !== true };
}

const TYPE = /^[a-z_][\w.-]*$/i;
const LITERALS = ['true', 'false', 'null'];

/** @throws UsageError */
export function readEvent(text: string): unknown {
  if (TYPE.test(text) && !LITERALS.includes(text)) return { type: text };
  try {
    return JSON.parse(text);
  } catch {
    const advice = `write it as '{"type":"pay","cents":20}', with the single quotes`;
    throw new UsageError(`the event ${preview(text)} is no JSON: ${advice}`);
  }
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new UsageError(thrownText(error));
  }
}
