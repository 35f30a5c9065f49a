/** The program of docs/production/stored-nodes.md. Each namespace stands for an instance. */
import { fileURLToPath } from 'node:url';
import { transformSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { Lab } from '../../support/network-lab.ts';
import { ip } from '../../support/network-namespace.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { Program } from '../../support/program.ts';
import { describeNetworks } from './networks.ts';

const cwd = fileURLToPath(new URL('../../..', import.meta.url));

const PROBE = `
  const isReady = async () => (await fetch('http://127.0.0.1:8080/readyz')).ok;
  while (!(await isReady()) || Cluster.getConnectedNodeCount() === 0);
  console.log('ready with a peer');`;

describeNetworks('the example program in docs/production/stored-nodes.md', () => {
  describePostgres('on instances that share only the database', () => {
    test('becomes ready with a peer on every instance, and ends by SIGTERM', async () => {
      const [server, lab] = await Promise.all([PostgresServer.start(), Lab.open(2)]);
      onTestFinished(() => server.stop());
      const block = blockOf('docs/production/stored-nodes.md', 'healthHandler');
      const source = transformSync(block, { loader: 'ts' }).code + PROBE;
      const env = {
        ...process.env,
        DATABASE_URL: `postgres://test@localhost/postgres?host=${server.options.host}`,
        CHARTMESH_SECRET: 'the secret of the whole shop',
        PORT: '8080',
      };
      const instances = lab.hosts.map(({ namespace }, at) => {
        ip(['addr flush dev eth0', `addr add 198.51.100.${at + 1}/32 dev eth0`], namespace);
        const node = [process.execPath, '--input-type=module', '-e', source];
        const args = ['netns', 'exec', namespace, ...node];
        const program = new Program(args, { command: 'ip', cwd, env });
        onTestFinished(() => program.dispose());
        return program;
      });
      await Promise.all(instances.map((each) => each.until(/ready with a peer/)));
      for (const each of instances) {
        each.child.kill('SIGTERM');
        expect(await each.exit(), each.log).toBe('SIGTERM');
      }
    });
  });
});
