/** `doctor` on two nodes with one address, of which only one answers. */
import { expect, test } from 'vitest';
import { callProgram } from '../../support/call-program.ts';
import { ChildNode } from '../../support/child-node.ts';
import { LocalNode } from '../../support/local-node.ts';

test('`doctor` reports that a new node has taken the port of a killed one, and does not blame `advertiseHost`', async () => {
  const api = await LocalNode.start({ nodeName: 'api' });
  const old = await ChildNode.start({ nodeName: 'old', seeds: [api.id] });
  await expect.poll(() => api.cluster.isNodeConnected(old.id)).toBe(true);
  old.kill();
  const doctor = async () => (await callProgram(['doctor', '--seed', api.id])).stdout;
  await expect.poll(doctor).toContain('lost nodes');
  const next = await LocalNode.start({ nodeName: 'next', port: old.port, seeds: [api.id] });
  await expect.poll(doctor).toContain(`${next.id} has taken the port of ${old.id}`);
  expect(await doctor()).not.toContain('advertiseHost');
});

test('if another node answers at the address of a connected member, `doctor` says that the member may have ended or may share the address', async () => {
  const next = await LocalNode.start({ nodeName: 'next' });
  const old = await LocalNode.start({
    nodeName: 'old',
    advertisePort: next.port,
    seeds: [next.id],
  });
  await expect.poll(() => next.cluster.isNodeConnected(old.id)).toBe(true);
  const { code, stdout } = await callProgram(['doctor', '--seed', next.id]);
  expect(code).toBe(1);
  expect(stdout).toContain(`${old.id}: ${next.id} has taken the port of ${old.id}`);
  expect(stdout).toContain('If it still runs, give each node its own address.');
});
