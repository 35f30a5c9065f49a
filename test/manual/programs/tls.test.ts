/** Runs the commands of docs/cluster/tls.md. Nodes connect with the certificates, and renew them. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { CertificateAuthority } from '../../support/certificate-authority.ts';
import { freePort } from '../../support/free-port.ts';
import { LocalNode } from '../../support/local-node.ts';
import { Program } from '../../support/program.ts';

test('the certificates of docs/cluster/tls.md, made as it says, let two nodes connect', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'chartmesh-docs-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const run = (script: string) =>
    execFileSync('sh', ['-e', '-c', script], { cwd: directory, stdio: 'pipe' });
  const node = blockOf('docs/cluster/tls.md', '-keyout orders.key');
  run(blockOf('docs/cluster/tls.md', '-keyout ca.key'));
  run(node);
  run(node.replaceAll('orders', 'billing'));

  const read = (file: string) => readFileSync(join(directory, file));
  const start = (nodeName: string) =>
    LocalNode.start({
      nodeName,
      clusterName: 'shop',
      tls: { key: read(`${nodeName}.key`), cert: read(`${nodeName}.crt`), ca: read('ca.crt') },
    });
  const [orders, billing] = [await start('orders'), await start('billing')];
  expect(await billing.cluster.connect(orders.id)).toBe(orders.id);
  expect(orders.journal.events('warning')).toEqual([]);

  // A certificate for `billing` is not valid for any other node name.
  const impostor = await LocalNode.start({
    nodeName: 'impostor',
    clusterName: 'shop',
    tls: { key: read('billing.key'), cert: read('billing.crt'), ca: read('ca.crt') },
  });
  await expect(impostor.cluster.connect(orders.id)).rejects.toMatchObject({
    reason: 'certificate',
  });
});

/**
 * Code to put around the page's program. It prints a line after each successful `setTls`, and stops
 * the node on SIGINT.
 */
const BEFORE = `
  console.error = console.log;
  const setTls = Cluster.setTls.bind(Cluster);
  Cluster.setTls = (tls) => {
    setTls(tls);
    console.log('taken');
  };
`;
const AFTER = `
  process.once('SIGINT', () => Cluster.stop());
  console.log('started');
`;

test('the program of docs/cluster/tls.md survives half-written certificates, and exits with its node', async () => {
  const root = fileURLToPath(new URL('../../../', import.meta.url));
  // The folder is inside the checkout, so that the import 'chartmesh' resolves to this package.
  mkdirSync(`${root}.tmp`, { recursive: true });
  const folder = mkdtempSync(`${root}.tmp/tls-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const authority = new CertificateAuthority();
  const write = (file: string, text: string) => writeFileSync(`${folder}/${file}`, text);
  const issue = () => authority.issue('orders', 'URI:chartmesh://shop/orders');
  const [before, after] = [issue(), issue()];
  write('ca.crt', authority.cert);
  write('orders.key', before.key);
  write('orders.crt', before.cert);

  const program = [BEFORE, blockOf('docs/cluster/tls.md', '// certified.ts'), AFTER]
    .join('\n')
    .replaceAll('/etc/chartmesh/', `${folder}/`)
    .replace(
      "nodeName: 'orders',",
      `nodeName: 'orders', host: '127.0.0.1', port: ${await freePort()},`,
    )
    .replace('3_600_000', '5');
  write('orders.mjs', program);
  const orders = new Program([`${folder}/orders.mjs`]);
  onTestFinished(() => orders.dispose());
  await orders.until(/taken/);

  write('orders.key', after.key);
  await orders.until(/keeping the old certificates: .*tls\.cert does not match tls\.key/);
  rmSync(`${folder}/orders.crt`);
  await orders.until(/keeping the old certificates: .*ENOENT/);
  write('orders.crt', after.cert);
  await orders.until(/ENOENT[\s\S]*taken/);

  orders.child.kill('SIGINT');
  expect(await orders.exit(), orders.log).toBe(0);
  expect(orders.stdout).not.toContain('ClusterNotStartedError');
  expect(orders.stderr).toBe('');
});
