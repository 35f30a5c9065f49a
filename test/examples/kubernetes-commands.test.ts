/**
 * The commands of docs/guides/kubernetes.md, as written. The API server has no worker nodes, so it starts
 * no pod: this test starts the image, and test/processes/networks/kubernetes.test.ts simulates a rolling
 * update.
 */
import { chmodSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../harness/manual/blocks.ts';
import { ROOT } from '../package/packed.ts';
import { cloneOfSources } from '../package/sources.ts';
import { describeUnless } from '../support/describe-unless.ts';
import { kubernetesProblem, startApiServer, useBuildah } from '../support/kubernetes.ts';
import { namespaceProblem } from '../support/network-namespace.ts';
import { PostgresServer } from '../support/postgres-server.ts';
import { COMMANDS_LIMIT_MS, Terminal } from '../support/terminal.ts';

const dockerfile = readFileSync(join(ROOT, 'examples/kubernetes/Dockerfile'), 'utf8');
const [, release = ''] = /^FROM node:(\d+)-slim$/m.exec(dockerfile) ?? [];

describeUnless(
  kubernetesProblem(release) ?? namespaceProblem(),
  'docs/guides/kubernetes.md',
  () => {
    test('its commands build an image that serves orders, and Kubernetes accepts the manifests', {
      timeout: 2 * COMMANDS_LIMIT_MS,
    }, async () => {
      // Works in a copy of the sources, because `npm pack` rebuilds dist/, from which other tests
      // start nodes.
      const clone = cloneOfSources();
      const state = mkdtempSync(join(tmpdir(), 'chartmesh-kubernetes-'));
      onTestFinished(() => {
        for (const folder of [clone, state]) rmSync(folder, { recursive: true, force: true });
      });
      symlinkSync(join(ROOT, 'node_modules'), join(clone, 'node_modules'));
      const terminal = new Terminal(clone);
      await Promise.all([startApiServer(terminal, state), useBuildah(terminal, state, release)]);
      await terminal.run(
        'kubectl label namespace default pod-security.kubernetes.io/warn=restricted',
      );

      const typed = await terminal.run(blockOf('docs/guides/kubernetes.md', 'kubectl apply'));
      expect(typed.stdout.match(/^\S+ created$/gm)).toEqual([
        'secret/shop created',
        'service/shop created',
        'deployment.apps/shop created',
      ]);
      // The pods meet the strictest Pod Security Standard, and use nothing deprecated.
      expect(typed.stderr).not.toMatch(/^Warning/m);

      const json = async (command: string) => JSON.parse((await terminal.run(command)).stdout);
      const { data } = await json('kubectl get secret shop --output json');
      const { spec } = (await json('kubectl get deployment shop --output json')).spec.template;
      const [{ image, ports, readinessProbe }] = spec.containers;
      const { Cmd } = (await json(`docker inspect --type image ${image}`)).OCIv1.config;

      const database = await PostgresServer.start();
      onTestFinished(() => database.stop());
      const sockets = database.options.host;
      // The container runs as a user who does not own this folder, but must reach the socket in it.
      chmodSync(sockets, 0o711);
      const env = [
        'POD_NAME=shop-1',
        'POD_IP=10.0.0.1',
        `CHARTMESH_SECRET=${atob(data['cluster-secret'])}`,
        'DATABASE_URL=postgres://test@/postgres?host=/database',
      ].map((each) => `--env '${each}'`);
      terminal.goOffline('10.0.0.1');
      const pod = terminal.start(
        `docker run --network host --volume ${sockets}:/database ${env.join(' ')} \
        $(docker from ${image}) -- ${Cmd.join(' ')}`,
      );
      await pod.until(/^shop-1@10\.0\.0\.1:4369 runs$/m);
      const address = `http://10.0.0.1:${ports[0].containerPort}`;
      const probe = () => terminal.fetch(address + readinessProbe.httpGet.path);
      await expect.poll(probe).toContain('"isReady":true');
      expect(await terminal.fetch(`${address}/orders/o-17?cents=20`, 'POST')).toBe('20\n');
    });
  },
);
