/** Runs the steps of a Dockerfile in a folder, for machines without Docker. */
import { execSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

export interface Container {
  /** The folder of the program. */
  readonly folder: string;
  readonly command: readonly string[];
  remove(): void;
}

/** `context`: the folder with the Dockerfile. `more`: additional files for that folder. */
export function buildContainer(context: string, more: readonly string[]): Container {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-container-'));
  const files = [...readdirSync(context).map((name) => join(context, name)), ...more];
  const text = readFileSync(join(context, 'Dockerfile'), 'utf8');
  let command: readonly string[] = [];
  for (const line of text.split('\n').filter((each) => each !== '' && !each.startsWith('#'))) {
    const [instruction = '', ...words] = line.split(' ');
    const rest = words.join(' ');
    if (instruction === 'COPY') copy(files, words.slice(0, -1), folder);
    else if (instruction === 'RUN') execSync(rest, { cwd: folder, stdio: 'pipe', env: ownEnv() });
    else if (instruction === 'CMD') command = JSON.parse(rest);
    else if (!['FROM', 'WORKDIR', 'USER'].includes(instruction)) {
      throw new Error(`the step ${line} needs Docker, or a line here`);
    }
  }
  return { folder, command, remove: () => rmSync(folder, { recursive: true, force: true }) };
}

function copy(files: readonly string[], patterns: readonly string[], to: string): void {
  for (const pattern of patterns) {
    const [start = '', end = ''] = pattern.split('*');
    const found = files
      .map((file) => basename(file))
      .filter((name) =>
        pattern.includes('*') ? name.startsWith(start) && name.endsWith(end) : name === pattern,
      );
    if (found.length === 0) throw new Error(`there is no ${pattern} to copy`);
    for (const file of files) {
      if (found.includes(basename(file))) cpSync(file, join(to, basename(file)));
    }
  }
}

/**
 * The environment without the variables that `npm run` and the test runner set. It has the
 * machine's certificates, because npm may need them to reach its registry.
 */
function ownEnv(): NodeJS.ProcessEnv {
  const { NODE_ENV: _, NODE_OPTIONS: __, INIT_CWD: ___, ...env } = process.env;
  return { ...env, NODE_EXTRA_CA_CERTS: env.CHARTMESH_EXTRA_CA_CERTS };
}
