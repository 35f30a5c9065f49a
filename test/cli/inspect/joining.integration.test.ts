/** What the commands and the console say about waiting nodes, split clusters and lost seeds. */
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../harness/free-port.mjs';
import { createGuest } from '../../../src/index.ts';
import { createTestCluster } from '../../../src/testing/index.ts';
import { consoleOf } from '../../console/client.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

const WAITING = 'is waiting for other nodes: it has 1 of the 2 that waitForNodes requires';

async function waitingNode() {
  const [cluster, port] = [createTestCluster(), await freePort()];
  cluster.start({ nodeName: 'a', host: '127.0.0.1', port, waitForNodes: 2 }).catch(() => {});
  onTestFinished(() => cluster.stop());
  await expect.poll(() => cluster.ready().detail).toBe(`the node ${WAITING}`);
  return { cluster, id: `a@127.0.0.1:${port}` };
}

test('`members` and `doctor` report a node that is held by `waitForNodes`, and their own connections do not count as nodes', async () => {
  const { cluster, id } = await waitingNode();
  const members = await callProgram(['members', '--seed', id]);
  expect(members.stdout).toMatch(/^node +status +actors +uptime +waiting\n.* has 1 of 2 nodes\n$/);
  const { code, stdout } = await callProgram(['doctor', '--strict', '--seed', id]);
  expect(stdout).toContain(`${id} ${WAITING}\n`);
  expect(stdout).not.toContain('no problem found');
  expect([code, cluster.getStatus()]).toEqual([0, 'starting']);
});

test.for(['a guest', 'the node itself'])(
  'a console that runs on %s reports a node that is held by `waitForNodes`',
  async (on) => {
    const { cluster, id } = await waitingNode();
    const host = on === 'a guest' ? await createGuest({ seeds: id }) : cluster;
    onTestFinished(() => host.stop());
    const { view } = consoleOf(host);
    expect(JSON.stringify(await view('overview'))).toContain(`a ${WAITING}`);
    expect(JSON.stringify(await view('cluster'))).toContain(id);
  },
);

test('`doctor` reports seeds that lead to separate clusters, and exits with 0', async () => {
  const a = await LocalNode.start({ nodeName: 'a' });
  const b = await LocalNode.start({ nodeName: 'b' });
  const c = await LocalNode.start({ nodeName: 'c', seeds: [a.id] });
  const doctor = (...ids: string[]) =>
    callProgram(['doctor', '--strict', ...ids.flatMap((id) => ['--seed', id])]);
  const { code, stdout } = await doctor(a.id, c.id, b.id);
  expect(stdout.split('\n').slice(0, 3)).toEqual([
    'the seeds lead to 2 separate clusters',
    `  through ${a.id}, ${c.id}: ${a.id}, ${c.id}`,
    `  through ${b.id}: ${b.id}`,
  ]);
  expect(stdout).not.toContain('no problem found');
  expect(code).toBe(0);
  expect((await doctor(a.id, c.id)).stdout).toMatch(/^no problem found/);
});

test('`doctor` lists a seed that a node cannot reach, and exits with 0', async () => {
  const gone = `127.0.0.1:${await freePort()}`;
  const a = await LocalNode.start({ nodeName: 'a' });
  const b = await LocalNode.start({ nodeName: 'b', seeds: [a.id, gone] });
  const { code, stdout, stderr } = await callProgram(['doctor', '--strict', '--seed', a.id]);
  expect(stdout).toMatch(/^no problem found.*\n$/);
  expect(stderr.match(/the seed \d.*/g)).toEqual([
    `the seed ${gone} cannot be reached from ${b.id} (refused)`,
  ]);
  expect(code).toBe(0);
});
