/**
 * The programs behind the commands of docs/guides/kubernetes.md, each with its state in a folder of the
 * test. No command reaches a Docker daemon, a registry of images or a cluster of the machine.
 */
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { freePort } from './free-port.ts';
import { Program } from './program.ts';
import type { Terminal } from './terminal.ts';

/** `.ci/run` installs into these folders, from conda-forge. */
const TOOLS = fileURLToPath(new URL('../../.tmp/kubernetes', import.meta.url));
const nodeOf = (release: string) => join(TOOLS, `../node-${release}`);

const PROGRAMS = [
  'bin/kubectl',
  'bin/kube-apiserver',
  'bin/etcd',
  'bin/buildah',
  'lib/podman/netavark',
];
const CERTIFICATES = '/etc/ssl/certs/ca-certificates.crt';

export const KUBECTL = existsSync(`${TOOLS}/bin/kubectl`) ? `${TOOLS}/bin/kubectl` : 'kubectl';

/**
 * Says which program is missing to build an image with this release of Node.js and to apply the
 * manifests, or returns null.
 */
export function kubernetesProblem(release: string): string | null {
  const needed = [...PROGRAMS.map((name) => join(TOOLS, name)), `${nodeOf(release)}/bin/node`];
  const missing = needed.find((path) => !existsSync(path));
  return missing ? `${missing} is missing, which .ci/run installs` : null;
}

/** Starts an API server on loopback, as the only cluster of `kubectl` in this terminal. */
export async function startApiServer(terminal: Terminal, folder: string): Promise<void> {
  const start = (name: string, options: Readonly<Record<string, string | number>>) => {
    const args = Object.entries(options).map(([option, value]) => `--${option}=${value}`);
    const server = new Program(args, { command: `${TOOLS}/bin/${name}`, cwd: folder });
    onTestFinished(async () => {
      server.dispose();
      await server.exit();
    });
    return server;
  };
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  writeFileSync(`${folder}/accounts.key`, privateKey.export({ type: 'sec1', format: 'pem' }));
  writeFileSync(`${folder}/tokens.csv`, `${token},test,test,system:masters\n`);

  const store = `http://127.0.0.1:${await freePort()}`;
  const etcd = start('etcd', {
    'data-dir': 'etcd',
    'listen-client-urls': store,
    'advertise-client-urls': store,
    'listen-peer-urls': 'http://127.0.0.1:0',
  });
  const port = await freePort();
  const api = start('kube-apiserver', {
    'etcd-servers': store,
    'bind-address': '127.0.0.1',
    'advertise-address': '127.0.0.1',
    // The reconciler refuses a loopback address.
    'endpoint-reconciler-type': 'none',
    'secure-port': port,
    'cert-dir': 'certificates',
    'token-auth-file': 'tokens.csv',
    'service-account-issuer': 'test',
    'service-account-key-file': 'accounts.key',
    'service-account-signing-key-file': 'accounts.key',
    'service-cluster-ip-range': '192.0.2.0/24',
  });

  const cluster = {
    server: `https://127.0.0.1:${port}`,
    'certificate-authority': `${folder}/certificates/apiserver.crt`,
  };
  const config = {
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  };
  writeFileSync(`${folder}/kubeconfig`, JSON.stringify(config));
  const own = `--kubeconfig ${folder}/kubeconfig --cache-dir ${folder}/cache`;
  terminal.replace('kubectl', `exec ${KUBECTL} ${own} "$@"`);
  const isReady = async () => {
    const asked = terminal.start('kubectl get --raw /readyz && kubectl get namespace default');
    return (await asked.exit()) === 0 ? 'ready' : `${asked.log}${etcd.log}${api.log}`;
  };
  await expect.poll(isReady, { interval: 1_000, timeout: 120_000 }).toBe('ready');
}

/**
 * Makes Buildah the `docker` of this terminal: it reads the same files and options, and needs no
 * daemon. Its only image is a stand-in for `node:<release>-slim`.
 */
export async function useBuildah(terminal: Terminal, folder: string, release: string) {
  const settings = {
    CONTAINERS_CONF: [
      '[containers]',
      // The default limits are higher than a sandbox allows.
      'default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]',
      '[engine]',
      `helper_binaries_dir = ["${TOOLS}/lib/podman"]`,
      '[network]',
      `network_config_dir = "${folder}/networks"`,
    ],
    CONTAINERS_STORAGE_CONF: [
      '[storage]',
      'driver = "vfs"',
      `graphroot = "${folder}/images"`,
      `runroot = "${folder}/run"`,
    ],
    CONTAINERS_REGISTRIES_CONF: [],
  };
  for (const [name, lines] of Object.entries(settings)) {
    writeFileSync(`${folder}/${name}`, lines.join('\n'));
    terminal.env[name] = `${folder}/${name}`;
  }
  terminal.env.BUILDAH_ISOLATION = 'chroot';
  const local = `--pull=never --signature-policy ${TOOLS}/etc/containers/policy.json`;
  terminal.replace(
    'docker',
    `verb=$1; shift; case $verb in build|from) set -- ${local} "$@";; esac
    exec ${TOOLS}/bin/buildah "$verb" "$@"`,
  );
  writeBaseImage(`${folder}/base`, nodeOf(release));
  const context = `--build-context node=${nodeOf(release)}`;
  await terminal.run(`docker build --tag node:${release}-slim ${context} ${folder}/base`);
}

/** Node.js, npm, a shell and the user `node`, as in the official image. */
function writeBaseImage(folder: string, node: string): void {
  const root = `${folder}/root`;
  const programs = ['/bin/sh', '/usr/bin/env'];
  const linked = execFileSync('ldd', [...programs, `${node}/bin/node`], { encoding: 'utf8' });
  const libraries = linked.match(/(?<=\s)\/(?:usr\/)?lib\S+/g) ?? [];
  for (const file of new Set([...programs, ...libraries, CERTIFICATES])) {
    mkdirSync(dirname(root + file), { recursive: true });
    copyFileSync(file, root + file);
  }
  writeFileSync(`${root}/etc/passwd`, 'root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/:/bin/sh\n');
  const env = `PATH=/usr/local/bin:/bin NODE_EXTRA_CA_CERTS=${CERTIFICATES}`;
  const steps = ['bin', 'lib'].map((part) => `COPY --from=node ${part} /usr/local/${part}`);
  writeFileSync(
    `${folder}/Dockerfile`,
    ['FROM scratch', 'COPY root /', ...steps, `ENV ${env}`].join('\n'),
  );
}
