/** Creates certificates for tests, with the `openssl` commands of docs/cluster/tls.md. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeUnless } from './describe-unless.ts';

/** Tests that create certificates. LibreSSL and OpenSSL 1 lack some options of these commands. */
export function describeCertificates(name: string, tests: () => void): void {
  const { stdout } = spawnSync('openssl', ['version'], { encoding: 'utf8' });
  const [, major] = /^OpenSSL (\d+)/.exec(stdout ?? '') ?? [];
  describeUnless(Number(major) >= 3 ? null : 'OpenSSL 3 is not installed', name, tests);
}

export interface Issued {
  readonly key: string;
  readonly cert: string;
  readonly ca: readonly string[];
}

export interface IssueOptions {
  /** A negative number creates an expired certificate. */
  readonly days?: number;
  readonly usage?: string;
  readonly passphrase?: string;
  /** More lines for the extension file of openssl. */
  readonly more?: string;
}

const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1'];

/** The options of `openssl ca` for the start and the end of the validity period. */
const CERTIFICATE_DATES = ['-startdate', '-enddate'] as const;
const LIST_DATES = ['-crl_lastupdate', '-crl_nextupdate'] as const;

const AUTHORITY_SETTINGS =
  '[ca]\ndefault_ca=this\n[this]\ndefault_md=sha256\ndatabase=revoked\n' +
  'new_certs_dir=.\npolicy=any\nrand_serial=yes\n[any]\ncommonName=supplied\n';

type Files = Readonly<Record<string, string>>;

export class CertificateAuthority {
  readonly cert: string;
  readonly #key: string;

  /**
   * With `above`, this is an intermediate authority, signed by `above`. Otherwise it is a root,
   * which may sign all certificates unless `keyUsage` restricts it.
   */
  constructor(name = 'ca', above?: CertificateAuthority, keyUsage?: string) {
    const { key, cert } = above
      ? above.issue(name, 'DNS:ca.example', { more: 'basicConstraints=critical,CA:TRUE\n' })
      : createRoot(name, keyUsage);
    this.#key = key;
    this.cert = cert;
  }

  /** `names` has the format of a subjectAltName: `IP:127.0.0.1,URI:chartmesh://default/a`. */
  issue(name: string, names: string, options: IssueOptions = {}): Issued {
    const { days = 1, usage = 'serverAuth,clientAuth', passphrase, more = '' } = options;
    const lock = passphrase === undefined ? ['-noenc'] : ['-passout', `pass:${passphrase}`];
    const request = ['req', ...NEW_KEY, ...lock, '-keyout', 'key', '-out', 'request'];
    const files = ['-in', 'request', '-out', 'cert', '-extfile', 'extensions'];
    // `openssl x509` of OpenSSL 3.4 and later makes no certificate that has expired.
    const sign =
      days < 0
        ? [...caCommand(days, CERTIFICATE_DATES), '-batch', '-notext']
        : [
            'x509',
            '-req',
            '-days',
            `${days}`,
            '-CA',
            'ca.crt',
            '-CAkey',
            'ca.key',
            '-CAcreateserial',
          ];
    const extensions = `subjectAltName=${names}\nextendedKeyUsage=${usage}\n${more}`;
    const { key = '', cert = '' } = openssl(
      { ...this.#files(), extensions },
      [...request, '-subj', `/CN=${name}`],
      [...sign, ...files],
    );
    return { key, cert, ca: [this.cert] };
  }

  /** A list that revokes these certificates. `days` has the same meaning as for a certificate. */
  revocationList(days = 1, ...revoked: readonly string[]): string {
    const command = [...caCommand(days, LIST_DATES), '-gencrl', '-out', 'list'];
    const files = Object.fromEntries(revoked.map((cert, at) => [`${at}.crt`, cert]));
    const revoking = Object.keys(files).map((name) => [
      ...caCommand(days, LIST_DATES),
      '-revoke',
      name,
    ]);
    return openssl({ ...this.#files(), ...files }, ...revoking, command).list ?? '';
  }

  #files(): Files {
    return { 'ca.key': this.#key, 'ca.crt': this.cert, settings: AUTHORITY_SETTINGS, revoked: '' };
  }
}

function createRoot(name: string, keyUsage: string | undefined) {
  const { key = '', cert = '' } = openssl({}, [
    ...['req', '-x509', ...NEW_KEY, '-noenc', '-keyout', 'key', '-out', 'cert'],
    ...['-days', '2', '-subj', `/CN=${name}`],
    ...(keyUsage === undefined ? [] : ['-addext', `keyUsage=${keyUsage}`]),
  ]);
  return { key, cert };
}

/**
 * Returns an `openssl ca` command for a validity period that ends in `days` days. The period begins
 * a day before now, or a day before its end if `days` is negative.
 */
function caCommand(days: number, dates: readonly [string, string]): string[] {
  const [from = '', to = ''] = [Math.min(0, days) - 1, days].map(asTime);
  return [
    ...['ca', '-config', 'settings', '-cert', 'ca.crt', '-keyfile', 'ca.key'],
    ...[dates[0], from, dates[1], to],
  ];
}

/**
 * Runs commands in a temporary directory with these files, and returns all files in it. The
 * directory is removed at once, because Vitest ends its workers without an `exit` event.
 */
function openssl(files: Files, ...commands: readonly string[][]): Files {
  const cwd = mkdtempSync(join(tmpdir(), 'chartmesh-ca-'));
  try {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    for (const args of commands) execFileSync('openssl', args, { cwd, stdio: 'pipe' });
    const read = (name: string) => [name, readFileSync(join(cwd, name), 'utf8')];
    return Object.fromEntries(readdirSync(cwd).map(read));
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

function asTime(days: number): string {
  const time = new Date(Date.now() + days * 86_400_000).toISOString();
  return `${time.slice(0, 19).replaceAll(/\D/g, '')}Z`;
}
