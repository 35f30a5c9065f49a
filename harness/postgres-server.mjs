// A PostgreSQL server of a test's or a campaign's own, on a Unix socket in a temporary folder.
import { once } from 'node:events';
import {
  accessSync,
  chownSync,
  constants,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { run, spawn } from './child-process.mjs';

const START_LIMIT_MS = 60_000;

/** `nobody`: PostgreSQL refuses to run as root. */
const UNPRIVILEGED = 65_534;

/** The configuration for all servers: a crash of the machine may lose the data of a test. */
const SETTINGS = ['listen_addresses=', 'fsync=off', 'shared_buffers=16MB', 'max_connections=40'];

export const BOUNCER = 'pgbouncer';
const BOUNCER_PORT = 6432;

/**
 * The folder in `PG_BIN` chooses one of several releases. Debian keeps the server's programs
 * outside of the `PATH`.
 */
export function programFolder() {
  const chosen = process.env.PG_BIN;
  if (chosen) return isThere(`${chosen}/initdb`) ? chosen : null;
  const debian = '/usr/lib/postgresql';
  const folders = [
    ...(process.env.PATH ?? '').split(':'),
    ...(isThere(debian) ? readdirSync(debian).map((version) => `${debian}/${version}/bin`) : []),
  ];
  const found = folders.find((each) => isThere(`${each}/initdb`) && isThere(`${each}/postgres`));
  // A folder of the `PATH` may have links to only some of the programs.
  return found === undefined ? null : dirname(realpathSync(`${found}/postgres`));
}

export function isThere(path) {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

export class PostgresServer {
  /** Options of `pg` that lead to this server, as its superuser. */
  options;
  /** The last 10,000 characters that the server has logged. */
  log = '';
  #folder;
  #programs;
  #settings = [];
  #child = null;
  #bouncer = null;

  constructor(folder, programs) {
    this.#folder = folder;
    this.#programs = programs;
    this.options = { host: folder, user: 'test', database: 'postgres' };
  }

  /** `own`: settings such as `fsync=on`, in place of those for tests. */
  static async start(own = []) {
    const server = PostgresServer.#inNewFolder();
    server.#settings = own;
    const folder = server.#folder;
    const settings = ['-U', 'test', '-A', 'trust', '-E', 'UTF8', '--locale=C', '--no-sync'];
    await server.tool('initdb', ['-D', `${folder}/data`, ...settings]);
    // Roles of tests have no password, except for one.
    const rules = ['local all secretive scram-sha-256', 'local all all trust'];
    rules.push('local replication all trust');
    writeFileSync(`${folder}/data/pg_hba.conf`, `${rules.join('\n')}\n`);
    await server.restart();
    return server;
  }

  static #inNewFolder() {
    const programs = programFolder();
    if (programs === null) throw new Error('PostgreSQL is not installed');
    const folder = mkdtempSync(join(tmpdir(), 'chartmesh-pg-'));
    if (isRoot()) chownSync(folder, UNPRIVILEGED, UNPRIVILEGED);
    return new PostgresServer(folder, programs);
  }

  /**
   * Runs a program of PostgreSQL, such as `psql` or `pg_dump`, as the superuser of this server, and
   * returns what it prints. It may write files to the folder in `options.host`, where it runs.
   */
  tool(name, args, variables) {
    return this.#run(`${this.#programs}/${name}`, args, variables);
  }

  /** Like `tool`, but runs a shell script, which ends at its first failing command. */
  shell(script, variables) {
    return this.#run('/bin/sh', ['-ec', script], variables);
  }

  async #run(program, args, variables = {}) {
    const { host, user, database } = this.options;
    const own = { PGHOST: host, PGPORT: '5432', PGUSER: user, PGDATABASE: database };
    const env = { PATH: `${this.#programs}:${process.env.PATH}`, ...own, ...variables };
    const ran = await run(program, args, { ...this.#spawnOptions, env });
    if (ran.status !== 0) throw new Error(`${program} has failed:\n${ran.stdout}${ran.stderr}`);
    return ran.stdout;
  }

  /** A further server that follows this one. In `synchronous_standby_names` it is `standby`. */
  async startStandby() {
    const standby = PostgresServer.#inNewFolder();
    const copy = ['-D', `${standby.#folder}/data`, '-R', '--checkpoint=fast', '--no-sync'];
    await this.tool('pg_basebackup', [...copy, '-d', 'application_name=standby']);
    await standby.restart();
    return standby;
  }

  /** Makes a standby the primary. */
  async promote() {
    await this.tool('psql', ['-c', 'select pg_promote()']);
  }

  /** Restarts the server on the same socket, with the same data. */
  async restart() {
    await this.crash();
    const settings = [...SETTINGS, ...this.#settings].flatMap((setting) => ['-c', setting]);
    const child = spawn(
      `${this.#programs}/postgres`,
      ['-D', `${this.#folder}/data`, '-k', this.#folder, ...settings],
      { ...this.#spawnOptions, stdio: ['ignore', 'ignore', 'pipe'] },
    );
    this.#child = child;
    child.stderr.on('data', (text) => {
      this.log = `${this.log}${text}`.slice(-10_000);
    });
    await printed(child, /ready to accept (read-only )?connections/);
  }

  /**
   * Starts PgBouncer, which gives each transaction another connection. Returns the options
   * of `pg` that lead to it. It ends with this process or with `stop`.
   */
  async startBouncer() {
    const options = { ...this.options, port: BOUNCER_PORT };
    if (this.#bouncer !== null) return options;
    const file = `${this.#folder}/bouncer.ini`;
    const settings = [
      '[databases]',
      `* = host=${this.#folder} user=${this.options.user}`,
      '[pgbouncer]',
      'pool_mode = transaction',
      'server_round_robin = 1',
      'default_pool_size = 10',
      'min_pool_size = 2',
      'auth_type = any',
      'listen_addr =',
      `listen_port = ${BOUNCER_PORT}`,
      `unix_socket_dir = ${this.#folder}`,
    ];
    writeFileSync(file, settings.join('\n'));
    const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin` };
    const child = spawn(BOUNCER, [file], {
      ...this.#spawnOptions,
      env,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#bouncer = child;
    await printed(child, /process up/);
    return options;
  }

  /** From its next start, the server is a read-only standby whose primary is unavailable. */
  makeReplica() {
    writeFileSync(`${this.#folder}/data/standby.signal`, '');
  }

  /**
   * Stops the server immediately, as when its machine fails. It can be started again on the same
   * data.
   */
  async crash() {
    const child = this.#child;
    this.#child = null;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit');
    // An immediate shutdown: open transactions are lost, and shared memory is given back.
    child.kill('SIGQUIT');
    await ended;
  }

  async stop() {
    this.#bouncer?.kill('SIGKILL');
    await this.crash();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  get #spawnOptions() {
    const user = isRoot() ? { uid: UNPRIVILEGED, gid: UNPRIVILEGED } : {};
    return { ...user, cwd: this.#folder };
  }
}

/**
 * Resolves once the program has written a matching line to stderr. Rejects if it exits before that.
 */
async function printed(child, line) {
  let log = '';
  await new Promise((resolve, reject) => {
    const fail = () => reject(new Error(`${child.spawnargs.join(' ')} has not started:\n${log}`));
    const timer = setTimeout(fail, START_LIMIT_MS);
    child.once('error', reject).once('exit', fail);
    child.stderr?.setEncoding('utf8').on('data', (text) => {
      log = `${log}${text}`.slice(-10_000);
      if (!line.test(log)) return;
      clearTimeout(timer);
      resolve();
    });
  });
}

function isRoot() {
  return process.getuid?.() === 0;
}
